using Millrace.Commands;
using Millrace.Protocol;

namespace Millrace.Bench;

/// <summary>Why a benchmark can't be run or its result not be believed; the message is for who runs it.</summary>
internal sealed class BenchException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>Of the program.</summary>
    public int Code { get; init; } = ExitCode.Failure;

    /// <summary>What the broker answered, where that is the reason.</summary>
    public ErrorCode Error { get; init; }
}
