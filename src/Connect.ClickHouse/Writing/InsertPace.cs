using System.Diagnostics;

namespace Millrace.Connect.ClickHouse.Writing;

/// <summary>
/// Delays the write that follows a small one, so that records gather. Each insert makes a part, and ClickHouse refuses
/// inserts when its merges fall behind. A backlog is not delayed. Owned by one task.
/// </summary>
internal sealed class InsertPace(int intervalMs)
{
    private const int ManyRows = 1000;

    private long _roundBegan;
    private int _rows;
    private bool _wasSmall;

    public async Task BeforeWriteAsync(int rows, CancellationToken cancellation)
    {
        if (_rows == 0 && rows > 0)
        {
            var rest = TimeSpan.FromMilliseconds(intervalMs) - Stopwatch.GetElapsedTime(_roundBegan);
            if (_wasSmall && rows < ManyRows && rest > TimeSpan.Zero)
                await Task.Delay(rest, cancellation);
            _roundBegan = Stopwatch.GetTimestamp();
        }
        _rows += rows;
    }

    /// <summary>Ends a round of writes, in which each table has usually had one.</summary>
    public void Flushed()
    {
        if (_rows > 0)
            (_wasSmall, _rows) = (_rows < ManyRows, 0);
    }
}
