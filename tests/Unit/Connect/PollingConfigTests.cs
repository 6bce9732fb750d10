using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Connect.Jdbc.Polling;

namespace Millrace.Unit.Connect;

/// <summary>The polling source's properties. The defaults are those of Confluent's 10.10 (388d41d6).</summary>
public sealed class PollingConfigTests
{
    private const string Least =
        $"connector.class={JdbcSource.Class};connection.url=jdbc:postgresql://db/shop;mode=bulk";

    [Fact]
    public void Every_property_of_the_original_is_accepted_and_has_its_default()
    {
        var original = File.ReadAllLines(Checkout.File("tests", "Data", "jdbc-source", "defaults.properties"));
        var given = Validate($"{string.Join(';', original)};{Least}");
        var absent = Validate(Least);

        Assert.True(original.Length > 35);
        Assert.Equal(absent.All.OrderBy(p => p.Key), given.All.OrderBy(p => p.Key));
        Assert.Empty(absent.Ignored);
        Assert.Equal(["db"], Plugins.All.Of(given.Given).Hosts(given));
    }

    [Theory]
    [InlineData("mode=timestamp", "timestamp.column.name")] // Confluent's then writes all rows again with each poll
    [InlineData("mode=", "mode")]
    [InlineData("mode=incrementing;query=SELECT 1;topic.prefix=t", "incrementing.column.name")]
    [InlineData("query=SELECT 1", "topic.prefix")]
    [InlineData("query=SELECT 1;topic.prefix=t;table.whitelist=a", "table.whitelist")]
    [InlineData("table.whitelist=a;table.blacklist=b", "table.blacklist")]
    [InlineData("mode=timestamp;timestamp.columns.mapping=a:b", "timestamp.columns.mapping")]
    [InlineData("timestamp.initial=yesterday", "timestamp.initial")]
    [InlineData("db.timezone=Mars/Olympus", "db.timezone")]
    [InlineData("table.types=SYNONYM", "table.types")]
    [InlineData("transaction.isolation.mode=SQL_SERVER_SNAPSHOT", "transaction.isolation.mode")]
    [InlineData("jdbc.credentials.provider.class=com.example.Vault", "jdbc.credentials.provider.class")]
    [InlineData("connection.url=jdbc:sqlserver://db", "connection.url")]
    [InlineData("connection.url=jdbc:mysql://db/shop?sessionVariables=a", "connection.url")]
    [InlineData("column.exclude.list=a", "column.exclude.list")]
    [InlineData("table.whitelsit=a", "table.whitelsit")]
    public void What_would_change_the_result_is_refused_by_name(string change, string name) =>
        Assert.Equal(name, Assert.Throws<ConfigException>(() => Validate($"{Least};{change}")).Key);

    [Theory]
    [InlineData("connection.attempts=9")]
    [InlineData("dialect.name=PostgreSqlDatabaseDialect")]
    [InlineData("incrementing.column.name=id")]
    [InlineData("catalog.pattern=shop")]
    public void What_does_no_harm_gets_one_warning(string change) => Assert.Contains(
        change.Split('=')[0], Assert.Single(Validate($"{Least};{change}").Ignored), StringComparison.Ordinal);

    private static ConnectorConfig Validate(string properties) => Plugins.All.Validate(properties.Split(';')
        .Select(line => line.Split('=', 2)).GroupBy(pair => pair[0]).ToDictionary(same => same.Key, s => s.Last()[1]));
}
