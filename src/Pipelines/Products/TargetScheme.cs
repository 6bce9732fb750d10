using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Products;

/// <summary>What a pipeline needs to know about a product as its target.</summary>
public abstract class TargetScheme(string name) : UrlScheme(name)
{
    internal override IReadOnlyList<string> PasswordProperties => ["connection.password"];

    /// <summary>Whether it has tables that follow migrations.</summary>
    internal virtual bool IsRelational => false;

    internal abstract TargetLimits Limits { get; }

    /// <summary>Whether a target is a stream or a webhook, whose readers expect an event for each change.</summary>
    /// <param name="address">Its URL, or the name of its scheme.</param>
    internal static bool DeliversEvents(string address) =>
        address.Split(':')[0] is StreamScheme.Address or "http" or "https";

    /// <summary>The properties of a new sink that do not depend on its URL.</summary>
    internal virtual Dictionary<string, string> PropertiesFor(SourceScheme source) => [];

    /// <summary>What precedes each table's name.</summary>
    internal virtual string PrefixOf(DatabaseUrl url) => "";

    /// <summary>What a user should know of a copy whose tables get the types of their events.</summary>
    internal virtual IEnumerable<Finding> CaveatsFor(SourceScheme source) => [];

    /// <summary>What a user should know of a sink with these properties.</summary>
    internal virtual IEnumerable<Finding> CaveatsOf(ConnectorConfig sink) => [];

    /// <summary>What a user should know of the rows that a pipeline makes of documents.</summary>
    internal virtual IEnumerable<Finding> CaveatsOfDocuments(ConnectorConfig sink) => [];

    /// <summary>What a user should know of a new column. The checks add the names of all columns with the same finding.
    /// </summary>
    /// <param name="field">The column as the sink gets it, after masks and casts.</param>
    internal virtual IEnumerable<Finding> CaveatsOf(ConnectorConfig sink, Field field) => [];

    /// <summary>HTTPS always verifies its server.</summary>
    private protected string HttpUrlOf(DatabaseUrl url, bool takesAuthority) =>
        url.TlsMode is not ("disable" or "verify-full") || (!takesAuthority && url.Files.Authority.Length > 0)
            ? throw new ConnectorException($"{Name}:// does not support the TLS parameters of the target's URL",
                "give sslmode=disable for HTTP, and none for HTTPS")
            : $"{(url.TlsMode == "disable" ? "http" : "https")}://{url.Server}";
}
