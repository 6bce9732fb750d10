using Millrace.Base.Config;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Controller;

/// <summary>
/// All cluster metadata at one offset of the metadata log. Immutable, so readers may keep an image indefinitely.
/// Metadata that this node does not use is preserved, so that nothing is lost when moving back to Kafka.
/// </summary>
internal sealed record ClusterImage
{
    public static readonly ClusterImage Empty = new();

    public FeaturesImage Features { get; init; } = FeaturesImage.Empty;

    public BrokersImage Brokers { get; init; } = BrokersImage.Empty;

    public TopicsImage Topics { get; init; } = TopicsImage.Empty;

    /// <summary>The configs of all resources except topics, whose configs are in <see cref="Topics"/>.</summary>
    public ConfigsImage Configs { get; init; } = ConfigsImage.Empty;

    public ClientQuotasImage ClientQuotas { get; init; } = ClientQuotasImage.Empty;

    public AclsImage Acls { get; init; } = AclsImage.Empty;

    public ScramImage Scram { get; init; } = ScramImage.Empty;

    public DelegationTokensImage DelegationTokens { get; init; } = DelegationTokensImage.Empty;

    public long NextProducerId { get; init; }

    public TopicImage? Find(string name) => Topics.Find(name);

    public TopicImage? Find(Uuid id) => Topics.Find(id);

    public ClusterImage With(TopicImage topic) => this with { Topics = Topics.With(topic) };

    public ClusterImage Without(TopicImage topic) => this with { Topics = Topics.Without(topic) };

    /// <summary>Returns the image with the record applied. Records without cluster state change nothing.</summary>
    public ClusterImage Replay(IMessage record) => record switch
    {
        TopicRecord or PartitionRecord or PartitionChangeRecord or ClearElrRecord =>
            this with { Topics = Topics.Replay(record) },
        RemoveTopicRecord removed =>
            this with { Topics = Topics.Replay(record), Acls = Acls.WithSources(Find(removed.TopicId), null) },
        ConfigRecord { ResourceType: (sbyte)ConfigResource.Topic, Name: CopySources.Setting } config => this with
        {
            Topics = Topics.Replay(config),
            Acls = Acls.WithSources(Find(config.ResourceName), config.Value),
        },
        ConfigRecord { ResourceType: (sbyte)ConfigResource.Topic } config =>
            this with { Topics = Topics.Replay(config) },
        ConfigRecord config => this with { Configs = Configs.Replay(config) },
        FeatureLevelRecord feature => this with { Features = Features.Replay(feature) },
        RegisterBrokerRecord or UnregisterBrokerRecord or BrokerRegistrationChangeRecord or FenceBrokerRecord
            or UnfenceBrokerRecord or RegisterControllerRecord or UnregisterControllerRecord =>
            this with { Brokers = Brokers.Replay(record) },
        ClientQuotaRecord quota => this with { ClientQuotas = ClientQuotas.Replay(quota) },
        AccessControlEntryRecord or RemoveAccessControlEntryRecord => this with { Acls = Acls.Replay(record) },
        UserScramCredentialRecord or RemoveUserScramCredentialRecord => this with { Scram = Scram.Replay(record) },
        DelegationTokenRecord or RemoveDelegationTokenRecord =>
            this with { DelegationTokens = DelegationTokens.Replay(record) },
        ProducerIdsRecord block => this with { NextProducerId = block.NextProducerId },
        NoOpRecord or ZkMigrationStateRecord => this,
        _ => throw new ArgumentException($"{record.GetType().Name} cannot be applied to the cluster image."),
    };

    /// <summary>
    /// The records that rebuild this image from an empty one, in Kafka's snapshot order: feature levels first.
    /// </summary>
    public IEnumerable<IMessage> Records()
    {
        IEnumerable<IMessage> producerIds = NextProducerId == 0
            ? []
            : [new ProducerIdsRecord { BrokerId = -1, NextProducerId = NextProducerId }];
        return
        [
            .. Features.Records(), .. Brokers.Records(), .. Topics.Records(), .. Configs.Records(),
            .. ClientQuotas.Records(), .. producerIds, .. Acls.Records(), .. Scram.Records(),
            .. DelegationTokens.Records(),
        ];
    }
}
