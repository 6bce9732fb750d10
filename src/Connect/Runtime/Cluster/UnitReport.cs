namespace Millrace.Connect.Runtime.Cluster;

/// <summary>What the owners of a unit of connectors last reported.</summary>
internal sealed record UnitReport
{
    /// <inheritdoc cref="WorkerMessage.Address"/>
    public string? Address { get; init; }

    /// <summary>When the owner wrote its last message, on the owner's clock.</summary>
    public DateTimeOffset WrittenAt { get; init; }

    /// <summary>The epoch of the owner that reported the states; null if none has.</summary>
    public long? Epoch { get; init; }

    public IReadOnlyList<ConnectorReport> States { get; init; } = [];

    public Dictionary<string, IReadOnlyDictionary<string, string>> Properties { get; init; } = [];

    /// <summary>Null if the owner is of release 0.5.0 or earlier.</summary>
    public Dictionary<string, StoredCapture>? Records { get; init; }

    /// <summary>Applies a message of the current owner.</summary>
    public UnitReport After(WorkerMessage message) => new()
    {
        Address = message.Address,
        WrittenAt = message.WrittenAt,
        Epoch = message.States is null ? Epoch : message.Ownership?.Epoch,
        States = message.States ?? States,
        Properties = message.Properties ?? Properties,
        Records = message.Properties is null ? Records : message.Records,
    };
}
