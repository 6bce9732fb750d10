using System.Text.RegularExpressions;

namespace Millrace.Connect.Config;

/// <summary>
/// Resolves references to external values, such as secrets, in the notation of Kafka's config providers:
/// <c>${env:NAME}</c> is an environment variable, <c>${file:PATH}</c> a whole file, and <c>${file:PATH:KEY}</c> a key
/// of a .properties file.
/// </summary>
public static partial class ConfigReferences
{
    /// <summary>Returns the text with each reference replaced by its value.</summary>
    /// <param name="key">The setting, for the error.</param>
    /// <param name="text">Its value as it was written.</param>
    /// <exception cref="ConfigException">A referenced variable, file or key does not exist.</exception>
    public static string Resolve(string key, string text) => text.Contains("${", StringComparison.Ordinal)
        ? Reference().Replace(text, found => Value(found) ?? throw new ConfigException(key, text,
            $"{found.Value} names a {(found.Groups["kind"].Value == "env" ? "variable" : "key")} that does not exist"))
        : text;

    private static string? Value(Match reference)
    {
        var name = reference.Groups["name"].Value;
        if (reference.Groups["kind"].Value == "env")
            return Environment.GetEnvironmentVariable(name);
        return reference.Groups["line"] is { Success: true } line
            ? PropertiesFile.Parse(PropertiesFile.Read(name), name).GetValueOrDefault(line.Value)
            : PropertiesFile.Read(name).TrimEnd('\r', '\n');
    }

    [GeneratedRegex(@"\$\{(?<kind>env|file):(?<name>[^}:]+)(:(?<line>[^}]+))?\}")]
    private static partial Regex Reference();
}
