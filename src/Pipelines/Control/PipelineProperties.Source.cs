using System.Text.RegularExpressions;
using Millrace.Connect;
using Millrace.Connect.Config;

namespace Millrace.Pipelines.Control;

/// <summary>The properties of the source connector.</summary>
internal static partial class PipelineProperties
{
    private const string ConnectionString = "mongodb.connection.string";

    private static readonly Dictionary<string, string> Classes = new()
    {
        ["postgresql"] = "io.debezium.connector.postgresql.PostgresConnector",
        ["mysql"] = "io.debezium.connector.mysql.MySqlConnector",
        ["mariadb"] = "io.debezium.connector.mariadb.MariaDbConnector",
        ["sqlserver"] = "io.debezium.connector.sqlserver.SqlServerConnector",
        ["mongodb"] = "io.debezium.connector.mongodb.MongoDbConnector",
    };

    /// <summary>The properties that get the password of <see cref="TlsFiles"/>.</summary>
    public static IReadOnlyList<string> StorePasswords { get; } =
        ["database.sslpassword", "database.ssl.truststore.password", "database.ssl.keystore.password"];

    public static Dictionary<string, string> OfSource(string prefix, DatabaseUrl url, PipelineRequest request)
    {
        if (url.IsMongo && request.Mask.Count > 0)
            throw new ConnectorException("the fields of MongoDB's documents cannot be masked",
                "leave the collection out with --exclude, or create a source with field.exclude.list");
        var properties = new Dictionary<string, string>
        {
            [CaptureProperties.Name] = CaptureName(prefix),
            [CaptureProperties.ConnectorClass] = Classes[url.IsMongo ? "mongodb" : url.Scheme],
            [CaptureProperties.TopicPrefix] = prefix,
            ["event.profile"] = "exact",
            [CaptureProperties.ErrorsRetryDelayMaxMs.Name] = MaxRetryDelayMs,
            [KafkaProperties.DefaultPartitions] = "1", // A truncate is ordered only within its partition.
            [KafkaProperties.CompressionType.Name] = "lz4", // Each event repeats its schema.
            [CaptureProperties.MaxQueueSizeInBytes] = $"{8 << 20}", // The sink, not this queue, limits the rate.
            [url.IsMongo ? TableSelection.CollectionsProperty : TableSelection.TablesProperty] =
                TableSelection.TablesOf(request),
            [TableSelection.MaskProperty] = TableSelection.MasksOf(request),
        };
        var own = url.IsMongo ? OfMongoSource(url) : OfRelationalSource(prefix, url);
        return properties.Concat(own).Where(property => property.Value.Length > 0).ToDictionary();
    }

    /// <summary>The source connector's property that has its password.</summary>
    public static string SourcePasswordOf(DatabaseUrl url) => url.IsMongo ? "mongodb.password" : "database.password";

    /// <summary>The scheme of the URL that <see cref="OfSource"/> has made a connector from.</summary>
    public static string SchemeOf(IReadOnlyDictionary<string, string> source)
    {
        var given = source.GetValueOrDefault(CaptureProperties.ConnectorClass);
        return Classes.FirstOrDefault(known => known.Value == given).Key ?? "postgresql";
    }

    /// <summary>Reads back what <see cref="OfSource"/> has written. MongoDB's URL is a secret, and must not be masked.
    /// </summary>
    public static DatabaseUrl SourceUrl(IReadOnlyDictionary<string, string> source)
    {
        var scheme = SchemeOf(source);
        if (scheme == "mongodb")
        {
            var login = Given("mongodb.user") is { Length: > 0 } user ? $"{Uri.EscapeDataString(user)}@" : "";
            var parts = Given(ConnectionString).Split("://", 2);
            return DatabaseUrl.Parse("source", $"{parts[0]}://{login}{parts[^1]}", Given("mongodb.password"));
        }
        var (port, database, tls) = scheme switch
        {
            "postgresql" => (5432, Given("database.dbname"), Given("database.sslmode")),
            "sqlserver" => (1433, Given("database.names"), Given("database.encrypt") == "false" ? "disable"
                : Given("database.trustServerCertificate") == "true" ? "require" : "verify-full"),
            _ => (3306, Regex.Unescape(Given("database.include.list")),
                MySqlTlsModes.FirstOrDefault(mode => mode.Value == Given("database.ssl.mode")).Key),
        };
        var files = scheme switch
        {
            "postgresql" => new TlsFiles(Given("database.sslrootcert"), Given("database.sslcert"),
                Given("database.sslkey"), Given("database.sslpassword")),
            "sqlserver" => new TlsFiles(Given("database.serverCertificate")),
            _ => new TlsFiles(Given("database.ssl.truststore"), Given("database.ssl.keystore"))
            {
                AuthorityPassword = Given("database.ssl.truststore.password"),
                CertificatePassword = Given("database.ssl.keystore.password"),
            },
        };
        return new DatabaseUrl
        {
            Scheme = scheme,
            Server = new(Given("database.hostname"), int.TryParse(Given("database.port"), out var n) ? n : port),
            Database = database,
            User = Given("database.user"),
            Password = Given("database.password"),
            TlsMode = string.IsNullOrEmpty(tls) ? "prefer" : tls,
            Files = files,
        };

        string Given(string name) => source.GetValueOrDefault(name, "");
    }

    private static Dictionary<string, string> OfRelationalSource(string prefix, DatabaseUrl url)
    {
        var properties = new Dictionary<string, string>
        {
            ["database.hostname"] = url.Server.Host,
            ["database.port"] = $"{url.Server.Port}",
            ["database.user"] = url.User,
            ["database.password"] = url.Password,
        };
        if (url.IsPostgres)
        {
            properties["database.dbname"] = url.Database;
            properties["database.sslmode"] = url.TlsMode;
            properties["database.sslrootcert"] = url.Files.Authority;
            properties["database.sslcert"] = url.Files.Certificate;
            properties["database.sslkey"] = url.Files.Key;
            properties["database.sslpassword"] = url.Files.Password;
            properties["slot.name"] = properties["publication.name"] = $"millrace_{prefix.Replace('-', '_')}";
            properties["publish.via.partition.root"] = "true";
        }
        else if (url.Scheme == "sqlserver")
        {
            properties["database.names"] = url.Database;
            properties["database.encrypt"] = url.TlsMode == "disable" ? "false" : "true";
            properties["database.trustServerCertificate"] = Verifies(url) ? "false" : "true";
            properties["database.serverCertificate"] = url.Files.Authority;
        }
        else
        {
            properties["database.include.list"] = OnlyDatabase(url);
            properties["database.ssl.mode"] = MySqlTlsModes[url.TlsMode];
            properties["database.ssl.truststore"] = url.Files.Authority;
            properties["database.ssl.truststore.password"] = url.Files.AuthorityPassword;
            properties["database.ssl.keystore"] = url.Files.Certificate;
            properties["database.ssl.keystore.password"] = url.Files.CertificatePassword;
            properties["include.schema.changes"] = "false";
        }
        return properties;
    }

    /// <summary>As for MongoDB's drivers, a user belongs to the URL's database unless authSource names another.
    /// </summary>
    private static Dictionary<string, string> OfMongoSource(DatabaseUrl url) => new()
    {
        [ConnectionString] = MongoUrl(url, login: ""),
        ["mongodb.user"] = url.User,
        ["mongodb.password"] = url.User.Length == 0 ? "" : url.Password,
        ["mongodb.authsource"] = url.User.Length == 0 ? "" : url.Parameters.LastOrDefault(
            option => option.Key.Equals("authSource", StringComparison.OrdinalIgnoreCase)).Value
            ?? (url.Scheme == "mongodb" ? url.Database : "admin"),
        ["capture.scope"] = "database",
        ["capture.target"] = url.Database,
        ["database.include.list"] = OnlyDatabase(url),
    };

    private static string MongoUrl(DatabaseUrl url, string login) =>
        $"{url.Scheme}://{login}{url.Servers}/{Uri.EscapeDataString(url.Database)}" + string.Concat(
            url.Parameters.Select((it, i) => $"{(i == 0 ? '?' : '&')}{it.Key}={Uri.EscapeDataString(it.Value)}"));

    private static string OnlyDatabase(DatabaseUrl url) =>
        ConnectorConfig.Join("database.include.list", [Regex.Escape(url.Database)]);

    private static bool Verifies(DatabaseUrl url) => url.TlsMode is "verify-ca" or "verify-full";
}
