using System.Text.Json.Nodes;

namespace Millrace.Integration.Connect.Sessions;

/// <summary>Money in currencies with 0, 2 and 3 fraction digits, wherever lc_monetary is set.</summary>
public sealed class MoneyTests(Servers servers, LocalizedPostgres own) : IClassFixture<LocalizedPostgres>
{
    private const string Tables = """
        CREATE DOMAIN price AS money; CREATE TYPE item AS (n int, amount money);
        CREATE TYPE span AS RANGE (subtype = money);
        CREATE TABLE t (id money PRIMARY KEY, d price DEFAULT 7, a money[], c item, r span);
        """;

    [Theory]
    [InlineData("money_yen", "DATABASE", "ja_JP", "string", "1500", "\"1500\"", "\"-1500\"")]
    [InlineData("money_scale", "DATABASE", "ja_JP", "precise", "1500", "\"Aknw\"", "\"/bYQ\"")]
    [InlineData("money_euro", "ROLE postgres IN DATABASE", "de_DE", "double", "1500.25", "1500.25", "-1500.25")]
    [InlineData("money_dinar", null, "ar_KW", "precise", "1500.125", "\"FuPd\"", "\"6Rwj\"")]
    public async Task AmountsAreThoseOfTheDatabase(
        string name, string? level, string locale, string mode, string amount, string positive, string negative)
    {
        var database = new SessionDatabase(await own.StartedAsync(), servers.Bootstrap, name);
        await database.CreateAsync(
            Tables + (level is null ? "" : $"ALTER {level} {name} SET lc_monetary = '{locale}.UTF-8'"));
        await database.SqlAsync(Insert(amount));
        database.Properties["decimal.handling.mode"] = mode;
        database.Properties["incremental.snapshot.chunk.size"] = "1";
        await using var connector = database.Start();
        await connector.StreamingAsync();
        await database.SqlAsync(Insert($"-{amount}"));
        await connector.CaughtUpAsync(own.Postgres, name);
        Assert.Null(await connector.AskAsync("execute-snapshot", "public.t"));

        var rows = await database.RowsAsync(connector);

        Assert.Equal([positive, negative, negative, positive], rows.Select(row => row.Key["id"]!.ToJsonString()));
        Assert.All(rows, row => Assert.All(
            new[] { row.After!["id"], row.After["d"], row.After["a"]![0], row.After["c"]!["amount"] },
            value => Assert.True(JsonNode.DeepEquals(row.Key["id"], value), $"{row.After}")));
        if (locale == "ja_JP")
            Assert.Contains("1,500", (string)rows[0].After!["r"]!, StringComparison.Ordinal);
        Assert.Equal(locale == "ar_KW", (await database.PreflightAsync()).Any(f => f.Name == "money_scale"));
    }

    private static string Insert(string amount) => "INSERT INTO t SELECT m, m, ARRAY[m], ROW(1, m)::item, "
        + $"span(m, NULL) FROM (SELECT ({amount})::money) v (m)";
}
