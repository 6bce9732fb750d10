using System.Text.RegularExpressions;

namespace Millrace.Connect.Config;

/// <summary>A configuration whose references are resolved.</summary>
/// <param name="config">The checked configuration.</param>
/// <param name="references">The references by their values, for the properties that messages may quote.</param>
public sealed class ResolvedConfig(ConnectorConfig config, IReadOnlyDictionary<string, string> references)
{
    public ConnectorConfig Config { get; } = config;

    /// <summary>Why references of a configuration from an older version stay plain text.</summary>
    public IReadOnlyList<string> Unresolved { get; init; } = [];

    /// <summary>The message with each resolved value replaced by its reference.</summary>
    public string Redact(string message) => Redact(message, references);

    internal static string Redact(string message, IReadOnlyDictionary<string, string> references)
    {
        var values = references.Keys.Where(value => message.Contains(value, StringComparison.Ordinal))
            .OrderByDescending(value => value.Length).Select(Regex.Escape).ToList();
        return values.Count == 0 ? message
            : Regex.Replace(message, $@"(?<!\w)(?:{string.Join('|', values)})(?!\w)", found => references[found.Value]);
    }
}
