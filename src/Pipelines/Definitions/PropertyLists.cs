using System.Text.Json;

namespace Millrace.Pipelines.Definitions;

/// <summary>Combines the parts of a connector's properties.</summary>
internal static class PropertyLists
{
    /// <summary>A copy with changes. An empty value removes its property.</summary>
    public static Dictionary<string, string> With(
        this IReadOnlyDictionary<string, string> properties, IEnumerable<KeyValuePair<string, string>> changes)
    {
        var changed = new Dictionary<string, string>(properties);
        foreach (var (key, value) in changes)
        {
            if (value.Length == 0)
                changed.Remove(key);
            else
                changed[key] = value;
        }
        return changed;
    }

    /// <summary>The policies that the options have.</summary>
    public static Dictionary<string, string> Given(this Dictionary<string, string?> policies) =>
        policies.Where(it => it.Value is not null).ToDictionary(it => it.Key, it => it.Value ?? "");

    /// <summary>JSON in which nothing looks like a reference to a secret, or like a secret that is masked.</summary>
    public static string JsonOf<T>(T value, JsonSerializerOptions? options = null) =>
        JsonSerializer.Serialize(value, options)
            .Replace("$", @"\u0024", StringComparison.Ordinal)
            .Replace("=", @"\u003D", StringComparison.Ordinal)
            .Replace("://", @":\/\/", StringComparison.Ordinal)
            .Replace("_key\"", "\\u005Fkey\"", StringComparison.Ordinal);

    /// <summary>Each policy that has a property of its own; null if the options do not have it.</summary>
    public static Dictionary<string, string?> OfPolicies(
        PipelineOptions options, Func<OptionAttribute, string?> propertyOf) => PipelineOption.Policies
        .Where(policy => propertyOf(policy.Declared) is not null)
        .ToDictionary(policy => propertyOf(policy.Declared) ?? "", policy => policy.PropertyIn(options));

    /// <summary>An option as a property's value: null if it is not given, and empty if it is the default.</summary>
    public static string? Unless<T>(T? option, T standard) => option switch
    {
        null => null,
        _ when option.Equals(standard) => "",
        bool flag => flag ? "true" : "false",
        _ => $"{option}",
    };
}
