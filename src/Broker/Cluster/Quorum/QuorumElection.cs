using Millrace.Core.Model;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;

namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// Decides which voter is the active controller. The active one advances the pulse; when that stands still for
/// controller.quorum.fetch.timeout.ms, or its process seems to have crashed, another begins a new epoch. It uses no
/// lease, because etcd renews all leases when its own leader changes, which would double the time of a failover.
/// 1. Timing affects only availability: an epoch begins by one write that compares the leader and the log's end.
/// 2. A candidate that has not seen the latest pulse cannot win, so a lagging node does not depose a healthy one.
/// 3. A process that has given up an epoch never leads in it again.
/// 4. An epoch begins only under the list of voters that the candidate knows, so a removed voter cannot win.
/// </summary>
internal sealed class QuorumElection(
    QuorumSession store, QuorumFollower follower, ClusterSettings settings, string incarnation)
{
    private const int AttemptIntervalMs = 250;

    /// <summary>Staggers the candidates, so that the first usually wins unopposed.</summary>
    private const int RankDelayMs = 100;

    /// <summary>A node that is stopping leads only if no other does, so that all can stop at once.</summary>
    private const int RetiringDelayMs = 500;

    private LeaderEpoch _givenUp = LeaderEpoch.None;
    private Suspicion? _suspicion;
    private Instant _wroteAt;
    private long _pulses;
    private bool _isRetiring;
    private bool _isRetired;

    /// <summary>The controller that fell silent before this node's latest attempt; -1 if it resigned.</summary>
    public int SilentLeader { get; private set; } = -1;

    /// <summary>Whether the process of <see cref="SilentLeader"/> seemed to have crashed.</summary>
    public bool HasSilentLeaderCrashed { get; private set; }

    /// <summary>Whether the other voters get the first chance, as they do while this node retires.</summary>
    public bool IsReluctant { get; set; }

    /// <summary>How long the pulse may stand still before the quorum counts as lost.</summary>
    public int LostAfterMs => settings.FetchTimeoutMs * 5 / 2;

    public long SilentMs => store.Clock.Steady.Milliseconds - follower.HeardAt.Milliseconds;

    /// <summary>The active controller, as far as this node knows.</summary>
    public MetadataLeader? Leader
    {
        get
        {
            if (follower.Leader is not { } leader || IsVacant || SilentMs >= LostAfterMs)
                return null;
            if (leader.Incarnation == incarnation)
                return Leads && follower.LastEpoch == leader.Epoch ? new(leader.NodeId, leader.Epoch, null) : null;
            return settings.Known.InForce.Find(leader.NodeId) is { } voter
                ? new(leader.NodeId, leader.Epoch, voter.Address)
                : null;
        }
    }

    private bool IsVacant => follower.Pulse?.Count == PulseRecord.Resigned;

    private bool Leads =>
        follower.Leader is { } leader && leader.Incarnation == incarnation && leader.Epoch != _givenUp;

    /// <summary>For how long the leader has been suspected of a crash; null if it is not, or no longer.</summary>
    private long? SuspectedMs => _suspicion is { } it && it.Epoch == follower.Leader?.Epoch
        && store.Clock.Steady < it.Since + QuorumSession.StoreElectionMs
            ? store.Clock.Steady.Milliseconds - it.Since.Milliseconds
            : null;

    /// <summary>Call several times in each pulse interval.</summary>
    public void Tick()
    {
        if (Leads && (SilentMs >= LostAfterMs || _isRetired || !settings.MayLead))
            GiveUp(() => { });
        var sinceWriteMs = store.Clock.Steady.Milliseconds - _wroteAt.Milliseconds;
        var attemptIntervalMs = SuspectedMs is null ? AttemptIntervalMs : QuorumSession.QuickRetryMs;
        if (Leads && sinceWriteMs >= settings.FetchTimeoutMs / 5)
            WritePulse(++_pulses, () => { });
        else if (!Leads && sinceWriteMs >= attemptIntervalMs && IsDue())
            Stand();
    }

    /// <summary>Stands without waiting for the timeout, because the leader of that epoch seems to have crashed.
    /// </summary>
    public void SuspectCrash(LeaderEpoch epoch)
    {
        _suspicion = new Suspicion(epoch, store.Clock.Steady);
        Tick();
    }

    /// <summary>Ends this node's epoch, if it leads, and calls back once the others can know that.</summary>
    public void GiveUp(Action done)
    {
        if (!Leads)
        {
            done();
            return;
        }

        _givenUp = follower.Leader!.Epoch;
        WritePulse(PulseRecord.Resigned, done);
    }

    /// <summary>Prefers the other voters from now on; with <paramref name="forGood"/> never leads again.</summary>
    public void Retire(bool forGood) => (_isRetiring, _isRetired) = (true, forGood);

    private bool IsDue()
    {
        var overdueMs = Math.Max(SilentMs - (IsVacant ? 0 : settings.FetchTimeoutMs), SuspectedMs ?? -1);
        var isReady = !_isRetired && follower is { Leader: not null, IsCaughtUp: true };
        if (overdueMs < 0 || !isReady || !settings.MayLead)
            return false;
        var crashed = SuspectedMs is null ? -1 : follower.Leader!.NodeId;
        var rank = settings.Voters.Count(voter => voter.Id < settings.NodeId && voter.Id != crashed);
        var delayMs = (rank * RankDelayMs) + (_isRetiring || IsReluctant ? RetiringDelayMs : 0)
            + (settings.Known.IsMisplaced ? settings.FetchTimeoutMs : 0);
        return overdueMs >= delayMs;
    }

    private void WritePulse(long count, Action done)
    {
        var leader = follower.Leader!;
        Write([(QuorumKeys.Leader, leader.Bytes)], [new(QuorumKeys.Pulse, new PulseRecord(leader.Epoch, count).Bytes)],
            done);
    }

    private void Stand()
    {
        var (former, end) = (follower.Leader!, follower.EndOffset);
        var epoch = new LeaderEpoch(former.Epoch.Value + 1);
        SilentLeader = IsVacant || former.NodeId == settings.NodeId ? -1 : former.NodeId;
        HasSilentLeaderCrashed = SuspectedMs is not null;
        using var batch = new RecordBatchBuilder
        {
            IsControl = true,
            BaseOffset = end.Value,
            PartitionLeaderEpoch = epoch.Value,
        };
        var change = new LeaderChangeMessage
        {
            LeaderId = settings.NodeId,
            Voters = [.. settings.Voters.Select(voter => new LeaderChangeMessage.Voter { VoterId = voter.Id })],
            GrantingVoters = [new() { VoterId = settings.NodeId }],
        };
        ControlRecord.Append(batch, store.Clock.Now.Milliseconds, ControlRecordType.LeaderChange, change);
        Write(
            [
                (QuorumKeys.Leader, former.Bytes), (QuorumKeys.End, QuorumKeys.Encode(end.Value)),
                (QuorumKeys.Pulse, follower.StoredPulse), (QuorumKeys.Voters, settings.Known.StoredValue),
            ],
            [
                new(QuorumKeys.Leader, new LeaderRecord(epoch, settings.NodeId, incarnation).Bytes),
                new(QuorumKeys.Pulse, new PulseRecord(epoch, 0).Bytes),
                new(QuorumKeys.End, QuorumKeys.Encode(end.Value + 1)),
                new(QuorumKeys.Batch(end), batch.Build().ToArray()),
            ],
            () => { });
    }

    private void Write((string, byte[]?)[] conditions, StoreEntry[] puts, Action done)
    {
        _wroteAt = store.Clock.Steady;
        store.Write(new StoreWrite { Conditions = conditions, Puts = puts }, outcome =>
        {
            if (outcome == WriteOutcome.Applied)
                follower.Apply(puts);
            done();
        });
    }

    private sealed record Suspicion(LeaderEpoch Epoch, Instant Since);
}
