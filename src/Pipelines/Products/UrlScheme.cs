using Millrace.Connect;
using Millrace.Connect.Runtime;

namespace Millrace.Pipelines.Products;

/// <summary>One kind of URL, which its plugin translates into a connector's properties. Stateless.</summary>
public abstract class UrlScheme(string name) : IUrlScheme
{
    public string Name => name;

    internal abstract UrlForm Form { get; }

    /// <summary>The properties that depend on the password. The first one has it.</summary>
    internal abstract IReadOnlyList<string> PasswordProperties { get; }

    /// <summary>Whether a source gives its tables' definitions and migrations, or a target takes definitions.</summary>
    internal virtual bool HasDefinitions => false;

    /// <summary>Whether a database has schemas, and a copy keeps them.</summary>
    internal virtual bool KeepsSchemas => false;

    public virtual bool HasDocuments => false;

    /// <summary>The properties that a URL sets. Those that it leaves out are empty.</summary>
    /// <exception cref="ConnectorException">The connector cannot do what the URL says.</exception>
    internal abstract Dictionary<string, string> LoginOf(DatabaseUrl url);
}

/// <summary>What the URLs of a scheme may have.</summary>
/// <param name="Text">What follows the scheme, for messages.</param>
/// <param name="Port">The default port; 0 if the URL takes none.</param>
internal sealed record UrlForm(string Text, int Port)
{
    public const string Login = "USER[:PASSWORD]@HOST[:PORT]/DATABASE";
    public const string LoginToAny = "USER[:PASSWORD]@HOST[:PORT][,...]/DATABASE";
    public const string OneName = "[^/]+";

    /// <summary>An expression for the path without its first slash.</summary>
    public string Path { get; init; } = OneName;

    /// <summary>The default of sslmode; null if the scheme does not take it.</summary>
    public string? Tls { get; init; } = "prefer";

    /// <summary>The parameters of <see cref="TlsFiles"/> that the scheme takes together with sslmode.</summary>
    public string[] Files { get; init; } = [TlsFiles.AuthorityName];

    public OtherParameters Others { get; init; }

    public bool NeedsUser => Text.StartsWith("USER", StringComparison.Ordinal);

    public bool TakesHostList => Text.Contains("[,...]", StringComparison.Ordinal);
}

/// <summary>What a URL's parameters mean, apart from those about TLS.</summary>
internal enum OtherParameters
{
    /// <summary>The reader of connection strings has checked them, and has given them its own names.</summary>
    Translated,
    OfDriver,
    OfSink,
}
