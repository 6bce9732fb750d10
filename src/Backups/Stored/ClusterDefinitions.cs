using Millrace.Base.Config;
using Millrace.Broker.Cluster;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Protocol.Messages;

namespace Millrace.Backups.Stored;

/// <summary>
/// The metadata and the schemas. They are stored at each change, because records that are uploaded after the last
/// <see cref="RestorePoint"/> need them too. The property names here are the stored format.
/// </summary>
/// <param name="Snapshot">A metadata snapshot in Kafka's format.</param>
/// <param name="Brokers">The ids of the brokers.</param>
internal sealed record ClusterDefinitions(byte[] Snapshot, int[] Brokers, string SchemaTopic, List<TableRow> Schemas)
{
    /// <summary>Leaves out what belongs to the machines, and passwords that no master key would protect.</summary>
    public static ClusterDefinitions Of(ClusterImage image, BrokerSettings settings, List<TableRow> schemas)
    {
        var kept = image with { Brokers = BrokersImage.Empty, DelegationTokens = DelegationTokensImage.Empty };
        foreach (var topic in image.Topics.Values)
            kept = kept.With(WithNodeDefaults(topic, image.Configs, settings));
        var records = kept.Records().Where(record => record is not ConfigRecord config || IsKept(config));
        return new(
            MetadataSnapshot.Encode(SnapshotId.Bootstrap, records, new LoadedMetadata(), default),
            [.. image.Brokers.Brokers.Keys], settings[RegistryConfigs.Topic], schemas);

        bool IsKept(ConfigRecord config) => config.ResourceType != (sbyte)ConfigResource.Broker
            || (config.ResourceName == ConfigsImage.AllBrokers
                && (settings.MasterKeys is not null || !EncryptionRules.IsSecret(config.Name)));
    }

    public ClusterImage ReadImage() => MetadataSnapshot.TryParse(Snapshot)!.Records
        .Aggregate(ClusterImage.Empty, (image, record) => image.Replay(record));

    /// <summary>
    /// A node's settings file may be lost with it. Without its defaults, a restored topic would lose its encryption,
    /// and the default retention would delete its history.
    /// </summary>
    private static TopicImage WithNodeDefaults(TopicImage topic, ConfigsImage cluster, BrokerSettings settings) =>
        topic with
        {
            Configs = topic.Configs.SetItems(EffectiveConfigs.Describe(settings, cluster, topic.Configs)
                .Where(config => config.Source is ConfigSource.StaticBroker or ConfigSource.DynamicBroker)
                .Select(config => KeyValuePair.Create(config.Definition.Name, config.Value!))),
        };
}
