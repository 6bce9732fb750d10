namespace Millrace.Schemas.Changes;

/// <summary>
/// event.profile=exact: the defaults under which a source's events equal its tables. A property that is given overrides
/// the profile.
/// </summary>
public static class ExactProfile
{
    public const string Property = "event.profile";
    public const string Name = "exact";

    /// <summary>The defaults that the profile changes. Each source takes those that it has.</summary>
    private static readonly Dictionary<string, string> Defaults = new()
    {
        ["key.converter.replace.null.with.default"] = "false",
        ["value.converter.replace.null.with.default"] = "false",
        ["skipped.operations"] = "none",
        ["provide.transaction.metadata"] = "true",
        ["interval.handling.mode"] = "string",
        ["bigint.unsigned.handling.mode"] = "precise",
        ["enable.time.adjuster"] = "false",
        ["column.propagate.source.type"] = ".*",
    };

    public static bool IsOn(IReadOnlyDictionary<string, string> properties) =>
        string.Equals(properties.GetValueOrDefault(Property)?.Trim(), Name, StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the value that a source's properties give or their profile implies; null for its default.
    /// </summary>
    public static string? Effective(IReadOnlyDictionary<string, string> properties, string name) =>
        properties.GetValueOrDefault(name)?.Trim() ?? (IsOn(properties) ? Defaults.GetValueOrDefault(name) : null);
}
