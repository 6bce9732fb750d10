using System.Collections.Immutable;

namespace Millrace.Connect.Config;

/// <summary>
/// The properties of an original connector that are not implemented here. One that does no harm gets a warning. One
/// that would change the result is accepted at the original's default, and otherwise refused by name. Immutable.
/// </summary>
/// <remarks>
/// A property is listed as name=default, or as its name alone if the default is empty or also deserves a warning. A
/// name is repeated for each further value with the same effect, and the case of a value does not count. A name that
/// ends in an asterisk stands for every name that begins so. The first match decides.
/// </remarks>
public sealed class OriginalProperties
{
    private readonly ImmutableArray<Entry> _entries;

    private OriginalProperties(ImmutableArray<Entry> entries) => _entries = entries;

    public static OriginalProperties None { get; } = new([]);

    /// <summary>The listed names, as they were given.</summary>
    public IEnumerable<string> Names => _entries.Select(entry => entry.Name);

    /// <summary>Adds properties that have no effect here, whatever their value.</summary>
    /// <param name="reason">Why they have none, such as "each task has one connection".</param>
    /// <param name="properties">The properties, with their defaults.</param>
    public OriginalProperties Harmless(string reason, params string[] properties) =>
        With(properties, reason, isHarmless: true);

    /// <summary>Adds properties of which only the values that change nothing are accepted.</summary>
    /// <param name="remedy">What to do instead, such as "use the transform ReplaceField".</param>
    /// <param name="properties">The properties, with their defaults.</param>
    public OriginalProperties Unsupported(string remedy, params string[] properties) =>
        With(properties, remedy, isHarmless: false);

    /// <summary>The same properties with a prefix, such as a converter's.</summary>
    public OriginalProperties Under(string prefix) =>
        new([.. _entries.Select(entry => entry with { Name = prefix + entry.Name })]);

    /// <summary>Reports the warning or the refusal of a property. Returns false if it is not one of these.</summary>
    public bool Check(string key, string value, ConfigReport report)
    {
        if (_entries.FirstOrDefault(entry => entry.Matches(key)) is not { } found)
            return false;
        if (found.Defaults.Contains(value.Trim(), StringComparer.OrdinalIgnoreCase))
            return true;
        if (found.IsHarmless)
            report.Warn(key, found.Remark);
        else
            report.Add(key, null, found.Refusal); // without the value, which may be a secret that no plugin declares
        return true;
    }

    private OriginalProperties With(string[] properties, string remark, bool isHarmless) => new(_entries.AddRange(
        from text in properties
        let parts = text.Split('=', 2)
        group parts.ElementAtOrDefault(1) ?? "" by parts[0] into values
        select new Entry(values.Key, [.. values], remark, isHarmless)));

    private sealed record Entry(string Name, string[] Defaults, string Remark, bool IsHarmless)
    {
        public string Refusal => Defaults.Where(value => value.Length > 0).ToList() is [_, ..] values
            ? $"is not supported with another value than {string.Join(" or ", values)}; {Remark}"
            : $"is not supported; {Remark}";

        public bool Matches(string key) =>
            Name is [.. var prefix, '*'] ? key.StartsWith(prefix, StringComparison.Ordinal) : key == Name;
    }
}
