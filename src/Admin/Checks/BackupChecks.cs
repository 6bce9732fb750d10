using Millrace.Connect;
using Millrace.Connect.Runtime;
using Millrace.Protocol;

namespace Millrace.Admin.Checks;

/// <summary>Names what a restore would lose, in a cluster that has a store.</summary>
internal static class BackupChecks
{
    public const string TiersNewTopics = "log.remote.storage.enable";

    private const string Tiered = "remote.storage.enable";
    private const int MaxNamed = 10;

    public static IEnumerable<Finding> Run(ClusterFacts facts)
    {
        // Kafka lacks this setting, and its remote storage is no backup.
        var brokers = facts.BrokerSettings.Values
            .Where(it => it.IsOn("remote.log.storage.system.enable") && it[TiersNewTopics] is not null).ToList();
        if (brokers is not [var broker, ..])
            yield break;
        var coversAll = brokers.TrueForAll(it => it.IsOn(TiersNewTopics));
        if (!coversAll)
        {
            yield return Hint("new_topics_not_in_backup",
                "New topics are not tiered, so a restore would leave them empty, also those of pipelines.",
                $"millrace config set broker {TiersNewTopics}=true");
        }

        var lostByChoice = facts.TopicSettings.Where(topic => !TieringChecks.IsUploaded(topic.Value))
            .Where(topic => ServerTopics.NeedsTiering(topic.Key, broker["schema.registry.kafkastore.topic"]))
            .OrderBy(topic => topic.Key, StringComparer.Ordinal)
            .ToLookup(topic => topic.Value.IsSet(Tiered), topic => topic.Key);
        if (lostByChoice[false].ToList() is [_, ..] untiered)
        {
            yield return new Finding("topics_not_in_backup",
                $"A restore would leave these topics empty: {Listed(untiered)}.", SetOnEach(untiered, $"{Tiered}=true"))
            {
                Severity = coversAll ? Severity.Error : Severity.Hint,
            };
        }

        if (lostByChoice[true].ToList() is [_, ..] excluded)
        {
            yield return Hint("topics_excluded_from_backup",
                $"Uploads are turned off for these topics, so a restore would lack their records: {Listed(excluded)}.",
                SetOnEach(excluded, $"{Tiered}=true remote.log.copy.disable=false"));
        }

        var hasMasterKey = broker.IsSet("encryption.master.key.file") || broker.IsSet("encryption.master.key");
        if (!hasMasterKey && facts.TopicSettings.ContainsKey(IConnectors.Topic))
        {
            yield return Hint("secrets_not_in_backup",
                "There is no master key, so restored pipelines and connectors would need their passwords again.",
                "Run 'millrace security key FILE', keep a copy of FILE elsewhere, and restart every node with "
                    + "encryption.master.key.file=FILE.");
        }
    }

    private static Finding Hint(string name, string problem, string fix) =>
        new(name, problem, fix) { Severity = Severity.Hint };

    private static string Listed(List<string> topics) => string.Join(", ", topics.Take(MaxNamed))
        + (topics.Count > MaxNamed ? $" and {topics.Count - MaxNamed} more" : "");

    private static string SetOnEach(List<string> topics, string settings) =>
        $"for t in {string.Join(' ', topics.Select(ShellWord.Of))}; do millrace config set topic/$t {settings}; done";
}
