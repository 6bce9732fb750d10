using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;

namespace Millrace.Connect.Postgres.Sessions;

/// <summary>
/// The authentication methods that the server may use: database.requireAuth and database.channelBinding, with the same
/// meaning as in the JDBC driver and libpq.
/// </summary>
/// <param name="Methods">The allowed methods, of those that the connector supports.</param>
/// <param name="ChannelBinding">disable, prefer or require.</param>
internal sealed record AuthenticationPolicy(IReadOnlyList<string> Methods, string ChannelBinding)
{
    public const string Scram = "scram-sha-256";
    private static readonly string[] Supported = ["none", "password", "md5", Scram];
    private static readonly string[] Known = [.. Supported, "gss", "sspi", "oauth"];

    public static AuthenticationPolicy Any { get; } = new(Supported, "prefer");

    public bool RequiresBinding => ChannelBinding == "require";

    /// <summary>The methods as Npgsql names them.</summary>
    public string ForNpgsql => string.Join(',', Methods.Select(method => method switch
    {
        "none" => "None",
        "password" => "Password",
        "md5" => "MD5",
        _ => "ScramSHA256",
    }));

    /// <exception cref="ConfigException">The properties are malformed, or no login could satisfy them.</exception>
    public static AuthenticationPolicy Of(ConnectorConfig config)
    {
        var (listed, binding) = (config[PostgresProperties.RequireAuth], config[PostgresProperties.ChannelBinding]);
        var names = listed.Select(name => name.TrimStart('!').ToLowerInvariant()).ToList();
        var negated = listed.Count(name => name.StartsWith('!'));
        if (names.Except(Known).Any() || (negated > 0 && negated < names.Count))
            throw new ConfigException(PostgresProperties.RequireAuth, config.TextOf(PostgresProperties.RequireAuth),
                "must list either allowed methods "
                + $"({string.Join(", ", Supported)}) or refused ones, each after a '!'");
        var methods = (negated == names.Count ? Supported.Except(names) : Supported.Intersect(names))
            .Where(method => binding != "require" || method == Scram).ToList();
        if (methods.Count == 0)
            throw new ConfigException(PostgresProperties.RequireAuth, config.TextOf(PostgresProperties.RequireAuth),
                binding == "require"
                ? $"must allow {Scram}, which database.channelBinding=require needs"
                : $"allows none of the supported methods: {string.Join(", ", Supported)}");
        if (binding == "require" && config[PostgresProperties.SslMode] == "disable")
            throw new ConfigException(PostgresProperties.ChannelBinding, binding,
                "needs TLS, but database.sslmode is disable");
        return new AuthenticationPolicy(methods, binding);
    }
}
