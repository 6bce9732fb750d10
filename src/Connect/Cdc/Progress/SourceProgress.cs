using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Cdc.Progress;

/// <summary>The progress of a source whose lag is the distance to the end of its database's log.</summary>
internal sealed class SourceProgress : CaptureProgress
{
    private readonly TimeLag<LogPosition> _timeLag = new((position, other) => position.Covers(other));
    private LogPosition? _committed;
    private LogPosition? _delivered;
    private LogPosition? _end;

    /// <param name="offset">The position that is on stable storage.</param>
    /// <param name="transactions">The number of source transactions in this commit.</param>
    public void Committed(CaptureOffset offset, int transactions)
    {
        lock (Lock)
        {
            _committed = offset.Log;
            Committed(offset.CommitMicros, transactions);
        }
    }

    /// <summary>
    /// Records that everything before a position has been passed to the writer; null after an attempt.
    /// </summary>
    public void Delivered(LogPosition? end)
    {
        lock (Lock)
            _delivered = end;
    }

    /// <param name="end">The end of the log; null if the database is unreachable.</param>
    public void Watched(LogPosition? end)
    {
        lock (Lock)
        {
            _end = end;
            if (end is not null)
                _timeLag.Seen(end, Environment.TickCount64);
        }
    }

    protected override ConnectorStatus WithPosition(ConnectorStatus status, bool isAllCommitted)
    {
        var position = (isAllCommitted ? _delivered : null) ?? _committed;
        status = status with { Position = _committed?.Describe() ?? "", Reached = position?.ToJson().ToJsonString() };
        return _end is null || position is null ? status
            : status with
            {
                LagBytes = position.Covers(_end) ? 0 : position.BytesTo(_end),
                LagSeconds = _timeLag.Seconds(position, Environment.TickCount64),
            };
    }
}
