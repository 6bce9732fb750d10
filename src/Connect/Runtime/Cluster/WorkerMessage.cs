using Millrace.Client.Placing;

namespace Millrace.Connect.Runtime.Cluster;

internal enum WorkerMessageKind
{
    /// <summary>Says nothing. Its writer has read all earlier messages once it reads this one.</summary>
    Probe,

    /// <summary>Takes a unit. The last claim in the topic wins.</summary>
    Claim,

    /// <summary>The owner is alive, and its connectors have these states.</summary>
    Heartbeat,

    /// <summary>The owner's connectors have these properties.</summary>
    Properties,

    /// <summary>The owner has stopped, so the unit may be claimed at once.</summary>
    Release,

    Command,
    Reply,

    /// <summary>The writer takes a share of the tasks, and runs these. Without any list, it has left.</summary>
    Tasks,
}

/// <summary>A record of the workers' topic, stored as JSON.</summary>
/// <param name="Unit">What moves as a whole: a file's connector by name, "" for the stored connectors, or a
/// <see cref="SourceUnit"/>.</param>
/// <param name="Worker">The writer.</param>
internal sealed record WorkerMessage(WorkerMessageKind Kind, string Unit, Worker Worker)
{
    /// <summary>The ownership that an owner writes under, so that a former owner's messages are ignored.</summary>
    public Ownership? Ownership { get; init; }

    public DateTimeOffset WrittenAt { get; init; }

    /// <summary>The HTTP address of a writer that is a stand-alone worker.</summary>
    public string? Address { get; init; }

    /// <summary>The latest version of a journal's frames that the writer reads. Release 0.5.0 does not say.</summary>
    public int? JournalVersion { get; init; }

    /// <summary>Whether the writer reads a <see cref="ConnectorEntry"/>. Release 0.6.0 does not.</summary>
    public bool ReadsEntries { get; init; }

    /// <summary>Whether this heartbeat's report is in the entries. To release 0.6.0 it reports no connector.</summary>
    public bool HasEntries { get; init; }

    public Dictionary<string, List<TaskReport>>? Tasks { get; init; }

    /// <summary>The stored sources that the writer runs. Release 0.2.0 has no such list, and takes none.</summary>
    public List<ConnectorReport>? Sources { get; init; }

    /// <summary>The units of sources that the writer holds.</summary>
    public Dictionary<string, Ownership>? Holds { get; init; }

    /// <inheritdoc cref="Announced.Declines"/>
    public List<string>? Declines { get; init; }

    public IReadOnlyList<ConnectorReport>? States { get; init; }

    /// <summary>Each connector's properties, with passwords masked.</summary>
    public Dictionary<string, IReadOnlyDictionary<string, string>>? Properties { get; init; }

    /// <summary>With the properties, the captures' records. Release 0.5.0 has none.</summary>
    public Dictionary<string, StoredCapture>? Records { get; init; }

    /// <summary>Connects a command and its reply.</summary>
    public Guid Id { get; init; }

    /// <summary>The process that is to run the command.</summary>
    public Worker? To { get; init; }

    public ConnectorCommand? Command { get; init; }

    public ConnectorRefusal? Refusal { get; init; }

    public ReplayResult? Replayed { get; init; }

    /// <summary>The record's key. Compaction keeps each node's last message of each kind about each unit.</summary>
    public string Key() => $"{Kind}/{Worker.NodeId}/{Unit}";

    /// <summary>What the message says about the owners of units.</summary>
    public IEnumerable<PlacementEvent> Ownerships() => (Kind, Ownership) switch
    {
        (WorkerMessageKind.Claim, _) => [new Claimed(Unit, Worker)],
        (WorkerMessageKind.Release, { } held) => [new Released(Unit, held)],
        (_, { } held) => [new Renewed(Unit, held)],
        _ => Holds?.Select(PlacementEvent (hold) => new Renewed(hold.Key, hold.Value)) ?? [],
    };

    /// <summary>What a message of the kind <see cref="WorkerMessageKind.Tasks"/> says about its writer.</summary>
    public PlacementEvent Presence() => Tasks is null ? new Left(Worker)
        : new Announced(Worker) { TakesUnits = Sources is not null, Declines = Declines ?? [] };
}
