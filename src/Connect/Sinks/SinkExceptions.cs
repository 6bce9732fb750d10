using System.Text.Json;

namespace Millrace.Connect.Sinks;

/// <summary>The target cannot take a record, however often it is sent.</summary>
/// <param name="reason">Why, as a clause.</param>
/// <param name="field">The field that is refused, if it is known.</param>
/// <param name="record">The record; null makes the runtime find it by halving the batch.</param>
/// <param name="cause">The driver's exception.</param>
public sealed class SinkRecordException(
    string reason, string? field = null, SinkRecord? record = null, Exception? cause = null) : Exception(reason, cause)
{
    public string? Field { get; } = field;

    public SinkRecord? Record { get; } = record;

    /// <summary>How to make the target take the record, if that is known.</summary>
    public string? Remedy { get; init; }

    /// <summary>Whether an exception says, like this one, that a record is at fault and not the target.</summary>
    internal static bool IsLike(Exception error) =>
        error is SinkRecordException or FormatException or OverflowException or JsonException;
}

/// <summary>The target is unreachable or busy, or has fenced the task. The task starts again after a pause.</summary>
public sealed class SinkUnavailableException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>The least pause that the target asks for.</summary>
    public TimeSpan? RetryAfter { get; init; }
}
