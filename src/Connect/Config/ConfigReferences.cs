using System.Text.RegularExpressions;

namespace Millrace.Connect.Config;

/// <summary>
/// Values that stand elsewhere, as secrets should, in the notation of Kafka's config providers: <c>${env:NAME}</c> is a
/// variable of the environment, <c>${file:PATH}</c> a whole file, <c>${file:PATH:KEY}</c> a line of a .properties file.
/// </summary>
public static partial class ConfigReferences
{
    /// <summary>The text with what its references name in their places.</summary>
    /// <param name="key">The setting, for the error.</param>
    /// <param name="text">Its value as it was written.</param>
    /// <exception cref="ConfigException">A variable, file or line is not there.</exception>
    public static string Resolve(string key, string text) => text.Contains("${", StringComparison.Ordinal)
        ? Reference().Replace(text, found => Value(found) ?? throw new ConfigException(key, text,
            $"{found.Value} names a {(found.Groups["kind"].Value == "env" ? "variable" : "line")} that is not there"))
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
