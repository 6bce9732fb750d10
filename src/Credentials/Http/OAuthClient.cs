namespace Millrace.Credentials.Http;

/// <summary>Where a token request has the client's id and secret.</summary>
public enum ClientAuthentication
{
    /// <summary>In a Basic login, each URL-encoded (RFC 6749, section 2.3.1).</summary>
    Basic,

    /// <summary>In a Basic login as they are, for a provider that does not decode them.</summary>
    UnencodedBasic,

    /// <summary>In the fields client_id and client_secret.</summary>
    Form,
}

/// <summary>A client of an OAuth provider, and what it requests. An empty text is not sent.</summary>
public sealed record OAuthClient(string Id, string Secret)
{
    public ClientAuthentication Authentication { get; init; }

    public string Scope { get; init; } = "";

    /// <summary>If it is set, tokens come by the refresh token grant, and otherwise by client credentials.</summary>
    public string RefreshToken { get; init; } = "";

    /// <summary>Further fields of the request, such as audience.</summary>
    public IReadOnlyList<(string Name, string Value)> Fields { get; init; } = [];

    /// <summary>Omits the secrets.</summary>
    public override string ToString() => Id;
}
