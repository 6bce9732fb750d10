namespace Millrace.Testing;

/// <summary>Options for a test broker.</summary>
public sealed record MillraceBrokerOptions
{
    /// <summary>
    /// The broker's clock, for timestamps, retention, sessions and every timeout. With a fake clock nothing expires
    /// until the test advances it.
    /// </summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>
    /// The broker's settings by Kafka's names, such as <c>auto.create.topics.enable</c> or <c>num.partitions</c>.
    /// </summary>
    public Dictionary<string, string> Settings { get; init; } = [];

    /// <summary>Receives the broker's log messages, one line each; by default standard error.</summary>
    public Action<string> Log { get; init; } = Console.Error.WriteLine;
}
