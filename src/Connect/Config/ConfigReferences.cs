using System.Text.RegularExpressions;

namespace Millrace.Connect.Config;

/// <summary>What a config provider reads.</summary>
internal enum ProviderKind
{
    /// <summary>No provider has the name, so the reference is plain text, as in Kafka.</summary>
    Undeclared,

    /// <summary>The provider is a Java plugin, or has no class.</summary>
    Unsupported,
    Variable,
    File,
    Directory,
}

/// <summary>
/// Resolves references to external values, such as secrets, in the notation of Kafka's config providers:
/// <c>${env:NAME}</c> is an environment variable, <c>${file:PATH}</c> a whole file, and <c>${file:PATH:KEY}</c> a key
/// of a .properties file. Settings can declare providers under other names, and one for the files of a directory.
/// </summary>
/// <param name="settings">Those of config providers are used; a later one overrides an earlier one.</param>
public sealed partial class ConfigReferences(IEnumerable<(string Key, string Value)> settings)
{
    public const string Setting = "config.providers";

    private readonly Dictionary<string, string> _settings = settings
        .Where(setting => setting.Key.StartsWith(Setting, StringComparison.Ordinal))
        .GroupBy(setting => setting.Key).ToDictionary(same => same.Key, same => same.Last().Value.Trim());

    /// <summary>Knows only the providers env and file.</summary>
    public static ConfigReferences BuiltIn { get; } = new([]);

    /// <summary>Returns the text with each reference replaced by its value.</summary>
    /// <param name="key">The setting, for the error.</param>
    /// <param name="text">Its value as it was written.</param>
    /// <exception cref="ConfigException">A provider is not supported, or what it names does not exist.</exception>
    public string Resolve(string key, string text) => text.Contains("${", StringComparison.Ordinal)
        ? Reference().Replace(text, found => Value(key, text, found))
        : text;

    internal static string WhyUnsupported(string provider) => $"the provider {provider} is not supported: "
        + $"{Setting}.{provider}.class must be Kafka's EnvVarConfigProvider, FileConfigProvider or "
        + "DirectoryConfigProvider";

    internal ProviderKind KindOf(string provider) =>
        (_settings.GetValueOrDefault($"{Setting}.{provider}.class", "").Split('.')[^1], provider) switch
        {
            ("EnvVarConfigProvider", _) or ("", "env") => ProviderKind.Variable,
            ("DirectoryConfigProvider", _) => ProviderKind.Directory,
            ("FileConfigProvider", _) or (_, "file") => ProviderKind.File,
            ("", _) when !List(Setting).Contains(provider) => ProviderKind.Undeclared,
            _ => ProviderKind.Unsupported,
        };

    internal string[] List(string setting) => _settings.GetValueOrDefault(setting, "")
        .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private string Value(string key, string text, Match reference)
    {
        var (provider, name) = (reference.Groups["provider"].Value, reference.Groups["name"].Value);
        var (kind, line) = (KindOf(provider), reference.Groups["line"]);
        return kind switch
        {
            ProviderKind.Undeclared => reference.Value,
            ProviderKind.Unsupported => throw new ConfigException(key, text, WhyUnsupported(provider)),
            ProviderKind.Variable => Environment.GetEnvironmentVariable(name),
            ProviderKind.File when line.Success =>
                PropertiesFile.Parse(PropertiesFile.Read(name), name).GetValueOrDefault(line.Value),
            _ => PropertiesFile.Read(Path.Join(name, line.Value)).TrimEnd('\r', '\n'),
        } ?? throw new ConfigException(key, text,
            $"{reference.Value} names a {(kind == ProviderKind.Variable ? "variable" : "key")} that does not exist");
    }

    [GeneratedRegex(@"\$\{(?<provider>[\w.-]+):(?<name>[^}:]+)(:(?<line>[^}]+))?\}")]
    private static partial Regex Reference();
}
