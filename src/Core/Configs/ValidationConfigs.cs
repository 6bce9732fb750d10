using Millrace.Base.Config;
using Millrace.Protocol.Records;

namespace Millrace.Core.Configs;

/// <summary>The topic settings of schema validation on produce, under Confluent's names.</summary>
internal static class ValidationConfigs
{
    private const string Package = "io.confluent.kafka.serializers.subject.";

    private static readonly string[] Strategies =
        [$"{Package}TopicNameStrategy", $"{Package}RecordNameStrategy", $"{Package}TopicRecordNameStrategy"];

    public static BoolSetting Switch(SettingList list, string part) =>
        new(list, $"confluent.{part}.schema.validation", false,
            $"Whether a produced {part} must fit a schema that is registered under its subject.");

    public static StringSetting Strategy(SettingList list, string part) =>
        new(list, $"confluent.{part}.subject.name.strategy", Strategies[0],
            $"How schema validation names the subject of a {part}.", ConfigRule.Among(Strategies));

    /// <summary>Returns null if the topic validates neither keys nor values.</summary>
    public static SchemaRules? Rules(SettingValues topic)
    {
        var keys = Of(TopicConfigs.ValidatesKeys, TopicConfigs.KeyStrategy);
        var values = Of(TopicConfigs.ValidatesValues, TopicConfigs.ValueStrategy);
        return keys is null && values is null ? null : new(keys, values);

        SubjectStrategy? Of(BoolSetting enable, StringSetting strategy) =>
            bool.TryParse(topic.TextOf(enable), out var isOn) && isOn
                ? (SubjectStrategy)Math.Max(0, Array.IndexOf(Strategies, strategy.Normalize(topic[strategy])))
                : null;
    }
}
