using System.Globalization;

namespace Millrace.Core.Configs;

/// <summary>Kafka's types of configuration values, by their numbers in DescribeConfigs.</summary>
internal enum ConfigType : sbyte
{
    Unknown = 0,
    Boolean = 1,
    String = 2,
    Int = 3,
    Short = 4,
    Long = 5,
    Double = 6,
    List = 7,
    Class = 8,
    Password = 9,
}

/// <summary>Where a value comes from, by Kafka's numbers in DescribeConfigs.</summary>
internal enum ConfigSource : sbyte
{
    DynamicTopic = 1,
    DynamicBroker = 2,
    DynamicDefaultBroker = 3,
    StaticBroker = 4,
    Default = 5,
    DynamicBrokerLogger = 6,
    DynamicClientMetrics = 7,
    DynamicGroup = 8,
}

/// <summary>One setting, defined once: parsing, validation, DescribeConfigs and documentation derive from it.</summary>
/// <param name="Name">Kafka's dotted name.</param>
/// <param name="Type">The type of the value.</param>
/// <param name="Default">The default value as text; null if Kafka has none.</param>
/// <param name="Documentation">One sentence for users.</param>
/// <param name="Rule">A constraint on the value, in addition to its type.</param>
internal sealed record ConfigDefinition(
    string Name, ConfigType Type, string? Default, string Documentation, ConfigRule? Rule = null)
{
    /// <summary>The broker's setting that gives a topic's setting its default.</summary>
    public string? BrokerSynonym { get; init; }

    /// <summary>The synonym counts in other units (hours for ms), so DescribeConfigs leaves it out.</summary>
    public bool IsSynonymInOtherUnits { get; init; }

    /// <summary>Validates a value. Returns the violated requirement, or null if the value is valid.</summary>
    public string? WhatIsWrong(string? text)
    {
        if (text is null)
            return "must not be null";
        var problem = Type switch
        {
            ConfigType.Boolean => bool.TryParse(text, out _) ? null : "must be true or false",
            ConfigType.Int => int.TryParse(text, out _) ? null : "must be a 32-bit integer",
            ConfigType.Short => short.TryParse(text, out _) ? null : "must be a 16-bit integer",
            ConfigType.Long => long.TryParse(text, out _) ? null : "must be a 64-bit integer",
            ConfigType.Double => double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out _)
                ? null : "must be a number",
            _ => null,
        };
        return problem ?? Rule?.WhatIsWrong(this, text);
    }
}

/// <summary>A constraint on a setting's value.</summary>
internal sealed class ConfigRule
{
    private readonly Func<string, bool> _holds;
    private readonly string _requirement;

    public ConfigRule(string requirement, Func<string, bool> holds)
    {
        _requirement = requirement;
        _holds = holds;
    }

    /// <summary>Pairs partition:broker, or a single asterisk.</summary>
    public static readonly ConfigRule ThrottledReplicas = new(
        "must be * or pairs partition:broker",
        item => item == "*" || item.Split(':') is [var partition, var broker]
            && int.TryParse(partition, out _) && int.TryParse(broker, out _));

    /// <summary>latest, earliest, or by_duration: and an ISO 8601 duration that is not negative.</summary>
    public static readonly ConfigRule OffsetReset = new(
        "must be latest, earliest or by_duration:PnDTnHnMn.nS",
        text => text is "latest" or "earliest"
            || (text.StartsWith("by_duration:", StringComparison.Ordinal)
                && Iso8601.TryParseDuration(text["by_duration:".Length..], out _)));

    public static readonly ConfigRule OneDirectory = new(
        "must be one directory", text => text.Length > 0 && !text.Contains(','));

    /// <summary>Rejects credentials in a URL, because DescribeConfigs returns the URL to any client.</summary>
    public static readonly ConfigRule NoUserInfo = new(
        "must not contain a user or password: give them as schema.registry.basic.auth.user.info",
        text => !text.Contains('@'));

    public static ConfigRule AtLeast(double min) =>
        new($"must be at least {min}", text => double.Parse(text) >= min);

    public static ConfigRule Between(double min, double max) =>
        new($"must be between {min} and {max}", text => double.Parse(text) >= min && double.Parse(text) <= max);

    public static ConfigRule BetweenOr(double other, double min, double max) =>
        new($"must be {other} or between {min} and {max}", text => double.Parse(text) is var value
            && (value == other || (value >= min && value <= max)));

    /// <summary>Requires one of the words: case-sensitive except for booleans, and for each item of a list.</summary>
    public static ConfigRule Among(params string[] words) =>
        new($"must be one of {string.Join(", ", words)}", words.Contains);

    public string? WhatIsWrong(ConfigDefinition config, string text) => config.Type switch
    {
        ConfigType.List => ConfigText.IsBlank(text) || ConfigText.Parts(text).All(_holds) ? null : _requirement,
        ConfigType.Boolean => _holds(text.ToLowerInvariant()) ? null : _requirement,
        _ => _holds(text) ? null : _requirement,
    };
}

/// <summary>Reads the text of configuration values.</summary>
internal static class ConfigText
{
    /// <summary>The items of a list, trimmed; an empty text has none.</summary>
    public static string[] Items(string text) =>
        text.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>The items of a list, trimmed, including empty ones.</summary>
    public static string[] Parts(string text) => text.Split(',', StringSplitOptions.TrimEntries);

    public static bool IsBlank(string text) => string.IsNullOrWhiteSpace(text);
}
