using System.Data.Common;
using Microsoft.Data.SqlClient;
using Millrace.Connect.Config;
using Millrace.Connect.Jdbc;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Sinks.Tasks;
using MySqlConnector;
using Npgsql;

namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>The relational sink's properties, and what the real drivers read in their connection strings. Nothing here
/// opens a connection.</summary>
public sealed class ConfigurationTests
{
    private const string Postgres = "connection.url=jdbc:postgresql://db/shop";

    [Theory]
    [InlineData("postgresql://a,[::1]:5433/my%20db?ssl=true&password=p%3B%27w",
        "Host=a:5432,[::1]:5433|Database=my db|SSL Mode=VerifyFull|Password=p;'w|Username=u")]
    [InlineData("postgresql://a/b?sslmode=verify-ca&sslrootcert=/ca.pem&channelBinding=require&socketTimeout=9",
        "SSL Mode=VerifyCA|Channel Binding=Require|Command Timeout=9")]
    [InlineData("redshift://a/dev;UID=other", "Host=a:5439|SSL Mode=VerifyCA|Username=other")]
    [InlineData("mysql://a/b?sslMode=VERIFY_IDENTITY&connectTimeout=1500&allowPublicKeyRetrieval=true",
        "Server=a|Port=3306|SSL Mode=VerifyFull|Connection Timeout=2|Allow Public Key Retrieval=True")]
    [InlineData("mysql://a/b?useSSL=true&verifyServerCertificate=false&requireSSL=true", "SSL Mode=Required")]
    [InlineData("mariadb://a:1/b?serverSslCert=/ca.pem", "Port=1|SSL Mode=Required")]
    [InlineData("sqlserver://a:1500;databaseName=b;password={p;}}w};encrypt=strict;hostNameInCertificate=c;",
        "Data Source=tcp:a,1500|Initial Catalog=b|Password=p;}w|Encrypt=Strict|Host Name In Certificate=c")]
    [InlineData(@"sqlserver://a\inst;trustServerCertificate=true;multiSubnetFailover=false;serverCertificate=/c",
        @"Data Source=tcp:a\inst|Trust Server Certificate=True")]
    public void UrlsReachTheDrivers(string url, string expected)
    {
        var settings = new JdbcSettings(
            Validate(JdbcFlavor.Debezium, $"connection.url=jdbc:{url}", "connection.username=u"), JdbcFlavor.Debezium);
        DbConnectionStringBuilder driver = settings.Url.Product switch
        {
            Product.MySql => new MySqlConnectionStringBuilder(settings.Driver.ConnectionString),
            Product.SqlServer => new SqlConnectionStringBuilder(settings.Driver.ConnectionString),
            _ => new NpgsqlConnectionStringBuilder(settings.Driver.ConnectionString),
        };
        Assert.Equal(expected, string.Join('|', expected.Split('|').Select(pair => pair.Split('=')[0])
            .Select(keyword => $"{keyword}={driver[keyword]}")));
    }

    [Theory]
    [InlineData("connection.url=jdbc:oracle:thin:scott/hunter2@db", "must begin with")]
    [InlineData("connection.url=jdbc:postgresql://me:hunter2@db/shop", "host or host:port")]
    [InlineData("connection.url=jdbc:mysql://db?password=hunter2", "must name a database")]
    [InlineData("connection.url=jdbc:mysql://db/a?keyManagerFactoryProvider=hunter2", "not supported")]
    [InlineData("connection.url=jdbc:sqlserver://db;authentication=ActiveDirectoryMSI", "SqlPassword")]
    [InlineData("connection.url=jdbc:postgresql://db/a?sslmode=hunter2", "verify-full")]
    [InlineData("insert.mode=upsert", "primary.key.mode=record_key")]
    [InlineData("delete.enabled=true", "primary.key.mode=record_key")]
    [InlineData("collection.name.format=${tpoic}", "${topic}")]
    [InlineData("use.time.zone=Mars/Olympus", "time zone")]
    [InlineData("aws.redshift.iam.role=arn:x' CREDENTIALS 'y", "ARN")]
    [InlineData("schema.evolutoin=basic", "schema.evolution")]
    public void MistakesNameTheirPropertyAndNoSecret(string property, string remedy)
    {
        var error = Assert.ThrowsAny<ConfigException>(() => Validate(JdbcFlavor.Debezium, Postgres, property));
        Assert.Equal(property.Split('=')[0], error.Key);
        Assert.Contains(remedy, error.Remedy, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void PropertiesWithoutEffectAreReported()
    {
        var warning = Assert.Single(Validate(JdbcFlavor.Confluent, Postgres + "?reWriteBatchedInserts=true",
            "connection.prepareThreshold=0", "max.retries=3", "s3.bucket.name=b").Ignored);
        Assert.All((string[])["reWriteBatchedInserts", "prepareThreshold", "max.retries", "s3.bucket.name"],
            name => Assert.Contains(name, warning, StringComparison.Ordinal));
    }

    [Fact]
    public void TakesTheOriginalsOtherValues()
    {
        var settings = new JdbcSettings(Validate(JdbcFlavor.Debezium, "connection.url=jdbc:postgresql://db:5432/",
            "schema.evolution=validate-only", "use.time.zone=GMT+8", "batch.size=0"), JdbcFlavor.Debezium);

        Assert.False(settings.CreatesTables);
        Assert.Equal(TimeSpan.FromHours(8), settings.Zone.BaseUtcOffset);
        Assert.Null(new NpgsqlConnectionStringBuilder(settings.Driver.ConnectionString).Database);
    }

    [Fact]
    public void EachFlavorNamesTablesAsItsOriginal()
    {
        Assert.Equal(new TableName(null, "a_public_t"), NameOf(JdbcFlavor.Debezium, Postgres));
        Assert.Equal(new TableName("s", "x_a_public_t"),
            NameOf(JdbcFlavor.Debezium, Postgres, "table.name.format=s.x_${topic}"));
        Assert.Equal(new TableName("public", "t"), NameOf(JdbcFlavor.Confluent, Postgres));
        Assert.Equal(new TableName("public", "t"),
            NameOf(JdbcFlavor.Debezium, Postgres, $"collection.naming.strategy={JdbcProperties.Passthrough}"));

        static TableName NameOf(JdbcFlavor flavor, params string[] properties) =>
            new JdbcSettings(Validate(flavor, properties), flavor).Names.Table("a.public.t", null);
    }

    [Fact]
    public void RedshiftListsTheBucketAmongItsHosts()
    {
        var config = Validate(JdbcFlavor.ConfluentRedshift, "aws.redshift.domain=cluster.example",
            "aws.redshift.database=dev", "aws.redshift.user=u", "s3.bucket.name=b",
                "store.url=http://store.example:9000");
        Assert.Equal(["cluster.example", "store.example"], new JdbcSink(JdbcFlavor.ConfluentRedshift).Hosts(config));
    }

    private static ConnectorConfig Validate(JdbcFlavor flavor, params string[] more)
    {
        var properties = new Dictionary<string, string> { ["name"] = "n", ["connector.class"] = "c", ["topics"] = "t" };
        foreach (var pair in more.Select(property => property.Split('=', 2)))
            properties[pair[0]] = pair[1];
        return new SinkPlugin(new JdbcSink(flavor)).Validate(properties);
    }
}
