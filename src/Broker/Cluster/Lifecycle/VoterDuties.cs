using Millrace.Base;
using Millrace.Broker.Cluster.Control;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Model;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// What the active controller does about the voters: it ends a begun change and reports it meanwhile. It runs on the
/// controller's loop.
/// </summary>
internal sealed class VoterDuties(
    QuorumSession store, KnownVoters known, IMetadataLog metadataLog, VoterChanges changes, Action<Notice> log)
{
    private const int RetryMs = 250;
    private const int StalledAfterMs = 30_000;

    /// <summary>A late call of a node can add a member after its change was cancelled.</summary>
    private const int IdleCheckMs = 30_000;

    private VoterList? _list;
    private Instant _changedAt;
    private Instant _dueAt;
    private Problem? _reported;
    private bool _isBusy;

    /// <summary>Call many times a second.</summary>
    public void Tick()
    {
        var list = metadataLog.Leader is { IsSelf: true } ? known.InForce : null;
        if (!ReferenceEquals(list, _list))
        {
            _list = list;
            _changedAt = store.Clock.Steady;
            _dueAt = _changedAt;
            Report(list?.Change is { } change ? UnderWay(change) : null);
        }

        if (list is { Epoch: > 0 } && !_isBusy && store.Clock.Steady >= _dueAt)
            Advance(list);
    }

    private static Problem UnderWay(VoterChange change) => new(
        "voter_change", ProblemSeverity.Warning, $"{change.Description}.", "Stop no voter until that has ended.");

    private static Problem Stalled(VoterChange change, string obstacle) => new(
        "voter_change_stalled", ProblemSeverity.Error, $"{change.Description}, and {obstacle}.",
        $"Start the nodes that are down, or cancel the change with {change.CommandToCancel}.");

    private void Advance(VoterList list)
    {
        var stored = known.StoredValue;
        var isSettled = list.Change is null && !known.IsRelocated;
        _dueAt = store.Clock.Steady + (isSettled ? IdleCheckMs : RetryMs);
        _isBusy = true;
        if (known.IsRelocated)
            changes.Store(stored, list with { Epoch = list.NextEpoch(store.Clock.Now) }, _ => _isBusy = false);
        else if (store.Members is { } members)
            members.Reconcile(list, obstacle => store.Post(() => OnReconciled(list, obstacle)));
        else
            OnReconciled(list, obstacle: null);
    }

    private void OnReconciled(VoterList list, string? obstacle)
    {
        _isBusy = false;
        if (list.Change is not { } change || !ReferenceEquals(list, _list))
            return;
        if (obstacle is null)
        {
            _isBusy = true;
            changes.Store(list.Bytes, list.Finished(), _ => _isBusy = false);
        }
        else if (store.Clock.Steady >= _changedAt + StalledAfterMs)
        {
            Report(Stalled(change, obstacle));
        }
    }

    private void Report(Problem? problem)
    {
        if (_reported is not null && _reported.Kind != problem?.Kind)
            log.Resolve(_reported.Kind);
        if (problem is not null && problem != _reported)
            log.Report(problem);
        _reported = problem;
    }
}
