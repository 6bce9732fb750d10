using System.Text;
using Millrace.Configuration;
using Millrace.Connect.Config;

namespace Millrace.Unit.Configuration;

/// <summary>Files as people save them give the intended values, or a message with the line and the cause.</summary>
public sealed class SettingsFileTests : IDisposable
{
    private const string Connector = SettingsFolder.Connector;
    private const string Flat = """
        "topic.prefix": "shop", "database.hostname": "db", "database.user": "cdc", "database.dbname": "shop"
        """;

    private readonly SettingsFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("iso-8859-1")]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32")]
    public void EveryEncodingGivesTheSameValue(string encoding) => Assert.Equal(
        "public.people.prénom",
        _folder.WithConnector(
                Connector + "column.exclude.list=public.people.prénom\n", encoding: Encoding.GetEncoding(encoding))
            .Connectors.Single().Given["column.exclude.list"]);

    [Fact]
    public void ACarriageReturnEndsALine() => Assert.Equal(
        "1680", _folder.Server("# one\rlog.dirs=data\rlog.retention.hours=1680\r").Broker.Text("log.retention.hours"));

    [Fact]
    public void ValuesAreTrimmed()
    {
        var broker = _folder.Server("log.dirs=data \ncompression.type=zstd\t\n").Broker;
        var connector = _folder.WithConnector(Connector + "database.password=hush \n");

        Assert.Equal(("data", "zstd"), (broker.Text("log.dirs"), broker.Text("compression.type")));
        Assert.Equal("hush", connector.Connectors.Single().Given["database.password"]);
        Assert.Contains("shop.properties:6: database.password: the white space", _folder.Notices(connector));
    }

    [Theory]
    [InlineData("shop.json", "{\"name\": \"shop\", \"config\": {" + Flat + "}}")]
    [InlineData("SHOP.JSON", "{\"name\": \"shop\", " + Flat + "}")]
    [InlineData("shop.txt", "\n {\"name\": \"shop\", \"config\": {" + Flat + "}, \"tasks\": []}")]
    [InlineData("shop.properties", "{\"name\": \"shop\", " + Flat + "}")]
    [InlineData("shop.Yml", "name: shop\nconfig: {" + Flat + "}")]
    [InlineData("shop.json", Connector)]
    [InlineData("shop", Connector)]
    public void AConnectorsFormatIsFoundByContent(string name, string text)
    {
        var settings = _folder.WithConnector(text, name);

        Assert.Equal("shop", settings.Connectors.Single().Name);
        Assert.Equal("cdc", settings.Connectors.Single().Given["database.user"]);
        Assert.Empty(settings.Notices);
    }

    [Theory]
    [InlineData("SERVER.YAML", "log: {dirs: data}")]
    [InlineData("server.yaml.txt", "log:\n  dirs: data")]
    [InlineData("server.conf", "log.dirs: \"data\" # here")]
    [InlineData("server.conf", "log.dirs: data")]
    [InlineData("server.yaml", "log.dirs=data")]
    [InlineData("server.json", "{\n\t\"log.dirs\": \"data\"\n}")]
    public void AServersFormatIsFoundByContent(string name, string text) =>
        Assert.Equal("data", _folder.Server(text, name).Broker.Text("log.dirs"));

    [Fact]
    public void AFileForTheOtherOptionIsNamedSo()
    {
        Assert.Contains("give it with --connector", _folder.Refusal(() => _folder.Server(Connector)));
        Assert.Contains("is a server's file", _folder.Refusal(() => _folder.WithConnector("log: {dirs: a}", "a.yaml")));
    }

    [Theory]
    [InlineData("slot.name=a\nslot.name=b", "shop.properties:7: slot.name: is given twice, also in line 6")]
    [InlineData(@"table.include.list=public.t_\d+", "shop.properties:6: table.include.list: a single backslash")]
    [InlineData("column.exclude.list=a.b.c # private", "shop.properties:6: column.exclude.list: # and the text")]
    [InlineData("table.include.list=\"a.b\"", "shop.properties:6: table.include.list: the quotation marks")]
    public void ADoubtfulLineIsReported(string lines, string warning) =>
        Assert.StartsWith(warning, _folder.Notices(_folder.WithConnector(Connector + lines)));

    [Theory]
    [InlineData(@"database.password=hush\used", @"6: database.password: \u must be followed by four hexadecimal "
        + @"digits; write \\ for a backslash")]
    [InlineData("table.include.list=a.b,\\ \n    a.c", "6: table.include.list: line 6 has white space after its "
        + "backslash, so the next line does not continue it; remove the white space")]
    [InlineData("database.password=\nhush", "7: the line has no '='; if it is a part of database.password, join the "
        + "two lines")]
    [InlineData("database.password=hush${env:MILLRACE_NOBODY_SETS_THIS}", "6: database.password: ")]
    [InlineData("database.pasword=hush", "6: database.pasword: ")]
    public void AWrongLineIsNamedWithoutItsValue(string lines, string problem)
    {
        var message = _folder.Refusal(() => _folder.WithConnector(Connector + lines));

        Assert.StartsWith($"shop.properties:{problem}", message);
        Assert.DoesNotContain("hush", message);
        Assert.DoesNotContain('\n', message);
    }

    [Fact]
    public void EveryProblemOfAConnectorIsReportedAtOnce()
    {
        var message = _folder.Refusal(() => _folder.WithConnector(
            "name=shop\ntopic.prefix=a b\ndatabase.port=x\nslot.nme=a\ndatabase.user=u\ndatabase.dbname=d"));

        Assert.Equal(4, message.Split('\n').Length);
        Assert.Contains("shop.properties:2: topic.prefix = 'a b': ", message);
        Assert.Contains("shop.properties:3: database.port = 'x': ", message);
        Assert.Contains("shop.properties:4: slot.nme: ", message);
        Assert.Contains("shop.properties: database.hostname: is required", message);
    }

    [Fact]
    public void QuotedValuesOfAServerAreRefusedEach()
    {
        const string Cause = "the quotation marks would be part of the value; remove them";

        Assert.Equal(
            $"server.properties:1: listeners=\"PLAINTEXT://127.0.0.1:9092\": {Cause}\n"
            + $"server.properties:2: log.dirs='data': {Cause}",
            _folder.Refusal(() => _folder.Server("listeners=\"PLAINTEXT://127.0.0.1:9092\"\nlog.dirs='data'")));
    }

    [Fact]
    public void AMisspeltKeyOfAServerDoesNotShowItsValue() =>
        Assert.DoesNotContain("hush", _folder.Refusal(() => _folder.Server("sl.key.pw=hush")));

    [Fact]
    public void AFileOfSecretsHasTheSameRules()
    {
        var secrets = _folder.Write("secrets", "db=old\rdb=süß \r", Encoding.Latin1);
        var settings = _folder.WithConnector(Connector + $"database.password=${{file:{secrets}:db}}");

        Assert.Equal("süß", settings.Connectors.Single().Given["database.password"]);
        Assert.StartsWith("secrets:2: db: is given twice", _folder.Notices(settings));
    }

    [Fact]
    public void AClientsProblemsHaveTheirLines()
    {
        var file = _folder.Write("client.properties", "client.id=a\nsecurity.protocol=TLS\n");

        Assert.StartsWith("client.properties:2: security.protocol = 'TLS': ", _folder.Refusal(
            () => new GivenProperties().WithClientFile(file).Check(ConnectorConfig.OfClient)));
    }

    [Fact]
    public void ConnectorsMayShareAnAnchorAndHaveDotsInTheirNames()
    {
        var connectors = _folder.Server("""
            connectors:
              shop: &shop
                topic.prefix: shop
                database: {hostname: db, user: cdc, dbname: shop}
              shop.v2:
                <<: *shop
                topic.prefix: second
                database.dbname: other
                slot.name: second
            """, "server.yaml").Connectors;

        Assert.Equal(
            ["shop shop db shop", "shop.v2 second db other"],
            connectors.Select(each => string.Join(
                ' ', each.Name, each.Given["topic.prefix"], each.Given["database.hostname"],
                each.Given["database.dbname"])));
    }

    [Fact]
    public void TheSizeOfAFileIsLimited() => Assert.Contains(
        "exceeds 4 MiB", _folder.Refusal(() => _folder.Server(new string('#', PropertiesFile.MaxBytes + 1))));
}
