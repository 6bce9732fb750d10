using Millrace.Connect.Config;

namespace Millrace.Connect.Sinks;

/// <summary>What identifies a row in a keyed target.</summary>
/// <param name="Property">The property that names the fields.</param>
/// <param name="Fields">Empty for the record's whole key; null if a transform makes them unknown.</param>
public sealed record TargetKey(string Property, IReadOnlyList<string>? Fields)
{
    private const string Transforms = "transforms";

    public static TargetKey Whole { get; } = new("", []);

    /// <summary>Whether the fields are read from the value, which a tombstone lacks.</summary>
    public bool IsFromValue { get; init; }

    /// <summary>Whether the sink finds rows by the record's key if the fields name further columns.</summary>
    public bool MayExceedKey { get; init; }

    /// <summary>The setting with which the sink would apply deletions; null if it does.</summary>
    public string? SettingForDeletions { get; init; }

    /// <summary>The same key in the fields that records have in their topic.</summary>
    public TargetKey BeforeTransforms(ConnectorConfig config)
    {
        var steps = List(Transforms).Select(name => $"{Transforms}.{name}")
            .Where(step => IsFromValue || HasType(step, "Key")).ToList();
        return steps switch
        {
            [] => this,
            [var only] when !IsFromValue && HasType(only, "ExtractField$Key") =>
                this with { Property = $"{only}.field", Fields = List($"{only}.field") },
            _ => this with { Fields = null },
        };

        bool HasType(string step, string suffix) =>
            List($"{step}.type") is [var type] && type.EndsWith(suffix, StringComparison.Ordinal);

        string[] List(string property) => config.All.GetValueOrDefault(property, "")
            .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
    }
}
