using Millrace.Base.Config;

namespace Millrace.Configuration;

internal enum SettingsFormat
{
    Properties,
    Yaml,
    Json,
}

/// <summary>Finds the format of a file by its content, and by its extension where the content fits several.</summary>
internal static class SettingsFormats
{
    /// <summary>The format that the extension names, in any letter case; null for other extensions.</summary>
    public static SettingsFormat? OfName(string path) => Path.GetExtension(path).ToLowerInvariant() switch
    {
        ".properties" => SettingsFormat.Properties,
        ".yaml" or ".yml" => SettingsFormat.Yaml,
        ".json" => SettingsFormat.Json,
        _ => null,
    };

    public static SettingsFormat Of(string path, string text)
    {
        var named = OfName(path);
        var lines = JavaProperties.Lines(text).Select(line => line.TrimEnd())
            .Where(line => line.AsSpan().TrimStart() is not ([] or ['#' or '!', ..] or ['/', '/', ..])).ToList();
        if (lines is not [var first, ..])
            return named ?? SettingsFormat.Properties;
        if (first.TrimStart()[0] == '{' || (named == SettingsFormat.Json && first.TrimStart()[0] == '['))
            return named == SettingsFormat.Yaml ? SettingsFormat.Yaml : SettingsFormat.Json;
        if (IsAssignment(first))
            return SettingsFormat.Properties;
        if (named is SettingsFormat.Yaml or SettingsFormat.Json)
            return named.Value;

        // Flat lines of "key: value" are valid in both formats, and differ only in quotes, lists and comments.
        var isYaml = first == "---" || first.StartsWith("%YAML", StringComparison.Ordinal)
            || (!lines.Any(IsAssignment)
                && (lines.Zip(lines.Skip(1)).Any(IsNested) || (named is null && lines.Any(HasYamlValue))));
        return isYaml ? SettingsFormat.Yaml : SettingsFormat.Properties;
    }

    private static bool IsAssignment(string line) => line.AsSpan().IndexOfAny("=:") is var at and > 0
        && line[at] == '=' && !line.AsSpan(0, at).Trim().Contains(' ');

    private static bool IsNested((string Line, string Next) pair) =>
        pair.Line.Split(" #")[0].Split(" &")[0].EndsWith(':') && pair.Next[0] is ' ' or '\t' or '-';

    private static bool HasYamlValue(string line) => line.Split(": ", 2) is [var key, var value]
        && !new GivenValue(key, value, "").IsSecret
        && (value.TrimStart() is ['"' or '\'' or '[' or '{', ..] || value.Contains(" #", StringComparison.Ordinal));
}
