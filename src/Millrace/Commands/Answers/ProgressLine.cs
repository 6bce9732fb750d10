using System.Diagnostics;

namespace Millrace.Commands.Answers;

/// <summary>
/// How far long work is: one line of a terminal's stderr, which changes and is gone in the end. From any thread.
/// </summary>
/// <param name="terminal">Null where nobody looks: nothing is written.</param>
internal sealed class ProgressLine(TextWriter? terminal) : IDisposable
{
    private const int Width = 79;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private readonly Lock _lock = new();
    private long _shown = Stopwatch.GetTimestamp();
    private bool _hasLine;
    private bool _isOver;

    public ProgressLine()
        : this(Console.IsErrorRedirected ? null : Terminal.RawError)
    {
    }

    /// <summary>Whether there is somebody to tell, and the last line has stood for a while.</summary>
    public bool IsDue => terminal is not null && Stopwatch.GetElapsedTime(_shown) >= Interval;

    /// <summary>Does work that says nothing itself; what is told is how long it takes.</summary>
    /// <param name="what">The work.</param>
    /// <param name="expected">How long it should take; null if nobody knows.</param>
    /// <param name="work">Does it.</param>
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

    /// <summary>Makes room for what is written next.</summary>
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
