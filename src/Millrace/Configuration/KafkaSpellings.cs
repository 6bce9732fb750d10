using Millrace.Base.Config;
using Millrace.Broker.Io.Disk;
using Millrace.Core.Configs;

namespace Millrace.Configuration;

/// <summary>Values that Kafka accepts in another form than the definitions of the settings do.</summary>
internal static class KafkaSpellings
{
    private const string Assignors = "org.apache.kafka.coordinator.group.assignor.";

    /// <summary>The value in the form that the setting's definition accepts.</summary>
    public static string Normalise(string key, string text) => key switch
    {
        "log.dirs" when text.Contains(',') => string.Join(',', ConfigText.Items(text).Distinct()),
        "log.retention.ms" when long.TryParse(text, out var time) && time < 0 => "-1",
        "group.consumer.migration.policy" or "logging.format" or "schema.registry.schema.compatibility.level" =>
            text.ToLowerInvariant(),
        "logging.level" => text.ToLowerInvariant() is "warn" ? "warning" : text.ToLowerInvariant(),
        "group.consumer.assignors" => text
            .Replace(Assignors + "UniformAssignor", "uniform", StringComparison.Ordinal)
            .Replace(Assignors + "RangeAssignor", "range", StringComparison.Ordinal),
        _ => text,
    };

    /// <summary>Why this value has no effect, although the setting has one with other values; else null.</summary>
    public static string? WhyIgnored(string key, string text, bool isCluster) => key switch
    {
        // Other programs set CLUSTER_ID too, so a value of another form must not stop the server.
        "cluster.id" when text.Length > 0 && !DataDirectory.IsClusterId(text) =>
            "a cluster id has 22 letters, digits, - or _, as 'kafka-storage random-uuid' prints it",
        _ when key == ReplicationConfigs.Selector && isCluster
            && text is not ("" or ReplicationConfigs.RackAwareSelector) =>
            $"Java plugins are not supported; only {ReplicationConfigs.RackAwareSelector} is built in",
        _ when isCluster => null,
        "transaction.state.log.min.isr" or "share.coordinator.state.topic.min.isr"
            when int.TryParse(text, out var replicas) && replicas > 1 => "there is one node, so one replica suffices",
        "process.roles" when ConfigText.Items(text) is ["broker"] => "this server is broker and controller in one",
        _ => null,
    };
}
