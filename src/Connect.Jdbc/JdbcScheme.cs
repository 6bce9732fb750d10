using Millrace.Connect.Addresses;
using Millrace.Connect.Config;
using Millrace.Connect.Jdbc.Config;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Targets;

namespace Millrace.Connect.Jdbc;

/// <summary>A relational database as a pipeline's target.</summary>
public sealed class JdbcScheme(string name) : TargetScheme(name == "postgres" ? Postgres : name)
{
    private const string Postgres = "postgresql", SqlServer = "sqlserver", Redshift = "redshift";

    internal override TargetLimits Limits => Name switch
    {
        Postgres => JdbcLimits.Postgres,
        SqlServer => JdbcLimits.SqlServer,
        Redshift => JdbcLimits.Redshift,
        _ => JdbcLimits.MySql,
    };

    internal override UrlForm Form => Name switch
    {
        Postgres => new(UrlForm.LoginToAny, 5432) { Files = TlsFiles.NamesWithKey },
        SqlServer => new(UrlForm.Login, 1433) { Tls = "verify-full" },
        Redshift => new(UrlForm.Login, 5439) { Tls = "verify-ca", Others = OtherParameters.OfSink },
        _ => new(UrlForm.LoginToAny, 3306) { Files = TlsFiles.StoreNames },
    };

    internal override bool IsRelational => true;

    internal override bool HasDefinitions => Name == Postgres || IsMySql;

    internal override bool KeepsSchemas => Name == Postgres;

    private bool IsMySql => Name is "mysql" or "mariadb";

    internal override Dictionary<string, string> LoginOf(DatabaseUrl url) => new(url.TokenLogin)
    {
        ["connection.url"] = Name switch
        {
            SqlServer => SqlServerUrl(url),
            Postgres or Redshift => PostgresUrl(url),
            _ => MySqlUrl(url),
        },
        ["connection.username"] = url.User,
        ["connection.password"] = url.Password,

        // Within the URL, the value of a reference would be decoded.
        ["connection.sslpassword"] = IsMySql ? "" : url.Files.Password,
        ["connection.trustStorePassword"] = IsMySql ? url.Files.AuthorityPassword : "",
        ["connection.keyStorePassword"] = IsMySql ? url.Files.CertificatePassword : "",
    };

    internal override Dictionary<string, string> PropertiesFor(SourceScheme source) => new()
    {
        ["insert.mode"] = "upsert",
        ["primary.key.mode"] = "record_key",
        ["delete.enabled"] = "true",
        ["truncate.enabled"] = "true",
        ["quote.identifiers"] = "true",
        ["schema.evolution"] = "basic",
    };

    internal override IEnumerable<Finding> CaveatsFor(SourceScheme source)
    {
        yield return new Finding("tables_from_records", "the target's tables get no defaults, indexes and foreign keys",
            "to choose those, create the empty tables first");
        if (source.HasDocuments && !HasDefinitions)
            yield return new Finding("documents_flattened", "in this target a removed field keeps its value, a value "
                + "is converted to its column's type, and the key replaces a field named id",
                "for whole documents, copy to PostgreSQL, MySQL, MariaDB or MongoDB");
    }

    internal override IEnumerable<Finding> CaveatsOf(ConnectorConfig sink)
    {
        // The host of a workgroup is NAME.ACCOUNT.REGION.redshift-serverless.amazonaws.com.
        var isServerless = sink.Given.GetValueOrDefault(JdbcProperties.ConnectionUrl.Name, "")
            .Contains(".redshift-serverless.", StringComparison.OrdinalIgnoreCase);
        return isServerless ? new PipelineSettings(sink.Given).KeepsAwake("Redshift Serverless") : [];
    }

    /// <summary>The URL up to its further parameters.</summary>
    private static string StartOf(DatabaseUrl url) => url.Socket is not { } socket ? $"jdbc:{url}?"
        : $"jdbc:{url.Scheme.Name}://localhost:{url.Server.Port}/{Uri.EscapeDataString(url.Database)}?"
            + $"{DriverSettings.SocketParameter}={Uri.EscapeDataString(socket)}&";

    /// <summary>PostgreSQL has no TLS on a socket, where libpq ignores sslmode too.</summary>
    private static string PostgresUrl(DatabaseUrl url) =>
        $"{StartOf(url)}sslmode={(url.Socket is null ? url.TlsMode : "disable")}"
        + Parameter("channelBinding", url[ParameterNames.ChannelBinding])
        + Parameter("requireAuth", url[ParameterNames.RequireAuth])
        + Parameter("options", url[ParameterNames.Options]) + Parameter(TlsFiles.AuthorityName, url.Files.Authority)
        + Parameter(TlsFiles.CertificateName, url.Files.Certificate)
        + Parameter(TlsFiles.KeyName, url.Files.Key);

    /// <summary>The source has applied its foreign keys, and the target gets their effects as rows.</summary>
    private static string MySqlUrl(DatabaseUrl url)
    {
        var mode = url.TlsMode switch
        {
            "disable" => "disabled",
            "prefer" => "preferred",
            "require" => "required",
            "verify-ca" => "verify_ca",
            _ => "verify_identity",
        };
        return $"{StartOf(url)}sslMode={mode}&allowPublicKeyRetrieval=true"
            + Parameter("serverSslCert", url.Files.Authority) + Parameter("keyStore", url.Files.Certificate)
            + "&sessionVariables=foreign_key_checks=0";
    }

    private static string SqlServerUrl(DatabaseUrl url)
    {
        var server = url[ParameterNames.Instance] is { Length: > 0 } instance
            ? $"{url.Server.Host};instanceName={Braced(instance)}" : $"{url.Server}";
        var trusted = Braced(url.Files.Authority);
        return $"jdbc:sqlserver://{server};databaseName={Braced(url.Database)}"
            + $";encrypt={(url.TlsMode == "disable" ? "false" : "true")}"
            + $";trustServerCertificate={(url.VerifiesServer ? "false" : "true")}"
            + (url.Files.Authority.Length == 0 ? "" : $";serverCertificate={trusted};trustStore={trusted}");

        static string Braced(string text) => "{" + text.Replace("}", "}}", StringComparison.Ordinal) + "}";
    }

    private static string Parameter(string name, string value) =>
        value.Length == 0 ? "" : $"&{name}={Uri.EscapeDataString(value)}";
}
