using Millrace.Base.Config;

namespace Millrace.Connect.Descriptions;

/// <summary>A property with its place in a form.</summary>
/// <param name="Definition">The property.</param>
/// <param name="Group">The title of its section.</param>
/// <param name="Order">Its position in the section, from 1.</param>
/// <param name="IsMain">Whether nearly every configuration sets it.</param>
public sealed record PlacedProperty(ConfigDefinition Definition, string Group, int Order, bool IsMain);

/// <summary>
/// Arranges a plugin's properties in sections, for the console's form and for Kafka Connect's tools. The sections
/// follow from the names, so a plugin declares nothing for them.
/// </summary>
public static class PropertyLayout
{
    private const string Other = "Other";

    /// <summary>A prefix that fewer properties share gets no section of its own.</summary>
    private const int MinGroupSize = 3;

    private static readonly string[] Main =
    [
        "name", "topics", "tasks.max", "connection.url", "connection.uri", "connection.user", "connection.username",
        "connection.password", "database.port", "database.password", "insert.mode", "primary.key.mode", "pk.mode",
        "delete.enabled", "errors.tolerance", "errors.deadletterqueue.topic.name", "key.converter.schemas.enable",
        "value.converter.schemas.enable",
    ];

    /// <summary>Returns the properties in their own order.</summary>
    public static IReadOnlyList<PlacedProperty> Of(IEnumerable<ConfigDefinition> properties)
    {
        var all = properties.DistinctBy(property => property.Name).ToList();
        var prefixes = all.CountBy(property => Prefix(property.Name)).ToDictionary();
        var counts = new Dictionary<string, int>();
        return all.ConvertAll(property =>
        {
            var prefix = Prefix(property.Name);
            var group = KnownGroup(property.Name)
                ?? (prefixes[prefix] < MinGroupSize ? Other : char.ToUpperInvariant(prefix[0]) + prefix[1..]);
            return new PlacedProperty(property, group, counts[group] = counts.GetValueOrDefault(group) + 1,
                property.Required || Main.Contains(property.Name));
        });
    }

    private static string Prefix(string name) => name.Split('.')[0];

    private static string? KnownGroup(string name) => name.Split('.') switch
    {
        ["name"] or ["connector", ..] or ["tasks", ..] or ["topics", ..] => "Common",
        ["key" or "value" or "header", "converter", ..] => "Converters",
        ["transforms" or "predicates", ..] => "Transforms",
        ["errors", ..] => "Error Handling",
        ["bootstrap" or "security" or "sasl" or "ssl" or "producer" or "consumer", ..] => "Kafka client",
        _ => null,
    };
}
