using System.Data;
using System.Data.Common;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.SqlServer.TransactSql.ScriptDom;
using Millrace.Connect.Cdc;
using Millrace.Connect.Config;
using Millrace.Connect.SqlServer.Catalog;
using Millrace.Connect.SqlServer.Config;
using Millrace.Connect.SqlServer.Driver;
using Millrace.Schemas.Json;
using Millrace.Shared;

namespace Millrace.Integration.Capture.SqlServer;

/// <summary>The way of a value from the driver into an event and back into a query, and the connection.</summary>
public sealed class SqlServerValueTests
{
    private const string Moment = "2018-06-20T15:13:16.9451047";

    [Theory]
    [InlineData("bit", 0, "1", "boolean", "true")]
    [InlineData("tinyint", 0, "255", "int16", "255")]
    [InlineData("real", 0, "2", "float", "2.0")]
    [InlineData("float", 0, "1E+300", "double", "1E+300")]
    [InlineData("money", 4, "-1.50", "Decimal", "\"xWg=\"")]
    [InlineData("decimal", 0, "99999999999999999999999999999999999999", "Decimal", "\"SztMqFqGxHoJiiI//////w==\"")]
    [InlineData("date", 0, "1969-12-31T00:00:00.0000000", "Date", "-1")]
    [InlineData("time", 3, "01:00:00.1230000", "Time", "3600123")]
    [InlineData("time", 7, "00:00:01", "NanoTime", "1000000000")]
    [InlineData("datetime", 3, "1969-12-31T23:59:59.9970000", "Timestamp", "-3")]
    [InlineData("datetime2", 6, Moment, "MicroTimestamp", "1529507596945104")]
    [InlineData("datetime2", 7, Moment, "NanoTimestamp", "1529507596945104700")]
    [InlineData("datetimeoffset", 7, Moment + "+02:00", "ZonedTimestamp", "\"2018-06-20T15:13:16.9451047+02:00\"")]
    [InlineData("datetimeoffset", 0, "2018-06-20T15:13:00.0000000+00:00", "ZonedTimestamp", "\"2018-06-20T15:13:00Z\"")]
    [InlineData("varbinary", 0, "00ff", "bytes", "\"AP8=\"")]
    [InlineData("hierarchyid", 0, "58", "bytes", "\"WA==\"")]
    [InlineData("xml", 0, "<a b=\"é\"/>", "string", "\"<a b=\\\"é\\\"/>\"")]
    [InlineData("sql_variant", 0, "1.2345678901234567e+000", "string", "\"1.2345678901234567e+000\"")]
    [InlineData("varchar", 0, "it's", "string", "\"it's\"")]
    [InlineData("uniqueidentifier", 0, "0E984725-C51C-4BF4-9960-E1C80E27ABA0", "string",
        "\"0E984725-C51C-4BF4-9960-E1C80E27ABA0\"")]
    public void ValuesHaveDebeziumsForm(string type, int scale, string text, string schema, string json)
    {
        var column =
            new CapturedColumn("c", type, 1) { Scale = scale, Precision = 38, Collation = "Latin1_General_CI_AS" };
        Assert.Equal((schema, json), Written(new ValueModes(), column, text));
        Assert.NotEmpty(FakeSqlServer.Parse($"SELECT {column.Selected("c")} FROM t WHERE c > {column.Literal(text)}"));
    }

    [Fact]
    public void ModesChangeTheForm()
    {
        var stamp = new CapturedColumn("c", "datetime2", 1) { Scale = 7 };
        const string Last = "9999-12-31T23:59:59.9999999";
        Assert.Throws<OverflowException>(() => Written(new ValueModes(), stamp, Last));
        Assert.Equal(("IsoTimestamp", $"\"{Last}Z\""), Written(new() { Time = TimeMode.IsoString }, stamp, Last));
        Assert.Equal(("Timestamp", "1529507596945"), Written(new() { Time = TimeMode.Connect }, stamp, Moment));
        Assert.Equal(("string", "\"1.5000\""),
            Written(new() { Decimal = DecimalMode.String }, new("c", "money", 1) { Scale = 4 }, "1.50"));
        Assert.Equal(("string", "\"-_8=\""),
            Written(new() { Binary = BinaryMode.Base64UrlSafe }, new("c", "image", 1), "fbff"));
    }

    [Theory]
    [InlineData("int", "((-5))", "-5")]
    [InlineData("bit", "((1))", "true")]
    [InlineData("nvarchar", "(N'it''s')", "\"it's\"")]
    [InlineData("nvarchar", "('a'+'b')", null)]
    [InlineData("int", "((1)+(2))", null)]
    [InlineData("datetime", "(getdate())", null)]
    public void OnlyConstantDefaultsAreInTheSchema(string type, string definition, string? json) => Assert.Equal(json,
        new ColumnTypes(new ValueModes()).Of(new CapturedColumn("c", type, 1) { Default = definition }).Default
            is { } bytes ? Encoding.UTF8.GetString(bytes) : null);

    [Fact]
    public void DriversValuesBecomeTextInBoundedPages()
    {
        var moment = DateTime.Parse(Moment, CultureInfo.InvariantCulture);
        object[] values =
        [
            true, new byte[] { 0, 255 }, moment, new DateTimeOffset(moment, TimeSpan.FromHours(-2)), moment.TimeOfDay,
            0.1f, 1.50m, new string('x', 1_500_000),
        ];
        using var table = new DataTable();
        Array.ForEach(values, value => table.Columns.Add(null, value.GetType()));
        for (var i = 0; i < 3; i++)
            table.Rows.Add(values);
        using var reader = table.CreateDataReader();

        var (first, second) = (ResultText.Page(reader), ResultText.Page(reader));
        Assert.Equal((2, true, 1, false), (first.Rows!.Count, first.HasMore, second.Rows!.Count, second.HasMore));
        Assert.Equal<string?>(
            ["1", "00ff", Moment, Moment + "-02:00", "15:13:16.9451047", "0.1", "1.50"], first.Rows[0][..^1]);
    }

    [Fact]
    public void PropertiesStayValuesInTheConnectionString()
    {
        var properties = new Dictionary<string, string>
        {
            ["topic.prefix"] = "p",
            ["database.hostname"] = "db",
            ["database.instance"] = "sales",
            ["database.user"] = "u",
            ["database.password"] = "a;Encrypt=false'\"",
            ["database.dbname"] = "shop",
            ["driver.trustServerCertificate"] = "true",
        };
        var settings = new DbConnectionStringBuilder
        {
            ConnectionString = SqlServerProperties.ConnectionString(SqlServerProperties.All.Validate(properties)),
        };
        Assert.Equal([@"tcp:db\sales", properties["database.password"], "true", "true", "shop"],
            new[] { "Data Source", "Password", "Encrypt", "Trust Server Certificate", "Initial Catalog" }
                .Select(keyword => settings[keyword]));
        (properties["database.port"], properties["snapshot.isolation.mode"]) = ("1433", "exclusive");
        var warning = Assert.Single(SqlServerProperties.All.Validate(properties).Ignored);
        Assert.Contains("database.instance (", warning);
        Assert.Contains("snapshot.isolation.mode (", warning);
        properties["driver.trustStore"] = "store.jks";
        Assert.Contains("database.trustServerCertificate or",
            Assert.Single(SqlServerProperties.All.Validate(properties).Ignored));
        properties["driver.integratedSecurity"] = "true";
        Assert.Equal("driver.integratedSecurity",
            Assert.Throws<ConfigException>(() => SqlServerProperties.All.Validate(properties)).Key);
    }

    [Fact]
    public void SetupInTheDocsParses() => Assert.Collection(
        Docs.Page.Read("cdc/sqlserver").Where(block => block.Language == "tsql"),
        own => Assert.NotEmpty(FakeSqlServer.Parse(own.Text)),
        azure => Assert.Empty(FakeSqlServer.Parse(azure.Text).OfType<CreateLoginStatement>()));

    /// <summary>The real driver accepts the connection string, and starts TDS.</summary>
    [Fact]
    public async Task CommandReachesTheServerThroughTheDriversProcess()
    {
        var cancellation = TestContext.Current.CancellationToken;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await using var command = MillraceServer.Run("cdc", "preflight", "--connector.class", "SqlServerConnector",
            "--topic.prefix", "p", "--database.hostname", "127.0.0.1", "--database.user", "u", "--database.names", "d",
            "--database.port", $"{((IPEndPoint)listener.LocalEndpoint).Port}",
            "--database.applicationIntent", "ReadOnly");
        var output = command.Output.ReadToEndAsync(cancellation);
        var accepting = listener.AcceptTcpClientAsync(cancellation).AsTask();
        Assert.True(await Task.WhenAny(output, accepting) == accepting, command.Errors);
        using (var client = await accepting)
        {
            const int PreLogin = 0x12;
            Assert.Equal(PreLogin, client.GetStream().ReadByte());
            listener.Stop();
        }

        Assert.Contains("cannot reach SQL Server", await output, StringComparison.Ordinal);
        Assert.Equal(1, await command.Exit(cancellation));
    }

    private static (string Schema, string Json) Written(ValueModes modes, CapturedColumn column, string text)
    {
        var (type, output) = (new ColumnTypes(modes).Of(column).Type, new JsonOutput());
        type.Write(Encoding.UTF8.GetBytes(text), output);
        return (type.Schema.Name?.Split('.')[^1] ?? type.Schema.Type, Encoding.UTF8.GetString(output.Written));
    }
}
