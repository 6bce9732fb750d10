using System.Diagnostics;

namespace Millrace.Commands.Answers;

/// <summary>A progress line on a terminal's stderr, updated in place and erased at the end. Thread-safe.</summary>
/// <param name="terminal">Null if stderr is not a terminal; nothing is written then.</param>
internal sealed class ProgressLine(TextWriter? terminal) : IDisposable
{
    private const int Width = 79;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private readonly Lock _lock = new();
    private long _shown = Stopwatch.GetTimestamp();
    private bool _hasLine;
    private bool _isOver;

    public ProgressLine()
        : this(Terminal.IsErrorRedirected ? null : Terminal.RawError)
    {
    }

    /// <summary>Whether there is a terminal and the update interval has elapsed.</summary>
    public bool IsDue => terminal is not null && Stopwatch.GetElapsedTime(_shown) >= Interval;

    /// <summary>Runs work that reports no progress of its own, and shows the elapsed time.</summary>
    /// <param name="what">The label of the work.</param>
    /// <param name="expected">The expected duration; null if unknown.</param>
    /// <param name="work">The work to run.</param>
    public static T During<T>(string what, TimeSpan? expected, Func<T> work)
    {
        using var line = new ProgressLine();
        var began = Stopwatch.GetTimestamp();
        using var clock = new Timer(
            _ => line.Show($"{what}: {Stopwatch.GetElapsedTime(began).TotalSeconds:0} s"
                + (expected is { } whole ? $" of {Math.Ceiling(whole.TotalSeconds):0} s" : "")),
            null, Interval, Interval);
        return work();
    }

    public void Show(string text)
    {
        lock (_lock)
        {
            if (terminal is null || _isOver)
                return;
            text = TerminalText.Line(text);
            terminal.Write($"\r{text[..Math.Min(Width, text.Length)].PadRight(_hasLine ? Width : 0)}");
            _shown = Stopwatch.GetTimestamp();
            _hasLine = true;
        }
    }

    /// <summary>Erases the progress line, so that other output can follow.</summary>
    public void Clear()
    {
        lock (_lock)
        {
            if (_hasLine)
                terminal!.Write($"\r{new string(' ', Width)}\r");
            _hasLine = false;
        }
    }

    public void Dispose()
    {
        lock (_lock)
            _isOver = true;
        Clear();
    }
}
