using System.Collections.Concurrent;
using Millrace.Base.Io;

namespace Millrace.Connect.Config;

/// <summary>
/// Resolves references in the properties of connectors that come over HTTP. Only the
/// variables and files that the operator lists are read, and by default none. The settings have Kafka's names.
/// </summary>
public sealed class ConfigProviders
{
    public const string Setting = ConfigReferences.Setting;
    private const int MaxLinks = 40;
    private readonly ConfigReferences _declared;
    private readonly Func<string, bool> _isListed;
    private readonly Dictionary<string, UserPattern> _variables;
    private readonly Func<IReadOnlyDictionary<string, string>, ConnectorConfig> _validate;

    /// <param name="settings">The server's settings; those of config providers are used.</param>
    /// <param name="validate">Validates a connector's resolved properties.</param>
    /// <exception cref="ConfigException">An allowlist.pattern is not a regular expression.</exception>
    public ConfigProviders(IEnumerable<(string Key, string Value)> settings,
        Func<IReadOnlyDictionary<string, string>, ConnectorConfig> validate)
    {
        _validate = validate;
        var own = settings.Where(s => s.Key.StartsWith(Setting, StringComparison.Ordinal))
            .GroupBy(s => s.Key).ToDictionary(same => same.Key, same => same.Last().Value.Trim());
        _declared = new ConfigReferences(own.Select(s => (s.Key, s.Value)));
        _isListed = provider => !own.ContainsKey(Setting) || _declared.List(Setting).Contains(provider);
        _variables = own.Where(s => s.Key.EndsWith(".param.allowlist.pattern", StringComparison.Ordinal))
            .ToDictionary(s => s.Key, s => new UserPattern(s.Key, s.Value), StringComparer.Ordinal);
    }

    /// <summary>Whether a setting of the server has an effect here.</summary>
    public static bool Uses(string key) => key.Split('.') is ["config", "providers"]
        or ["config", "providers", _, .., "class"] or ["config", "providers", _, .., "param", "allowlist", "pattern"]
        or ["config", "providers", _, .., "param", "allowed", "paths"];

    /// <summary>Returns the provider and the variable or path of each reference in a value.</summary>
    public static IEnumerable<(string Provider, string Name)> ReferencesIn(string value) =>
        ConfigReferences.In(value).Select(reference => (reference.Provider, reference.Name));

    /// <summary>Resolves the references in one text.</summary>
    /// <param name="key">Names the text in an error.</param>
    /// <param name="text">As it was written.</param>
    /// <exception cref="ConfigException">A reference is not allowed, or cannot be read.</exception>
    public string ValueOf(string key, string text) =>
        _declared.Replace(key, text, shown: null, (reference, kind) => AllowedValue(key, text, reference, kind));

    /// <summary>Resolves and checks properties. Errors quote the references, not their values.</summary>
    /// <param name="properties">The properties as they are stored.</param>
    /// <param name="isFromOlderVersion">
    /// Whether the properties were stored by a version without references. An unresolvable one stays plain text.
    /// </param>
    /// <exception cref="ConfigException">Lists every invalid property.</exception>
    public ResolvedConfig Resolve(IReadOnlyDictionary<string, string> properties, bool isFromOlderVersion = false) =>
        Resolve(properties, isFromOlderVersion, new ConcurrentDictionary<string, string>(StringComparer.Ordinal));

    /// <param name="references">Collects the values to redact, also those of later logins.</param>
    private ResolvedConfig Resolve(IReadOnlyDictionary<string, string> properties, bool isFromOlderVersion,
        ConcurrentDictionary<string, string> references)
    {
        var report = new ConfigReport();
        var resolved = new Dictionary<string, string>(properties, StringComparer.Ordinal);
        var refusals = new List<ConfigException>();
        foreach (var (key, text) in properties.Where(p => p.Value.Contains("${", StringComparison.Ordinal)))
        {
            try
            {
                resolved[key] = _declared.Replace(key, text, shown: null, (reference, kind) =>
                    Remembered(key, reference, AllowedValue(key, text, reference, kind), references));
            }
            catch (ConfigException refused) when (isFromOlderVersion)
            {
                refusals.Add(refused);
            }
            catch (ConfigException refused)
            {
                report.Add(refused);
            }
        }
        ConnectorConfig? config = null;
        try
        {
            config = _validate(resolved);
        }
        catch (ConfigException wrong)
        {
            foreach (var problem in wrong.Problems)
                report.Add(Quoting(problem, properties, resolved, references));
        }
        report.ThrowIfWrong();
        if (properties.Any(given => given.Value != resolved[given.Key]))
            config = config?.Rereading(() => Resolve(properties, isFromOlderVersion, references).Config);
        return new ResolvedConfig(config!, references) { Unresolved = [.. refusals.Select(r => r.Message)] };
    }

    private static ConfigException Quoting(ConfigException problem, IReadOnlyDictionary<string, string> given,
        Dictionary<string, string> resolved, ConcurrentDictionary<string, string> references)
    {
        if (problem.IsMissing)
            return problem; // It has no value to hide.
        var isResolved = given.TryGetValue(problem.Key, out var text) && text != resolved[problem.Key];
        return new ConfigException(problem.Key,
            problem.Value is null ? null : isResolved ? text : ResolvedConfig.Redact(problem.Value, references),
            isResolved ? ResolvedConfig.Redact(problem.Remedy, references) : problem.Remedy);
    }

    private static string Remembered(
        string key, ConfigReference reference, string value, ConcurrentDictionary<string, string> references)
    {
        // No message prints a secret property. Replacing its value would reveal that it equals another text.
        if (!Secrets.IsSecret(key) && value != reference.Text && value.Trim().Length > 0)
            references[value.Trim()] = reference.Text;
        return value;
    }

    private string AllowedValue(string key, string text, ConfigReference reference, ProviderKind kind)
    {
        var (provider, isVariable) = (reference.Provider, kind == ProviderKind.Variable);
        var allowList = $"{Setting}.{provider}.param.{(isVariable ? "allowlist.pattern" : "allowed.paths")}";
        var path = isVariable ? null : RealPath(reference.PathFor(kind));
        var isAllowed = isVariable ? _variables.GetValueOrDefault(allowList)?.IsMatch(reference.Name) == true
            : path is not null && _declared.List(allowList).Select(RealPath)
                .Any(allowed => allowed is not null && LocalPaths.IsWithin(path, allowed));
        // Inside a password, text that only looks like a reference is part of the secret.
        var shown = Secrets.IsSecret(key) && reference.Text != text ? "its reference" : reference.Text;
        if (!isAllowed || !_isListed(provider))
            throw new ConfigException(key, null, $"{shown} is not allowed over HTTP. To allow it, set "
                + $"{Setting}={provider} and {allowList} in the server's settings")
            { IsOfProviderSettings = true };
        return Read(reference, kind, path ?? "") ?? throw new ConfigException(key, null, $"{shown} names "
            + (isVariable ? "a variable that the server does not have" : "a file or key that cannot be read"));
    }

    private static string? Read(ConfigReference reference, ProviderKind kind, string path)
    {
        try
        {
            return ConfigReferences.Read(reference, kind, path);
        }
        catch (ConfigException)
        {
            return null; // The message may quote the file's content.
        }
    }

    /// <summary>The absolute path without ".." and symbolic links; null for a loop of links.</summary>
    public static string? RealPath(string path)
    {
        var real = "";
        var rest = new Stack<string>();
        ContinueWith(OperatingSystem.IsWindows() && path.Length > 0 && !path.Contains('\0')
            ? Path.GetFullPath(path) // Windows itself removes ".." before it follows links.
            : Path.Combine(Environment.CurrentDirectory, path));
        for (var links = 0; rest.TryPop(out var name);)
        {
            var next = name == ".." ? Path.GetDirectoryName(real) ?? real : name is "" or "." ? real
                : Path.Join(real, name);
            if (!Path.Exists(next) || new FileInfo(next).LinkTarget is not { } target)
            {
                real = next;
                continue;
            }
            if (++links > MaxLinks)
                return null;
            ContinueWith(target);
        }
        return real;

        void ContinueWith(string names)
        {
            var root = Path.GetPathRoot(names) ?? "";
            real = root.Length > 0 ? root : real;
            foreach (var part in names[root.Length..].Split('/', Path.DirectorySeparatorChar).Reverse())
                rest.Push(part);
        }
    }
}
