using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Sql;

/// <summary>
/// Random queries as the views of one source equal PostgreSQL's results. Each round adds views while the tables
/// change. MILLRACE_SEED gives other queries and changes.
/// </summary>
public sealed class RandomSourceViewTests(Servers servers)
{
    private const int Rounds = 4, QueriesPerRound = 10;

    private const string Tables = """
        CREATE TABLE a (id int PRIMARY KEY, x int, y int);
        CREATE TABLE b (id int PRIMARY KEY, x int, y int);
        CREATE TABLE e (id int, x int, y int);
        ALTER TABLE e REPLICA IDENTITY FULL;
        INSERT INTO e VALUES (1, 1, 2), (1, 1, 2), (2, NULL, 1)
        """;

    private static readonly int Seed = int.Parse(Environment.GetEnvironmentVariable("MILLRACE_SEED") ?? "1", null);
    private static readonly string[] Names = ["a", "b", "e"];

    private readonly Random _random = new(Seed);

    [Fact]
    public async Task ViewsEqualPostgres()
    {
        servers.Require();
        var name = "r" + Guid.NewGuid().ToString("N")[..8];
        await servers.Postgres.SqlAsync("postgres", $"CREATE ROLE {name} LOGIN REPLICATION");
        await servers.Postgres.CreateDatabaseAsync(name, $"OWNER {name}");
        await using var postgres =
            await SqlOverPort.OpenAsync($"{servers.Postgres.ConnectionString(name)};Username={name}");
        await postgres.RunAsync($"SET jit = off; {Tables}; {RandomShop.Tables}");
        var port = FreePort.Next();
        await using var server = await MillraceServer.Start("--sql", $"127.0.0.1:{port}");
        await using var sql = await SqlOverPort.OpenAsync(port);
        await sql.RunAsync(
            $"CREATE SOURCE {name} FROM 'postgresql://{name}@127.0.0.1:{servers.Postgres.Port}/{name}' FOR ALL TABLES");

        var shop = new RandomShop(_random);
        var views = new List<string>();
        for (var round = 0; round < Rounds; round++)
        {
            foreach (var (query, options) in round == 0 ? [.. shop.InferredViews(), .. shop.DeclaredViews()] : Next())
            {
                await Task.WhenAll(sql.RunAsync($"CREATE MATERIALIZED VIEW v{views.Count} {options} AS {query}"),
                    postgres.RunAsync($"CREATE VIEW v{views.Count} AS {query}; {shop.Transaction()}; {Changes()}"));
                views.Add(query);
            }
            await postgres.RunAsync(Changes());
            await sql.RunAsync("FLUSH");
            foreach (var (index, query) in views.Index())
            {
                var expected = string.Join(' ', await postgres.RunAsync($"TABLE v{index}"));
                var actual = string.Join(' ', await sql.RunAsync($"TABLE v{index}")) + sql.Notices;
                Assert.True(expected == actual, $"MILLRACE_SEED={Seed}: {query}\n{expected}\n{actual}");
            }
        }
        Assert.Contains("right: shared index of customers (code",
            string.Concat(await sql.RunAsync("EXPLAIN v2")), StringComparison.Ordinal);

        List<ShopView> Next() =>
        [
            .. Enumerable.Range(0, QueriesPerRound).Select(_ => new ShopView(RandomQueries.OverTables(_random))),
            new($"SELECT l.x, r.y FROM v{views.Count} l FULL JOIN v{views.Count + 1} r ON l.y = r.x"),
        ];
    }

    private string Changes() => string.Join("; ", Names.Select(table =>
    {
        var id = _random.Next(8);
        var small = _random.GetItems(["0", "1", "1", "2", "3", "4", "NULL"], 2);
        return _random.Next(5) switch
        {
            0 => $"DELETE FROM {table} WHERE id = {id}",
            1 => $"UPDATE {table} SET x = {small[0]} WHERE id % 3 = {id % 3}",
            2 => $"UPDATE {table} SET y = {small[1]} WHERE id % 3 = {id % 3}",
            _ => $"INSERT INTO {table} VALUES ({id}, {small[0]}, {small[1]}) ON CONFLICT DO NOTHING",
        };
    }));
}
