using System.Text.RegularExpressions;
using Millrace.Connect.Config;

namespace Millrace.Pipelines.Targets;

/// <summary>Finds the settings with which a user keeps the source's deletes or truncates from a target. Pure.</summary>
internal static partial class SkippedRemovals
{
    /// <param name="sink">For the tables' topics, the capture.</param>
    public static bool AreIn(IReadOnlyDictionary<string, string> sink, IReadOnlyDictionary<string, string> capture)
    {
        var skipped = ConnectorConfig.Split(capture.GetValueOrDefault(CaptureProperties.SkippedOperations.Name, ""));
        if (skipped.Any(it => it is "d" or "t") || Has("delete.enabled", "false") || Has("truncate.enabled", "false"))
            return true;
        var keepsFlaggedRows = Has("flattened.deletes", "keep");
        return OptionsOfTransforms(sink).Concat(OptionsOfTransforms(capture)).Any(option => option.Key switch
        {
            "delete.tombstone.handling.mode" or "delete.handling.mode" =>
                option.Value == "drop" || (option.Value == "rewrite" && keepsFlaggedRows),
            "condition" or "filter.condition" => TestOfOperation().IsMatch(option.Value),
            _ => false,
        });

        bool Has(string property, string value) =>
            value.Equals(sink.GetValueOrDefault(property)?.Trim(), StringComparison.OrdinalIgnoreCase);
    }

    private static IEnumerable<KeyValuePair<string, string>> OptionsOfTransforms(
        IReadOnlyDictionary<string, string> connector) =>
        from name in ConnectorConfig.Split(connector.GetValueOrDefault("transforms", ""))
        let prefix = $"transforms.{name}."
        from property in connector
        where property.Key.StartsWith(prefix, StringComparison.Ordinal)
        select KeyValuePair.Create(property.Key[prefix.Length..], property.Value.Trim().ToLowerInvariant());

    /// <summary>A filter that reads one of these fields may treat a delete otherwise than its row's insert.</summary>
    [GeneratedRegex(@"\b(op|__op|__deleted|before|after)\b")]
    private static partial Regex TestOfOperation();
}
