using Millrace.Base.Config;
using Millrace.Schemas.Changes;

namespace Millrace.Connect.Config;

/// <summary>A source connector that may write a sink's topics.</summary>
/// <param name="Name">The connector's name.</param>
/// <param name="Properties">As they were given. Passwords may be masked.</param>
public sealed record NearbySource(string Name, IReadOnlyDictionary<string, string> Properties)
{
    /// <summary>The topics that it has reported, which transforms may have named.</summary>
    public IReadOnlyCollection<string> Topics { get; init; } = [];

    /// <summary>The settings under which a sink's target can differ from the tables. Sinks use no transaction metadata.
    /// </summary>
    public IEnumerable<ExactSetting> Differences => ExactProfile.Differences(Properties)
        .Where(setting => setting.Property != "provide.transaction.metadata").Concat(OfTypes());

    /// <summary>Whether a transform names its topics, so that they are unknown until it has written to them.</summary>
    public bool RoutesTopics => Properties.Any(given => given.Key.StartsWith("transforms.", StringComparison.Ordinal)
        && given.Value.Contains("Router", StringComparison.Ordinal));

    public string Placeholder => TextOf(CaptureProperties.Placeholder);

    /// <summary>Null for a source without a topic.prefix.</summary>
    public string? TopicPrefix => Properties.GetValueOrDefault(CaptureProperties.TopicPrefix)?.Trim();

    /// <summary>The topic for its transaction metadata, whether or not it writes any.</summary>
    public string? TransactionTopic => DelimitedPrefix is { } prefix
        ? TopicCharacters.Sanitised(prefix + TextOf(CaptureProperties.TopicTransaction)) : null;

    private string? DelimitedPrefix =>
        TopicPrefix is { } prefix ? prefix + TextOf(CaptureProperties.TopicDelimiter) : null;

    /// <summary>Whether it has reported the topic, or the topic begins as those that it names do.</summary>
    public bool Writes(string topic)
    {
        if (DelimitedPrefix is not { } prefix)
            return false;
        var ofTables = TopicCharacters.Adjusted(TextOf(CaptureProperties.TopicNamingStrategy), prefix);
        return Topics.Contains(topic) || topic.StartsWith(ofTables, StringComparison.Ordinal)
            || topic.StartsWith(TopicCharacters.Sanitised(prefix), StringComparison.Ordinal);
    }

    /// <summary>SQL has these types from its declarations, but a sink only from the records. MongoDB's are text.
    /// </summary>
    private IEnumerable<ExactSetting> OfTypes()
    {
        var isJson = Given(CaptureProperties.ValueConverter) is not { } converter || converter == "json"
            || converter.EndsWith("jsonconverter", StringComparison.Ordinal);
        var hasColumns =
            Given(CaptureProperties.ConnectorClass)?.Contains("mongodb", StringComparison.Ordinal) != true;
        if (isJson && hasColumns && Given(CaptureProperties.ValueHasSchema) == "false")
            yield return new(CaptureProperties.ValueHasSchema, "true",
                "decimals and bytes become Base64 text, and times numbers");
        if (Given(CaptureProperties.BinaryHandlingMode) is not (null or "bytes"))
            yield return new(CaptureProperties.BinaryHandlingMode, "bytes", "bytes become text");
    }

    private string TextOf(StringSetting setting) =>
        Properties.TryGetValue(setting, out var text) ? setting.Normalize(text) : setting.Default ?? "";

    private string? Given(string name) => Properties.GetValueOrDefault(name)?.Trim().ToLowerInvariant();
}
