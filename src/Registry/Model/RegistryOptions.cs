using Millrace.Base;

namespace Millrace.Registry.Model;

/// <summary>The settings of a registry, beyond those of its Kafka client.</summary>
/// <param name="Log">Receives the warnings.</param>
public sealed record RegistryOptions(Action<Notice> Log)
{
    public string Topic { get; init; } = "_schemas";

    /// <summary>The replicas of a new topic; -1 for the cluster's default.</summary>
    public int ReplicationFactor { get; init; } = -1;

    /// <summary>How long a request may wait for Kafka.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// After so long without reading, new records make the registry load the whole topic again. It is far below the
    /// day for which compaction keeps a tombstone by default.
    /// </summary>
    internal TimeSpan ReloadAfter { get; init; } = TimeSpan.FromHours(1);

    /// <summary>The compatibility level where none is configured, such as BACKWARD.</summary>
    public string Level { get; init; } = "BACKWARD";

    public bool IsModeMutable { get; init; } = true;

    /// <summary>Whether the names and defaults of new schemas are checked.</summary>
    public bool ValidatesNewSchemas { get; init; } = true;

    /// <summary>The registry's name in /v1/metadata/id.</summary>
    public string ClusterName { get; init; } = "schema-registry";
}
