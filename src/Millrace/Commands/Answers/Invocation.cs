namespace Millrace.Commands.Answers;

/// <summary>
/// What a command has instead of a process of its own. None of its streams is a terminal, and relative paths start at
/// the working directory of the calling process.
/// </summary>
/// <param name="Input">Replaces stdin.</param>
/// <param name="Output">Replaces stdout. Writes must not block, because all commands share the console's lock.</param>
/// <param name="Error">Replaces stderr, likewise.</param>
/// <param name="Environment">Replaces the variables that give settings and logins.</param>
/// <param name="Stop">Replaces SIGTERM.</param>
public sealed record Invocation(
    Stream Input, Stream Output, Stream Error, IReadOnlyDictionary<string, string> Environment, CancellationToken Stop);
