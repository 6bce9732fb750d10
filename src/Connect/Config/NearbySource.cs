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

    public string Placeholder =>
        Properties.GetValueOrDefault("unavailable.value.placeholder")?.Trim() ?? ChangeReader.DefaultPlaceholder;

    public bool Writes(string topic) => Properties.TryGetValue("topic.prefix", out var prefix)
        && (Topics.Contains(topic) || topic.StartsWith(
            prefix.Trim() + Properties.GetValueOrDefault("topic.delimiter", "."), StringComparison.Ordinal));

    /// <summary>SQL has these types from its declarations, but a sink only from the records. MongoDB's are text.
    /// </summary>
    private IEnumerable<ExactSetting> OfTypes()
    {
        const string Schemas = "value.converter.schemas.enable";
        var isJson = Given("value.converter") is not { } converter || converter == "json"
            || converter.EndsWith("jsonconverter", StringComparison.Ordinal);
        var hasColumns = Given("connector.class")?.Contains("mongodb", StringComparison.Ordinal) != true;
        if (isJson && hasColumns && Given(Schemas) == "false")
            yield return new(Schemas, "true", "decimals and bytes become Base64 text, and times numbers");
        if (Given("binary.handling.mode") is not (null or "bytes"))
            yield return new("binary.handling.mode", "bytes", "bytes become text");
    }

    private string? Given(string name) => Properties.GetValueOrDefault(name)?.Trim().ToLowerInvariant();
}
