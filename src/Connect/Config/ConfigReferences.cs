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

/// <summary>One <c>${PROVIDER:NAME}</c> or <c>${PROVIDER:NAME:KEY}</c>.</summary>
/// <param name="Text">The reference as it was written.</param>
/// <param name="Name">A variable, a file or a directory.</param>
/// <param name="Key">A key of the file, or a file of the directory.</param>
public sealed record ConfigReference(string Text, string Provider, string Name, string? Key)
{
    internal string PathFor(ProviderKind kind) => kind == ProviderKind.Directory ? Path.Join(Name, Key) : Name;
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

    /// <summary>Returns what looks like a reference in a text, whether or not its provider is declared.</summary>
    public static IEnumerable<ConfigReference> In(string text) => Pattern().Matches(text).Select(ReferenceOf);

    /// <summary>Whether a setting lists providers or gives the class of one.</summary>
    public static bool IsDeclaration(string key) => key.Split('.') is ["config", "providers"]
        or ["config", "providers", _, "class"];

    /// <summary>Returns the text with each reference replaced by its value.</summary>
    /// <param name="key">The setting, for the error.</param>
    /// <param name="text">Its value as it was written.</param>
    /// <exception cref="ConfigException">A provider is not supported, or what it names does not exist.</exception>
    public string Resolve(string key, string text) => Replace(key, text, shown: text, (reference, kind) =>
        Read(reference, kind, reference.PathFor(kind)) ?? throw new ConfigException(key, text,
            $"{reference.Text} names a {(kind == ProviderKind.Variable ? "variable" : "key")} that does not exist"));

    /// <summary>Whether a reference names a key of a .properties file.</summary>
    public bool NamesLine(ConfigReference reference) =>
        KindOf(reference.Provider) == ProviderKind.File && reference.Key is not null;

    /// <summary>Reads a reference's value; null if its variable or key does not exist.</summary>
    /// <param name="path">The file, which the caller may have resolved and checked.</param>
    /// <exception cref="ConfigException">The file cannot be read or parsed.</exception>
    internal static string? Read(ConfigReference reference, ProviderKind kind, string path) => kind switch
    {
        ProviderKind.Variable => Environment.GetEnvironmentVariable(reference.Name),
        ProviderKind.File when reference.Key is { } key =>
            PropertiesFile.Parse(PropertiesFile.Read(path), path).GetValueOrDefault(key),
        _ => PropertiesFile.Read(path).TrimEnd('\r', '\n'),
    };

    /// <summary>Replaces each reference to a declared provider.</summary>
    /// <param name="shown">The value that an error quotes; null for none.</param>
    /// <exception cref="ConfigException">A provider is not supported.</exception>
    internal string Replace(string key, string text, string? shown, Func<ConfigReference, ProviderKind, string> valueOf)
    {
        if (!text.Contains("${", StringComparison.Ordinal))
            return text;
        return Pattern().Replace(text, found =>
        {
            var reference = ReferenceOf(found);
            return KindOf(reference.Provider) switch
            {
                ProviderKind.Undeclared => reference.Text,
                ProviderKind.Unsupported => throw new ConfigException(key, shown, WhyUnsupported(reference.Provider))
                {
                    IsOfProviderSettings = true,
                },
                var kind => valueOf(reference, kind),
            };
        });
    }

    internal string[] List(string setting) => _settings.GetValueOrDefault(setting, "")
        .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static string WhyUnsupported(string provider) => $"the provider {provider} is not supported: "
        + $"{Setting}.{provider}.class must be Kafka's EnvVarConfigProvider, FileConfigProvider or "
        + "DirectoryConfigProvider";

    private static ConfigReference ReferenceOf(Match found) => new(found.Value, found.Groups["provider"].Value,
        found.Groups["name"].Value, found.Groups["key"] is { Success: true } key ? key.Value : null);

    private ProviderKind KindOf(string provider) =>
        (_settings.GetValueOrDefault($"{Setting}.{provider}.class", "").Split('.')[^1], provider) switch
        {
            ("EnvVarConfigProvider", _) or ("", "env") => ProviderKind.Variable,
            ("DirectoryConfigProvider", _) => ProviderKind.Directory,
            ("FileConfigProvider", _) or (_, "file") => ProviderKind.File,
            ("", _) when !List(Setting).Contains(provider) => ProviderKind.Undeclared,
            _ => ProviderKind.Unsupported,
        };

    /// <summary>
    /// The lengths are bounded, so that matching takes linear time. The colon of a Windows drive is part of the name.
    /// </summary>
    [GeneratedRegex(@"\$\{(?<provider>[\w.-]{1,64}):(?<name>([A-Za-z]:(?=[\\/]))?[^}:\0]{1,1024})"
        + @"(:(?<key>[^}]{1,256}))?\}")]
    private static partial Regex Pattern();
}
