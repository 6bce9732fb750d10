namespace Millrace.Credentials.Http;

/// <summary>Who issues the tokens that a managed database takes in place of a password.</summary>
public enum TokenIssuer
{
    Rds,
    CloudSql,
    Entra,
}

/// <summary>How a connector gets such a token. Without a secret it uses the server's own credentials.</summary>
/// <param name="Id">AWS's access key, or Entra's client.</param>
/// <param name="Http">Decides which token endpoints may be reached.</param>
public sealed record TokenLogin(TokenIssuer Issuer, string Id, HttpFactory Http)
{
    /// <summary>Decided when the host was checked, so that an emptied file of a secret cannot turn it on.</summary>
    public bool UsesOwnCredentials { get; init; }

    /// <summary>For RDS.</summary>
    public string Region { get; init; } = "";

    /// <summary>Entra's token endpoint.</summary>
    public string Endpoint { get; init; } = "";

    public static string EndpointOfTenant(string tenant) =>
        $"https://login.microsoftonline.com/{tenant}/oauth2/v2.0/token";

    /// <summary>Whether a secret may be sent there.</summary>
    public static bool IsSafeEndpoint(string text) => Uri.TryCreate(text, UriKind.Absolute, out var url)
        && url is { Scheme: "https" } or { Scheme: "http", IsLoopback: true };
}
