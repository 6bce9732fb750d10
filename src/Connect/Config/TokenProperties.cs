using Millrace.Base.Config;
using Millrace.Credentials.Http;

namespace Millrace.Connect.Config;

/// <summary>The part of a connector's login that decides whether a token is safe with it.</summary>
/// <param name="Host">With commas if there are several.</param>
/// <param name="TlsMode">In any driver's spelling.</param>
internal sealed record TokenRecipient(string Host, string TlsMode, bool HasSecret)
{
    public bool IsVerified => TlsMode is "verify-full" or "verify_identity" or "VerifyFull";

    public bool IsEncrypted => TlsMode.StartsWith("verify", StringComparison.OrdinalIgnoreCase)
        || TlsMode.StartsWith("require", StringComparison.OrdinalIgnoreCase);
}

/// <summary>The properties of a token login, which the sources and the sink of PostgreSQL and MySQL share.</summary>
internal static class TokenProperties
{
    private static readonly ConfigRule Name = new("must have only letters, digits, dots and hyphens",
        text => text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-'));

    public static readonly SettingList All = new();

    private static readonly StringSetting Auth = new(All, "auth", "password",
        "Whose token replaces the password at each login. The password is then AWS's secret key, a Google service "
        + "account's JSON key or Entra's client secret; without one, the server's own credentials are used",
        ConfigRule.Among("password", "rds", "cloudsql", "entra"));
    private static readonly StringSetting Id = new(All, "auth.id", "",
        "AWS's access key, or Entra's client or managed identity", Name);
    private static readonly StringSetting Region = new(All, "auth.region", "",
        "AWS's region; by default the one in the host's name", Name);
    private static readonly StringSetting Tenant = new(All, "auth.tenant", "", "Entra's tenant", Name);
    private static readonly StringSetting Url = new(All, "auth.url", "",
        "Entra's token endpoint, in place of the tenant",
        new ConfigRule("must be an https URL", text => text.Length == 0 || TokenLogin.IsSafeEndpoint(text)));

    /// <summary>Returns null for a login with a password.</summary>
    /// <exception cref="ConfigException">A property is missing or idle, or the token would not be safe.</exception>
    public static TokenLogin? Of(ConnectorConfig config, TokenRecipient recipient)
    {
        TokenIssuer? named = Enum.TryParse<TokenIssuer>(config[Auth], ignoreCase: true, out var parsed) ? parsed : null;
        if (All.Except(UsedBy(named, recipient.HasSecret)).FirstOrDefault(it => config.TextOf(it) != "") is { } idle)
            throw new ConfigException(idle, null, $"has no effect with auth={config[Auth]}"
                + (recipient.HasSecret ? "" : " and no password") + "; remove it");
        if (named is not { } issuer)
            return null;
        if (WhyUnsafe(issuer, recipient) is { } reason)
            throw new ConfigException(Auth, config[Auth], reason);
        var login = new TokenLogin(issuer, config[Id], config.Context.Http)
        {
            UsesOwnCredentials = !recipient.HasSecret,
            Region = config[Region] is { Length: > 0 } region ? region : RegionOf(recipient.Host),
            Endpoint = config[Url] is { Length: > 0 } url ? url : TokenLogin.EndpointOfTenant(config[Tenant]),
        };
        var missing = login switch
        {
            { Issuer: not TokenIssuer.CloudSql, Id: "" } when recipient.HasSecret => Id,
            { Issuer: TokenIssuer.Rds, Region: "" } => Region,
            { Issuer: TokenIssuer.Entra } when recipient.HasSecret && config[Url] + config[Tenant] == "" => Tenant,
            _ => null,
        };
        return missing is null ? login : throw new ConfigException(missing, null,
            $"is needed for auth={config[Auth]}; a pipeline's URL names it {missing.Name.Replace('.', '_')}");
    }

    private static ConfigDefinition[] UsedBy(TokenIssuer? issuer, bool hasSecret) => issuer switch
    {
        TokenIssuer.Rds => hasSecret ? [Auth, Id, Region] : [Auth, Region],
        TokenIssuer.Entra => hasSecret ? [Auth, Id, Tenant, Url] : [Auth, Id],
        _ => [Auth],
    };

    /// <summary>The database gets the token as it is, so the server's own credentials go only to their cloud.</summary>
    private static string? WhyUnsafe(TokenIssuer issuer, TokenRecipient recipient)
    {
        string[] domains = issuer switch
        {
            TokenIssuer.Rds => [".rds.amazonaws.com"],
            TokenIssuer.CloudSql => [".sql.goog", ".sql-psa.goog", ".sql-psc.goog"],
            _ => [".postgres.database.azure.com", ".mysql.database.azure.com"],
        };
        if (Uri.CheckHostName(recipient.Host) == UriHostNameType.Unknown)
            return "needs one host of PostgreSQL or MySQL, and neither a list nor a socket";
        if (!recipient.IsEncrypted)
            return "needs an SSL mode that requires TLS, because the token is sent as it is";
        var isOfCloud = domains.Any(it => recipient.Host.TrimEnd('.').EndsWith(it, StringComparison.OrdinalIgnoreCase));
        return recipient.HasSecret || (isOfCloud && recipient.IsVerified) ? null
            : "needs the cloud's key or secret as the password: the server's own credentials go only to a host in "
                + $"{string.Join(" or ", domains)} whose certificate and name are verified";
    }

    private static string RegionOf(string host) =>
        host.ToLowerInvariant().Split('.') is [.., var region, "rds", "amazonaws", "com"] ? region : "";
}
