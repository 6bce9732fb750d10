using System.Text.RegularExpressions;
using static Millrace.Connect.Addresses.ConnectionSyntax;

namespace Millrace.Connect.Addresses;

/// <summary>The parameters that a pipeline honours, by libpq's names, and what other clients call them.</summary>
internal static partial class ParameterNames
{
    public const string Host = "host", Port = "port", User = "user", Password = "password", Database = "dbname";
    public const string Socket = "socket", Address = "hostaddr", Instance = "instance";
    public const string Service = "service", PasswordFile = "passfile", Options = "options";
    public const string TlsMode = "sslmode", Authority = "sslrootcert", Certificate = "sslcert", Key = "sslkey";
    public const string KeyPassword = "sslpassword", ChannelBinding = "channel_binding", RequireAuth = "require_auth";

    /// <summary>Those of a token login begin with this, and the connectors' properties have dots in their names.
    /// </summary>
    public const string Auth = "auth";

    /// <summary>Returns null for a parameter that is not passed on.</summary>
    /// <param name="key">See <see cref="ConnectionParameter.Key"/>.</param>
    public static string? Of(string key, string scheme) => (key, scheme) switch
    {
        ("host" or "server" or "servername" or "datasource" or "address" or "addr", _) => Host,
        ("port" or "portnumber", _) => Port,
        ("user" or "username" or "userid" or "uid", _) => User,
        ("password" or "pwd" or "passwd" or "psw", _) => Password,
        ("dbname" or "database" or "databasename" or "db" or "initialcatalog", _) => Database,
        ("sslmode", _) => TlsMode,
        ("sslrootcert" or "rootcertificate" or "sslca" or "serversslcert" or "servercertificate", _) => Authority,
        ("instance" or "instancename", SqlServer) => Instance,
        (_, SqlServer) => null,
        ("cacertificatefile" or "trustcertificatekeystoreurl" or "truststore", _) => Authority,
        ("sslcert" or "sslcertificate" or "sslidentity" or "certificatefile" or "clientcertificatekeystoreurl"
            or "keystore", _) => Certificate,
        ("sslkey", _) => Key,
        ("sslpassword" or "certificatepassword" or "trustcertificatekeystorepassword" or "truststorepassword"
            or "clientcertificatekeystorepassword" or "keystorepassword", _) => KeyPassword,
        (Auth, _) => Auth,
        ("authid" or "authregion" or "authtenant" or "authurl", _) => key.Insert(Auth.Length, "_"),
        (Address or Service or PasswordFile or Options, Postgres) => key,
        ("channelbinding", Postgres) => ChannelBinding,
        ("requireauth", Postgres) => RequireAuth,
        ("socket" or "unixsocket" or "localsocket" or "socketpath", not Postgres) => Socket,
        _ => null,
    };

    /// <summary>Whether a parameter asks for what a pipeline does anyway.</summary>
    public static bool IsMet(ConnectionParameter given) => (given.Key, ConnectionParameter.Plain(given.Value))
        is ("targetsessionattrs" or "targetsessionattributes" or "targetservertype",
            "any" or "primary" or "readwrite" or "master" or "preferprimary")
        or ("gssencmode" or "gssencryptionmode", "disable" or "prefer")
        or ("sslcompression" or "gssdelegation" or "integratedsecurity" or "trustedconnection"
            or "checkcertificaterevocation" or "pgbouncer", "0" or "false" or "no")
        or ("sslsni", "1") or ("sslnegotiation", "postgres") or ("sslcertmode", "allow")
        or ("sslfactory", "orgpostgresqlssllibpqfactory" or "orgpostgresqlssldefaultjavasslfactory")
        or ("allowpublickeyretrieval" or "allowcleartextpasswords" or "allownativepasswords", "true" or "1")
        or ("authentication", "sqlpassword")
        or ("persistsecurityinfo" or "truststoretype" or "keystoretype" or "trustcertificatekeystoretype"
            or "clientcertificatekeystoretype", _);

    /// <summary>Matches the keys that may decide which server is reached, how safely, or with whose rights.</summary>
    [GeneratedRegex("ssl|tls|trust|auth|cert|crypt|secur|keystore|publickey|factory|gss|krb|kerberos|token|iam|plugin"
        + "|scram|passw|secret|credential|peer|binding|proxy|pipe|cloudsql|role|^target|unixsock|defaultfile|odbc|dsn")]
    public static partial Regex IsCritical();

    /// <summary>Matches the settings in "options" that choose a session's rights.</summary>
    [GeneratedRegex(@"(-c\s*|--)(role|session[_-]authorization)=", RegexOptions.IgnoreCase)]
    public static partial Regex SetsRole();
}
