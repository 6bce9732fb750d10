using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Postgres.Progress;

/// <summary>The connector's state and counters. Written by its task and its producer; any thread may read.</summary>
internal sealed class ConnectorProgress : CaptureProgress
{
    private readonly TimeLag<Lsn> _timeLag = new((position, other) => position >= other);
    private Lsn _confirmed;
    private SlotState? _seen;
    private Lsn _delivered;

    public StartHistory Starts { get; } = new();

    /// <param name="offset">The position that is on stable storage.</param>
    /// <param name="transactions">The number of source transactions in this commit.</param>
    public void Committed(SourceOffset offset, int transactions)
    {
        lock (Lock)
        {
            _confirmed = offset.End;
            Committed(offset.CommitMicros, transactions);
        }
    }

    public void Found(Gap gap) => Found(gap.Name);

    /// <summary>Records that everything before <paramref name="end"/> has been received.</summary>
    public void Delivered(Lsn end)
    {
        lock (Lock)
            _delivered = end;
    }

    /// <param name="seen">The slot's state; null if the server is unreachable or the slot does not exist.</param>
    public void Watched(SlotState? seen)
    {
        lock (Lock)
        {
            _seen = seen;
            if (seen is not null)
                _timeLag.Seen(seen.Slot.ServerEnd, Environment.TickCount64);
        }
    }

    protected override ConnectorStatus WithPosition(ConnectorStatus status, bool isAllCommitted)
    {
        var slot = _seen?.Slot;
        var confirmed = _confirmed == default && slot is not null ? slot.ConfirmedFlush : _confirmed;
        var position = isAllCommitted && _delivered > confirmed ? _delivered : confirmed;
        return status with
        {
            Position = confirmed.ToString(),
            Reached = new LsnPosition(position).ToJson().ToJsonString(),
            Slot = _seen?.Name,
            RetainedWalBytes = slot?.RetainedBytes,
            SafeWalBytes = slot?.SafeWalSize,
            WalStatus = slot?.WalStatus,
            PinnedBy = _seen?.Old.Names,
            PinnedSeconds = _seen?.Old.Seconds ?? 0,
            LagBytes = slot is null ? null : Math.Max(0, (long)(slot.ServerEnd.Value - position.Value)),
            LagSeconds = slot is null ? null : _timeLag.Seconds(position, Environment.TickCount64),
        };
    }
}
