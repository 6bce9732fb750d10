using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Inputs;

/// <summary>
/// Keeps a row from the future from making the other rows late: it advances the watermark only to the time at which
/// its record was written, so a replay limits it alike. Times that never follow the clock are simulated or in another
/// zone, and count as they are. Owned by one input.
/// </summary>
internal sealed class FutureTimes(Relation relation)
{
    /// <summary>A row follows the clock if its time is this close to that of its record.</summary>
    private const long MaxAhead = 60 * Times.Second, MaxBehind = 3600 * Times.Second;

    /// <summary>A smaller lead is that of a wrong clock. No time zone is less than an hour ahead of UTC.</summary>
    private const long MinSimulatedLead = 45 * 60 * Times.Second;

    /// <summary>The warning of a future row ends when later records span this time.</summary>
    private const long WarningTime = 60 * Times.Second;

    private readonly bool _isGuarded = Guards(relation);
    private long _simulatedRows;
    private FutureRow? _latest;

    /// <summary>Whether any row has followed the clock. A view stores it with its positions.</summary>
    public bool FollowsClock { get; set; }

    /// <summary>Whether the limited times count. A single row does not show that the times are simulated.</summary>
    public bool AreLimited => FollowsClock || _simulatedRows < 2;

    /// <summary>Without an idle timeout the clock has no effect. ksqlDB's stream time has no limit either.</summary>
    public static bool Guards(Relation relation) => relation is { IdleTimeout: > 0, Layout: null };

    /// <summary>Whether a recent row was limited, and its time has yet to come.</summary>
    public bool HasWaitingRow(long now) => AreLimited && _latest?.Time > now;

    /// <summary>Returns the time to which a row may advance the watermark.</summary>
    /// <param name="recordTime">Not positive if the record has no timestamp.</param>
    /// <param name="now">Counts too, because a producer's wrong clock also sets its records' timestamps.</param>
    public long Limit(long time, long recordTime, long now)
    {
        if (!_isGuarded || recordTime <= 0)
            return time;
        var written = Math.Min(recordTime + Times.Millisecond, now);
        if (written > _latest?.Written + WarningTime)
            _latest = null;
        if (time > written + MinSimulatedLead)
            _simulatedRows++;
        if (time > written + MaxAhead)
            _latest = new FutureRow(time, written);
        else if (time >= written - MaxBehind)
            FollowsClock = true;
        return Math.Min(time, written);
    }

    private readonly record struct FutureRow(long Time, long Written);
}
