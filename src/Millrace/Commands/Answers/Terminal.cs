using System.Collections;

namespace Millrace.Commands.Answers;

/// <summary>
/// The streams and variables of the running command: those of the process, or of its <see cref="Invocation"/>. Text
/// that is written to <see cref="Console.Out"/> and <see cref="Console.Error"/> reaches the right ones by itself.
/// </summary>
internal static class Terminal
{
    private static readonly AsyncLocal<Caller?> Current = new();
    private static readonly Lock Gate = new();
    private static TextWriter? _output;
    private static TextWriter? _error;

    /// <summary>Null if the command has the process to itself.</summary>
    public static Invocation? Invocation => Current.Value?.Invocation;

    public static bool IsInputRedirected => Invocation is not null || Console.IsInputRedirected;

    public static bool IsOutputRedirected => Invocation is not null || Console.IsOutputRedirected;

    public static bool IsErrorRedirected => Invocation is not null || Console.IsErrorRedirected;

    /// <summary>Whether to use colour: only on a terminal, and not with NO_COLOR (no-color.org).</summary>
    public static bool IsColoured =>
        !IsOutputRedirected && Variable("NO_COLOR") is null or "" && Variable("TERM") is not ("dumb" or null);

    /// <summary>Stdout without escaping, for the program's own control sequences.</summary>
    public static TextWriter RawOutput => Current.Value?.Output ?? _output ?? Console.Out;

    /// <summary>Stderr without escaping, for the program's own control sequences.</summary>
    public static TextWriter RawError => Current.Value?.Error ?? _error ?? Console.Error;

    public static IDictionary Variables =>
        Invocation?.Environment.ToDictionary() ?? Environment.GetEnvironmentVariables();

    public static string? Variable(string name) => Invocation is { } invocation
        ? invocation.Environment.GetValueOrDefault(name)
        : Environment.GetEnvironmentVariable(name);

    public static Stream OpenInput() => Invocation?.Input ?? Console.OpenStandardInput();

    public static Stream OpenOutput() => Invocation?.Output ?? Console.OpenStandardOutput();

    /// <summary>
    /// Puts an <see cref="EscapingWriter"/> in front of <see cref="Console.Out"/> and <see cref="Console.Error"/>, so
    /// that no command has to escape the names that it prints.
    /// </summary>
    /// <param name="redact">Removes secrets from what is written to stderr.</param>
    public static void Protect(Func<string, string> redact)
    {
        (_output, _error) = (Console.Out, Console.Error);
        Console.SetOut(new EscapingWriter(_output));
        Console.SetError(new EscapingWriter(_error, redact));
    }

    /// <summary>The same for the caller and the tasks that it starts, which write to the invocation's streams.
    /// </summary>
    public static void Enter(Invocation invocation, Func<string, string> redact)
    {
        lock (Gate)
        {
            if (_output is null)
            {
                (_output, _error) = (Console.Out, Console.Error);
                Console.SetOut(new EscapingWriter(() => RawOutput));
                Console.SetError(new EscapingWriter(() => RawError, text => Current.Value?.Redact(text) ?? text));
            }
        }

        Current.Value = new Caller(invocation, WriterOf(invocation.Output), WriterOf(invocation.Error), redact);
    }

    private static StreamWriter WriterOf(Stream stream) => new(stream, leaveOpen: true) { AutoFlush = true };

    private sealed record Caller(
        Invocation Invocation, TextWriter Output, TextWriter Error, Func<string, string> Redact);
}
