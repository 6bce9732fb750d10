using Millrace.Commands;
using Millrace.Protocol;

namespace Millrace.Bench;

/// <summary>A benchmark cannot run, or its result is invalid. The message is shown to the user.</summary>
internal sealed class BenchException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>The program's exit code.</summary>
    public int Code { get; init; } = ExitCode.Failure;

    /// <summary>The broker's error code, if that is the cause.</summary>
    public ErrorCode Error { get; init; }
}
