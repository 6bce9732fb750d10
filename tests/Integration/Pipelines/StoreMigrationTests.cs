using Millrace.Integration.Connect;
using Millrace.Integration.Life.Databases;
using Millrace.Integration.Life.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Migrations reach targets that are not relational. Each store's own client reads the result.</summary>
public sealed class StoreMigrationTests(Servers servers)
{
    private readonly string _name = "m" + Guid.NewGuid().ToString("N")[..8];

    [Theory]
    [InlineData("redis")]
    [InlineData("mongodb", Explicit = true)]
    [InlineData("opensearch", Explicit = true)]
    [InlineData("iceberg", Explicit = true)]
    public async Task AStoreFollowsMigrationsAndDropsOnlyWithConsent(string product)
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync(_name);
        await using var shared = new SharedServers();
        await using var store = TargetStores.Of(product, shared);
        await store.StartAsync();
        await using var server = await MillraceServer.Start();
        await SqlAsync("""
            CREATE TABLE t (id int PRIMARY KEY, zip int, n int, large text);
            ALTER TABLE t ALTER large SET STORAGE EXTERNAL;
            CREATE TABLE a (id int PRIMARY KEY);
            INSERT INTO t VALUES (1, 10115, 1, repeat('x', 9000));
            INSERT INTO a VALUES (1)
            """);
        await server.RunAsync(0, "replicate", $"postgresql://postgres@127.0.0.1:{servers.Postgres.Port}/{_name}",
            store.Url, "--allow-drops=false");

        await SqlAsync("ALTER TABLE t RENAME id TO k; ALTER TABLE t ALTER zip TYPE text; UPDATE t SET zip = 'N1'");
        await RequireAsync("a(id=1) t(k=1 large=xxxxx n=1 zip=N1)");
        await SqlAsync("ALTER TABLE t RENAME n TO m; UPDATE t SET zip = 'N2'");
        await RequireAsync("a(id=1) t(k=1 large=xxxxx m=1 zip=N2)");

        // No row follows this migration, so the capture must search for it before the comparison.
        await SqlAsync("ALTER TABLE a RENAME TO b");
        await RequireAsync("b(id=1) t(k=1 large=xxxxx m=1 zip=N2)");
        await SqlAsync("UPDATE t SET k = 2; TRUNCATE b; INSERT INTO b VALUES (2)");
        await RequireAsync("b(id=2) t(k=2 large=xxxxx m=1 zip=N2)");

        // Rows that exchange their keys keep their large values, and need no copy for that.
        await SqlAsync("INSERT INTO t VALUES (3, 'N2', 1, repeat('y', 9000))");
        await RequireAsync("b(id=2) t(k=2 large=xxxxx m=1 zip=N2) t(k=3 large=yyyyy m=1 zip=N2)");
        await SqlAsync("UPDATE t SET k = 4 WHERE k = 2; UPDATE t SET k = 2 WHERE k = 3; UPDATE t SET m = 1");
        await RequireAsync("b(id=2) t(k=2 large=yyyyy m=1 zip=N2) t(k=4 large=xxxxx m=1 zip=N2)");
        await SqlAsync("DELETE FROM t WHERE k = 2; UPDATE t SET k = 5; UPDATE t SET k = 2");
        await RequireAsync("b(id=2) t(k=2 large=xxxxx m=1 zip=N2)");
        Assert.DoesNotContain("unchanged", server.Errors);

        await SqlAsync("ALTER TABLE t DROP m; UPDATE t SET zip = 'N3'; DROP TABLE b");
        Assert.Contains($"alter {_name} --allow-drops'", await server.RunAsync(1, "pipeline", "verify", _name));
        Assert.Equal("b(id=2) t(k=2 large=xxxxx m=1 zip=N2)", await ContentsAsync(store));
        await server.RunAsync(0, "pipeline", "alter", _name, "--allow-drops");
        await RequireAsync("t(k=2 large=xxxxx zip=N3)");
        await server.RunAsync(0, "pipeline", "delete", _name);

        async Task RequireAsync(string expected)
        {
            await server.RunAsync(0, "pipeline", "verify", _name);
            var found = "";
            await Poll.Until(async () => (found = await ContentsAsync(store)) == expected, () => found + server.Errors);
        }
    }

    private static async Task<string> ContentsAsync(Store store)
    {
        var rows = new List<string>();
        foreach (var table in (await store.TablesAsync()).Where(name => name.Length == 1))
        {
            foreach (var row in await store.RowsAsync(new Table(0, table, KeyKind.Number)))
            {
                var fields = row.Select(field => $"{field.Key}={string.Concat(field.Value?.Take(5) ?? [])}");
                rows.Add($"{table}({string.Join(' ', fields.Order())})");
            }
        }
        return string.Join(' ', rows.Order());
    }

    private Task SqlAsync(string sql) => servers.Postgres.SqlAsync(_name, sql);
}
