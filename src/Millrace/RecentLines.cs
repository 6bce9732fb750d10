using System.Collections.Concurrent;
using Millrace.Web.Ui;

namespace Millrace;

/// <summary>The last lines of the log. Changes are kept apart, so that no other line pushes one out. Any thread.
/// </summary>
internal sealed class RecentLines(int most)
{
    private readonly ConcurrentQueue<Numbered> _changes = [];
    private readonly ConcurrentQueue<Numbered> _others = [];
    private long _count;

    public void Add(LogLine line)
    {
        var lines = line.IsChange ? _changes : _others;
        lines.Enqueue(new(Interlocked.Increment(ref _count), line));
        if (lines.Count > most)
            lines.TryDequeue(out _);
    }

    /// <summary>The oldest first.</summary>
    public IReadOnlyList<LogLine> All() =>
        [.. _changes.Concat(_others).OrderBy(kept => kept.Number).Select(kept => kept.Line)];

    /// <summary>A class: code for it is there at the start.</summary>
    private sealed record Numbered(long Number, LogLine Line);
}
