using Millrace.Client;
using Millrace.Core.Configs;
using Millrace.Core.Controller;

namespace Millrace.Backups.Stored;

/// <summary>What a topic's settings mean for a backup.</summary>
internal static class TieredTopics
{
    extension(TopicImage topic)
    {
        public bool IsTiered => IsOn(topic, TopicConfigs.RemoteStorageEnable);

        public bool IsUploading => topic.IsTiered && !IsOn(topic, TopicConfigs.RemoteLogCopyDisable);

        public IEnumerable<TopicPartition> PartitionIds =>
            topic.Partitions.Select((_, number) => new TopicPartition(topic.Name, number));
    }

    private static bool IsOn(TopicImage topic, string setting) =>
        bool.TryParse(topic.Configs.GetValueOrDefault(setting), out var isOn) && isOn;
}
