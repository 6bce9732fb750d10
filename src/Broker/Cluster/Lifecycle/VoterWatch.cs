using Millrace.Base;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Model;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// What every node does about the voters: it keeps a copy of their list, reports where its settings contradict that,
/// and stores its <see cref="NodeRecord"/>. It runs on the controller's loop.
/// </summary>
internal sealed class VoterWatch(
    QuorumSession store, ClusterSettings settings, MemberDirectory directory, NodeMetadata metadata, Action<Notice> log)
{
    private const int SaveBackoffMs = 1000;

    private VoterList? _seen;
    private VoterList? _saved;
    private Instant _savesAt;
    private List<Problem> _problems = [];
    private bool _isRecordSent;

    /// <summary>Call many times a second, once the node has joined its cluster.</summary>
    public void Tick()
    {
        var list = settings.Known.InForce;
        if (!ReferenceEquals(list, _saved) && store.Clock.Steady >= _savesAt)
            Save(list);
        if (ReferenceEquals(list, _seen))
            return;
        _seen = list;
        metadata.Voters = list;
        if (list is { Epoch: > 0, Change: null })
            log.Info($"The voters are {list.Setting.As("voters")}.");
        var problems = Contradictions(list).ToList();
        foreach (var former in _problems.ExceptBy(problems.Select(it => it.Kind), it => it.Kind))
            log.Resolve(former.Kind);
        foreach (var problem in problems.Except(_problems))
            log.Report(problem);
        _problems = problems;
    }

    /// <summary>Call repeatedly once this process is the node's registered one, so that a duplicate leaves no record.
    /// </summary>
    public void StoreRecord(Uuid directoryId)
    {
        if (_isRecordSent)
            return;
        _isRecordSent = true;
        var record = new NodeRecord(directoryId, settings.IsController);
        store.Write(
            new StoreWrite { Puts = [new(QuorumKeys.Nodes + settings.NodeId, record.Bytes)] },
            outcome => _isRecordSent = outcome == WriteOutcome.Applied);
    }

    private void Save(VoterList list)
    {
        try
        {
            directory.Remember(list);
            _saved = list;
        }
        catch (IOException)
        {
            // A full or failed disk is reported by the logs that share it.
            _savesAt = store.Clock.Steady + SaveBackoffMs;
        }
    }

    private IEnumerable<Problem> Contradictions(VoterList list)
    {
        var node = settings.NodeId;
        if (settings.Seed.Count > 0 && !list.HasVotersOf(settings.Seed))
        {
            var role = settings.IsController && list.Find(node) is null
                ? " and take controller from process.roles"
                : "";
            yield return new Problem("voters_setting_outdated", ProblemSeverity.Warning,
                $"controller.quorum.voters differs from the cluster's voters, {list.Setting}, which this node follows.",
                $"Before the next start, set it to those{role}, or replace it by controller.quorum.bootstrap.servers. "
                    + "If it names a new voter or address, run 'millrace cluster voter add' instead.");
        }

        if (settings.IsController && list.Find(node) is null)
        {
            yield return new Problem("controller_not_voter", ProblemSeverity.Warning,
                $"Node {node} has controller in process.roles, but is no voter.",
                $"Run 'millrace cluster voter add {node}@HOST:PORT', or take that role from it.");
        }

        if (!settings.IsController && list.IsVoter(node))
        {
            yield return new Problem("voter_not_controller", ProblemSeverity.Error,
                $"Node {node} is a voter, but lacks controller in process.roles, so it does not vote.",
                $"Restart it with that role, or run 'millrace cluster voter remove {node}'.");
        }
    }
}
