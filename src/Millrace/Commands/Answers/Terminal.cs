namespace Millrace.Commands.Answers;

/// <summary>The process's stdout and stderr.</summary>
internal static class Terminal
{
    private static TextWriter? _output;
    private static TextWriter? _error;

    /// <summary>Whether to use colour: only on a terminal, and not with NO_COLOR (no-color.org).</summary>
    public static bool IsColoured => !Console.IsOutputRedirected
        && Environment.GetEnvironmentVariable("NO_COLOR") is null or ""
        && Environment.GetEnvironmentVariable("TERM") is not ("dumb" or null);

    /// <summary>Stdout without escaping, for the program's own control sequences.</summary>
    public static TextWriter RawOutput => _output ?? Console.Out;

    /// <summary>Stderr without escaping, for the program's own control sequences.</summary>
    public static TextWriter RawError => _error ?? Console.Error;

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
}
