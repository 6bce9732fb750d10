using Millrace.Base;
using Millrace.Core.Controller;
using Millrace.Core.Log;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// A voter's side of <c>millrace cluster recover</c>. It needs neither a controller nor a quorum.
/// 1. An action is checked against the store's present state, so a late or repeated request harms no healthy cluster.
/// </summary>
/// <param name="image">Returns the node's newest metadata, on the controller's loop.</param>
internal sealed class RecoveryRequests(
    QuorumSession store, ClusterSettings settings, IDisk disk, MetadataCopy copy, Func<ClusterImage> image,
    Action<Notice> log)
{
    /// <summary>Thread-safe. Calls back with the state before the action, and with why that was refused, if it was.
    /// </summary>
    public void Handle(RecoveryAction action, int source, string principal, Action<VoterReport, string?> done) =>
        store.ReadState(range =>
        {
            var state = range is null ? null : new StoreState(range);
            var report = Report(state);
            if (action == RecoveryAction.Inspect)
            {
                done(report, null);
            }
            else if (action == RecoveryAction.ResetEtcd && report is { Phase: QuorumPhase.NoQuorum, RunsEtcd: true })
            {
                DiskFiles.WriteAtomically(disk, $"{MetadataFiles.Folder}/{Restarts.WithoutEtcd}", "");
                Audit();
                done(report, null);
                store.Fail(Restarts.ToRejoin);
            }
            else if (state is not null && WriteFor(action, source, state, report) is { } write)
            {
                Audit(); // The write can make this node leave before it responds.
                store.Write(write, outcome => done(
                    report, outcome == WriteOutcome.Applied ? null : "The quorum was busy. Run the command again."));
            }
            else
            {
                done(report, "The quorum's state does not call for this action. Run the command again.");
            }

            void Audit() =>
                log(Notice.Audit($"{principal.As("principal")} recovers the quorum: {action.As("action")}"));
        });

    private static MetadataOfNode Describe(int node, Announcement it) =>
        new(node, it.Epoch, it.End, it.ChangedAt.Milliseconds, it.Topics);

    private StoreWrite? WriteFor(RecoveryAction action, int source, StoreState state, VoterReport report)
    {
        var whileForming = new StoreWrite { Conditions = [.. state.Unchanged(QuorumKeys.Cluster, QuorumKeys.Rebuild)] };
        if (action == RecoveryAction.GiveUpMissing && report is { Source: not null, Missing.Count: > 0 })
        {
            var givenUp = RollCall.GivenUp(state).Union(report.Missing);
            return whileForming with { Puts = [new(QuorumKeys.GivenUp, QuorumKeys.Encode(string.Join(',', givenUp)))] };
        }

        if (action != RecoveryAction.UseSource)
            return null;
        if (state.Cluster is { } cluster)
            return Choose(source, cluster, state);
        var order = new RebuildOrder(RebuildOrder.In(state)?.Generation ?? "", source, IsChosen: true, SetAside: []);
        return new RollCall(state, settings).Announced.GetValueOrDefault(source) is { Lineage.Length: > 0, End: > 0 }
            ? whileForming with { Puts = [new(QuorumKeys.Rebuild, order.Bytes)] }
            : null;
    }

    /// <summary>Settles the objections: for a node that objects, or for this voter, which follows the store.</summary>
    private StoreWrite? Choose(int source, ClusterRecord cluster, StoreState state)
    {
        var objections = state.ByNode(QuorumKeys.Objections, Objection.Of);
        List<int> setAside;
        if (objections.TryGetValue(source, out var chosen))
            setAside = chosen.SharesEpochs ? [.. chosen.Served] : [];
        else if (objections.Count > 0 && source == settings.NodeId)
            setAside = [.. objections.Where(it => it.Value.SharesEpochs).Select(it => it.Key)];
        else
            return null;
        var abandon = new RebuildOrder(cluster.Generation, source, IsChosen: true, setAside).Abandon(state);
        return abandon with { Conditions = [.. state.Unchanged(QuorumKeys.Cluster)] }; // The log may grow meanwhile.
    }

    private VoterReport Report(StoreState? state)
    {
        var topics = image().Topics;
        var own = new MetadataOfNode(
            settings.NodeId, copy.End.Epoch.Value, copy.End.EndOffset.Value, copy.ChangedAt.Milliseconds,
            topics.ByName.Count)
        {
            FirstTopics = Objection.FirstOf(topics),
        };
        var report = new VoterReport(own, QuorumPhase.NoQuorum, RunsEtcd: settings.EtcdEndpoints.Count == 0);
        if (state is null)
            return report;
        if (state.Cluster is not null)
        {
            var objections = state.ByNode(QuorumKeys.Objections, Objection.Of).Select(it =>
                Describe(it.Key, it.Value.Copy) with { FirstTopics = it.Value.Topics, Objects = true });
            return report with { Phase = QuorumPhase.Formed, Waiting = [.. objections] };
        }

        var rollCall = new RollCall(state, settings);
        return report with
        {
            Phase = QuorumPhase.Forming,
            Waiting = [.. rollCall.Announced.Select(it => Describe(it.Key, it.Value))],
            Missing = rollCall.Missing,
            Source = rollCall.IsRebuild ? rollCall.Source : null,
        };
    }
}
