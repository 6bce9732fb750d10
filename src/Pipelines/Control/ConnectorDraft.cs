using Millrace.Connect.Addresses;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Control;

/// <summary>Changes of one connector, which can be checked before they are stored. Other properties stay.</summary>
/// <param name="before">The stored properties, with their secrets and their references.</param>
/// <param name="resolved">The same with the references' values.</param>
internal sealed class ConnectorDraft(
    IConnectors connectors, Dictionary<string, string> before, IReadOnlyDictionary<string, string> resolved)
{
    public Dictionary<string, string> Properties { get; set; } = new(before);

    /// <summary>Null removes a property.</summary>
    public Dictionary<string, string?> Changes => before.Keys.Union(Properties.Keys)
        .Where(key => before.GetValueOrDefault(key) != Properties.GetValueOrDefault(key))
        .ToDictionary(key => key, string? (key) => Properties.GetValueOrDefault(key));

    /// <summary>The same with an empty value for a removed property.</summary>
    public Dictionary<string, string> Changed => Changes.ToDictionary(it => it.Key, it => it.Value ?? "");

    public static async Task<ConnectorDraft> OfAsync(
        IConnectors connectors, string name, CancellationToken cancellation)
    {
        var shown = connectors.Properties(name) ?? new Dictionary<string, string>();
        var resolved = shown;
        try
        {
            resolved = (await connectors.ConfigAsync(name, cancellation)).Given;
        }
        catch (ConfigException)
        {
            // The change may replace a reference whose file is gone. If it does not, its own check says so.
        }
        var stored = shown.ToDictionary(it => it.Key, it => it.Value.Contains(Secrets.Hidden, StringComparison.Ordinal)
            ? resolved.GetValueOrDefault(it.Key, it.Value) : it.Value);
        return new ConnectorDraft(connectors, stored, resolved);
    }

    /// <summary>A reference that has the wanted value stays. Returns whether anything changes.</summary>
    /// <param name="wanted">An empty value removes its property.</param>
    public bool Set(IEnumerable<KeyValuePair<string, string>> wanted)
    {
        var differing = wanted.Where(it => it.Value != before.GetValueOrDefault(it.Key, "")
            && it.Value != resolved.GetValueOrDefault(it.Key)).ToList();
        Properties = Properties.With(differing);
        return differing.Count > 0;
    }

    /// <summary>Sets the properties of a URL. Without a password in it, the stored one stays.</summary>
    /// <param name="known">The URL that was given last.</param>
    /// <param name="isRepeated">Whether that same URL gives only its secrets, so that a user's patches stay.</param>
    public bool SetLogin(DatabaseUrl url, Dictionary<string, string> login, KnownDatabase known, bool isRepeated)
    {
        var given = KnownDatabase.Of(url);
        var isSame = known.User is null ? known.Address == given.Address : known.HasUrlOf(given);
        var hasLess = known.Parameters.Keys.Except(given.Parameters.Keys).Any() || (!isSame && url.User.Length == 0);
        var hasOtherKind = known.Parameters.GetValueOrDefault(ParameterNames.Auth, "") != url[ParameterNames.Auth];
        return Set(login.Where(property => IsWanted(property.Key, property.Value)));

        bool IsWanted(string key, string value)
        {
            if (url.Scheme.PasswordProperties.Contains(key))
                return url.Password.Length > 0 || hasOtherKind || (!isSame && value.Length > 0);
            if (value.Length == 0)
                return hasLess;
            return !(isRepeated && known.HasUrlOf(given)) || Secrets.IsSecret(key);
        }
    }

    /// <summary>Checks the caller's rights and the properties.</summary>
    public ConnectorConfig Resolve()
    {
        PipelineException.ThrowIf(connectors.Authorize(Properties));
        return connectors.Resolve(Properties).Config;
    }

    /// <summary>The same for a capture, as one of its readers sees it.</summary>
    public ConnectorConfig ResolveFor(string reader)
    {
        PipelineException.ThrowIf(connectors.Authorize(Properties));
        return connectors.Resolve(ReaderLists.PropertiesFor(Properties, reader)).Config;
    }
}
