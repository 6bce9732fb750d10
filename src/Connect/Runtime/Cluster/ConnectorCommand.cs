namespace Millrace.Connect.Runtime.Cluster;

internal enum ConnectorVerb
{
    Put,
    Patch,
    Delete,
    Target,
    Restart,
    Signal,
    RestartTask,
    AlterOffsets,
    Replay,
    Change,
}

/// <summary>A call of <see cref="IConnectors"/> that can travel to the connector's owner.</summary>
internal sealed record ConnectorCommand(ConnectorVerb Verb, string Connector)
{
    public IReadOnlyDictionary<string, string>? Properties { get; init; }

    public IReadOnlyDictionary<string, string?>? Changes { get; init; }

    public TargetState? Target { get; init; }

    public IReadOnlyList<string>? Warnings { get; init; }

    public bool DropsSlot { get; init; }

    /// <summary>The version that the connector's capture must have. An owner of release 0.5.0 ignores it.</summary>
    public long? Version { get; init; }

    public string? Signal { get; init; }

    public int Task { get; init; }

    public IReadOnlyList<ConnectorOffset>? Offsets { get; init; }

    public string? Topic { get; init; }

    public CaptureChange? Change { get; init; }

    /// <summary>Whether running the command twice leaves the same state as running it once.</summary>
    public bool IsRepeatable() => Verb is not (ConnectorVerb.Signal or ConnectorVerb.Replay);

    /// <summary>Runs the command. Only a replay has a result.</summary>
    public async Task<Outcome<ReplayResult>> RunAsync(Connectors connectors) => Verb == ConnectorVerb.Replay
        ? await connectors.ReplayAsync(Connector, Topic) : new(null, await ChangeAsync(connectors));

    private Task<ConnectorRefusal?> ChangeAsync(Connectors connectors) => Verb switch
    {
        ConnectorVerb.Put => connectors.PutAsync(Connector, Properties!, Target, Warnings),
        ConnectorVerb.Patch => connectors.PatchAsync(Connector, Changes!, Warnings ?? [], Version),
        ConnectorVerb.Delete => connectors.DeleteAsync(Connector, DropsSlot, Version),
        ConnectorVerb.Target => connectors.TargetAsync(Connector, Target!.Value),
        ConnectorVerb.Restart => connectors.RestartAsync(Connector),
        ConnectorVerb.RestartTask => connectors.RestartTaskAsync(Connector, Task),
        ConnectorVerb.AlterOffsets => connectors.AlterOffsetsAsync(Connector, Offsets),
        ConnectorVerb.Change => connectors.ChangeAsync(Change!),
        _ => connectors.SendAsync(Connector, Signal!),
    };
}
