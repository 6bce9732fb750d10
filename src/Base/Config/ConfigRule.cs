namespace Millrace.Base.Config;

/// <summary>A constraint on a setting's value.</summary>
public sealed class ConfigRule
{
    private readonly Func<string, bool> _holds;
    private readonly string _requirement;

    public ConfigRule(string requirement, Func<string, bool> holds)
    {
        _requirement = requirement;
        _holds = holds;
    }

    /// <summary>The values that the rule allows; empty if it does not enumerate them.</summary>
    public IReadOnlyList<string> Choices { get; private init; } = [];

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
    public static ConfigRule Among(params string[] words) => new(
        $"must be one of {string.Join(", ", words.Where(word => word.Length > 0))}"
        + (words.Contains("") ? ", or empty" : ""), words.Contains)
    { Choices = words };

    public string? WhatIsWrong(ConfigDefinition config, string text) => config.Type switch
    {
        ConfigType.List => ConfigText.IsBlank(text) || ConfigText.Parts(text).All(_holds) ? null : _requirement,
        ConfigType.Boolean => _holds(text.ToLowerInvariant()) ? null : _requirement,
        _ => _holds(text) ? null : _requirement,
    };
}
