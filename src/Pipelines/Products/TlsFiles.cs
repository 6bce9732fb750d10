namespace Millrace.Pipelines.Products;

/// <summary>The certificates and keys that a URL names, as files on the server. An empty text is not given.</summary>
/// <param name="Authority">The certificates that verify the server; empty for the system's.</param>
/// <param name="Certificate">The client's certificate, which may be in a keystore together with its key.</param>
/// <param name="Key">The client's key.</param>
/// <param name="Password">Opens each of the files that has a password.</param>
public sealed record TlsFiles(string Authority, string Certificate = "", string Key = "", string Password = "")
{
    /// <summary>libpq's names of the parameters.</summary>
    internal const string AuthorityName = "sslrootcert", CertificateName = "sslcert", KeyName = "sslkey",
        PasswordName = "sslpassword";

    internal static string[] StoreNames => [AuthorityName, CertificateName, PasswordName];

    internal static string[] NamesWithKey => [.. StoreNames, KeyName];

    /// <summary>Some connectors have a password for each of the two stores.</summary>
    internal string AuthorityPassword => Authority.Length == 0 ? "" : Password;

    /// <inheritdoc cref="AuthorityPassword"/>
    internal string CertificatePassword => Certificate.Length == 0 ? "" : Password;

    /// <summary>A record would print the password.</summary>
    public override string ToString() => nameof(TlsFiles);
}
