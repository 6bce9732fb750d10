using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Config;

/// <summary>
/// Names of older Debezium versions that decide what is captured or written. Ignoring them would be wrong, so each is
/// honoured or refused.
/// </summary>
/// <param name="renamed">The source's own old names, with the name that takes the same value now.</param>
/// <param name="unsupported">Its own refused names, with their replacements and their harmless values.</param>
/// <param name="isKnown">Whether the source has a property.</param>
internal sealed class OldNames(IReadOnlyDictionary<string, string> renamed,
    IReadOnlyDictionary<string, (string? Replacement, string[] Harmless)> unsupported, Func<string, bool> isKnown)
{
    /// <summary>Old switches, with their two values and the current property and value that On maps to.</summary>
    private static readonly Dictionary<string, (string On, string Off, string Name, string Value)> Switches = new()
    {
        ["sanitize.field.names"] = ("true", "false", "field.name.adjustment.mode", "avro"),
        ["truncate.handling.mode"] = ("include", "skip", "skipped.operations", "none"),
    };

    private static readonly Dictionary<string, (string? Replacement, string[] Harmless)> Unsupported = new()
    {
        ["transaction.topic"] = ("topic.transaction", ["${database.server.name}.transaction"]),
        ["source.struct.version"] = (null, ["v2"]),
        ["topic.selection.strategy"] = ("topic.naming.strategy", ["topic_per_schema"]),
        ["post.processors"] = (null, []),
    };

    /// <inheritdoc cref="SourceProperties.RenamedValue"/>
    public Func<string, string, string> RenamedValue { get; init; } = (_, value) => value;

    /// <summary>Returns the properties under their current names. Invalid ones are reported and left out.</summary>
    public Dictionary<string, string> Translate(IReadOnlyDictionary<string, string> given, ConfigReport report)
    {
        var properties = new Dictionary<string, string>(given, StringComparer.Ordinal);
        foreach (var (key, text) in given.Where(p => !isKnown(p.Key)))
        {
            var value = text.Trim();
            if (SuccessorOf(key) is { } successor)
                Rename(key, value, successor, RenamedValue(key, value));
            else if (Switches.TryGetValue(key, out var old) && Is(value, old.On))
                Rename(key, value, old.Name, old.Value);
            else if (old.Name is not null && Is(value, old.Off))
                report.Warn(key, $"{old.Name} replaces it");
            else if (old.Name is not null)
                report.Add(key, value, $"must be {old.On} or {old.Off}; its current name is {old.Name}");
            else if (unsupported.TryGetValue(key, out var rule) || Unsupported.TryGetValue(key, out rule))
                Refuse(key, value, rule.Replacement, rule.Harmless);
            else
                continue;
            properties.Remove(key);
        }
        return properties;

        string Present(string? name) => name is null ? "" : given.GetValueOrDefault(name, "").Trim();

        void Rename(string key, string value, string successor, string translated)
        {
            if (Present(successor).Length == 0)
            {
                properties[successor] = translated;
                report.Warn(key, $"it is read as {successor}");
            }
            else if (value.Length > 0 && value != Present(successor)
                && successor.EndsWith(".list", StringComparison.Ordinal))
                report.Add(key, value, $"is the old name of {successor}, which has another value; keep only that");
            else
                report.Warn(key, $"{successor} replaces it");
        }

        void Refuse(string key, string value, string? replacement, string[] harmless)
        {
            if (Present(replacement).Length > 0)
                report.Warn(key, $"{replacement} replaces it");
            else if (value.Length == 0 || harmless.Any(fine => Is(value, fine)))
                report.Warn(key, "this value changes nothing");
            else
                report.Add(key, value, "is not supported; " + (replacement is null ? "remove it" : $"use {replacement}")
                    + (harmless.Length == 0 ? "" : $", or set it to {string.Join(" or ", harmless)}"));
        }
    }

    private string? SuccessorOf(string key)
    {
        var successor = renamed.GetValueOrDefault(key) ?? (key == "database.server.name" ? "topic.prefix" : key
            .Replace(".whitelist", ".include.list", StringComparison.Ordinal)
            .Replace(".blacklist", ".exclude.list", StringComparison.Ordinal));
        return isKnown(successor) ? successor : null;
    }

    private static bool Is(string value, string word) => value.Equals(word, StringComparison.OrdinalIgnoreCase);
}
