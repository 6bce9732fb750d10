using Millrace.Integration.Migrations;
using Millrace.Integration.Sinks.Jdbc;

namespace Millrace.Integration.Pipelines;

/// <summary>Row filters and target names. The source says which rows a condition has.</summary>
public sealed class TableRuleTests(PipelineServers servers) : IClassFixture<PipelineServers>, IAsyncDisposable
{
    private const string Shop = """
        CREATE TABLE accounts (id serial PRIMARY KEY, n int NOT NULL UNIQUE, region varchar(9), body text, share float);
        CREATE TABLE orders (id int PRIMARY KEY, account int,
          CONSTRAINT owner FOREIGN KEY (account) REFERENCES accounts (n) ON DELETE CASCADE);
        CREATE INDEX by_region ON accounts (region);
        INSERT INTO accounts (n, region) VALUES (1, 'eu'), (2, 'EU'), (3, 'us');
        INSERT INTO orders VALUES (1, 1), (2, 2), (3, 3)
        """;

    private readonly string _name = "r" + Guid.NewGuid().ToString("N")[..8];
    private PrivateMySql? _mySql;

    public ValueTask DisposeAsync() => _mySql?.DisposeAsync() ?? default;

    [Theory]
    [InlineData("postgresql", 1)]
    [InlineData("mysql", 2)]
    public async Task TheTargetHasTheRowsThatTheSourceSelects(string product, int seed)
    {
        var rows = new FilteredRows(new Random(seed), product == "postgresql");
        var filters = Enumerable.Range(0, 16).ToDictionary(n => $"t{n}", n => rows.Condition(depth: n % 4));
        await using var pipeline = await PipelineAsync(product, string.Join("; ", filters.Keys.Select(rows.Creation)));
        await pipeline.ReplicateAsync(["--no-topics", .. Options()]);
        await WriteAndCompareAsync();

        filters = filters.ToDictionary(it => it.Key, _ => rows.Condition(depth: 2));
        await pipeline.CommandAsync(0, "alter", Options());
        await pipeline.CommandAsync(0, "verify");
        await WriteAndCompareAsync();
        Assert.DoesNotContain("copied again", await pipeline.CommandAsync(0, "status"));

        string[] Options() => [.. filters.SelectMany(it => new[] { "--where", $"{it.Key}:{it.Value}" })];

        async Task WriteAndCompareAsync()
        {
            await pipeline.Source.RunAsync(filters.Keys.Select(rows.Writes));
            await pipeline.CommandAsync(0, "verify");
            foreach (var (table, filter) in filters)
            {
                var select = $"{rows.Session}SELECT {rows.AsText} FROM {table}";
                var differing = (await pipeline.Source.LinesAsync($"{select} WHERE {filter}")).ToHashSet();
                differing.SymmetricExceptWith(await pipeline.Target.LinesAsync(select));
                Assert.True(differing.Count == 0, $"{filter}\n{string.Join('\n', differing)}");
            }
        }
    }

    [Fact]
    public async Task AFilterOutlastsLargeValuesAndMigrations()
    {
        await using var pipeline = await PipelineAsync("postgresql",
            $"{Shop}; ALTER TABLE accounts ALTER body SET STORAGE EXTERNAL; "
            + "UPDATE accounts SET body = repeat('x', 9000)");
        await pipeline.ReplicateAsync();
        var plan = await pipeline.CommandAsync(0, "alter", "--where", "accounts:region = 'eu'");
        Assert.Contains("copied: public.accounts\n", plan);
        Assert.Contains("lacks the foreign key owner", plan);
        await RequireRowsAsync(pipeline, "accounts WHERE region = 'eu'", "accounts");
        Assert.Empty(await pipeline.Target.LinesAsync("SELECT conname FROM pg_constraint WHERE contype = 'f'"));
        Assert.Contains("--where leaves out rows", await pipeline.CommandAsync(1, "cutover"));
        Assert.Contains("region is masked", await pipeline.CommandAsync(2, "alter", "--mask", "accounts.region"));

        await pipeline.Source.RunAsync("UPDATE accounts SET region = CASE n WHEN 3 THEN 'eu' END");
        await RequireRowsAsync(pipeline, "accounts WHERE region = 'eu'", "accounts");

        await pipeline.Source.RunAsync("ALTER TABLE accounts RENAME region TO area; UPDATE accounts SET share = 1");
        await FixAsync(pipeline, "--where", "\"public.accounts:area = 'eu'\"");
        await RequireRowsAsync(pipeline, "accounts WHERE area = 'eu'", "accounts");

        await pipeline.Source.RunAsync("ALTER TABLE accounts RENAME TO clients; UPDATE clients SET share = 2");
        await FixAsync(pipeline, "--move-rules", "public.accounts=public.clients");
        await pipeline.CommandAsync(0, "alter", "--move-rules", "public.accounts=public.clients");
        await RequireRowsAsync(pipeline, "clients WHERE area = 'eu'", "clients");

        await pipeline.Source.RunAsync("ALTER TABLE clients ALTER area TYPE char(9); UPDATE clients SET share = 3");
        await pipeline.UntilStatusAsync("which a filter cannot test");
        await pipeline.CommandAsync(0, "alter", "--where", "clients:");
        await pipeline.UntilEqualAsync();
    }

    [Fact]
    public async Task RulesStayWithTheNamesOfSwappedTables()
    {
        await using var pipeline = await PipelineAsync("postgresql", """
            CREATE TABLE a (n int PRIMARY KEY); INSERT INTO a VALUES (1), (8);
            CREATE TABLE b (n int PRIMARY KEY); INSERT INTO b VALUES (2), (9);
            ALTER TABLE b ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY every ON b USING (true)
            """);
        await pipeline.ReplicateAsync("--where", "a:n < 5", "--rename", "a=live");

        await pipeline.Source.RunAsync(
            "ALTER TABLE a RENAME TO c; ALTER TABLE b RENAME TO a; ALTER TABLE c RENAME TO b");
        await FixAsync(pipeline, "--where", "\"public.b:n < 5\"");
        await RequireRowsAsync(pipeline, "a WHERE n < 5", "live");
        await RequireRowsAsync(pipeline, "b WHERE n < 5", "b");
    }

    [Fact]
    public async Task WhatCannotBeRightIsRefusedAtOnce()
    {
        await using var pipeline = await PipelineAsync("postgresql", Shop);
        var server = await servers.MillraceAsync();
        (string Option, string Value, string Problem)[] cases =
        [
            ("--where", "accounts:n = 1; SELECT 1", "at character 6, it has ; where it needs AND, OR or the end"),
            ("--where", "accounts:region LIKE 'e%'", "at character 8, it has LIKE"),
            ("--where", "accounts:n = NULL", "it has NULL"),
            ("--where", "accounts:" + new string('(', 3000), "more than 20 levels"),
            ("--where", "accounts:n = 1 OR m = 2", "at character 10, column m does not exist"),
            ("--where", "accounts:n = '1'", "must be compared with a number"),
            ("--where", "accounts:region < 'f'", "can only be compared by ="),
            ("--where", "accounts:share = 1", "has the type double precision"),
            ("--where", "acounts:n = 1", "'acounts' matches none"),
            ("--rename", "accounts=orders", "would both be copied to public.orders"),
            ("--rename", "accounts=millrace_pipelines", "is not possible"),
        ];
        foreach (var (option, value, problem) in cases)
            Assert.Contains(
                problem, await server.RunAsync(2, "replicate", pipeline.SourceUrl, pipeline.TargetUrl, option, value));
    }

    [Fact]
    public async Task MySqlsFiltersAreExactAndBreakNoCascade()
    {
        await using var pipeline = await PipelineAsync("mysql", Shop);
        await pipeline.ReplicateAsync("--where", "orders:account < 3");
        await pipeline.Source.RunAsync("DELETE FROM accounts WHERE n = 1");
        await RequireRowsAsync(pipeline, "orders WHERE account < 3", "orders");
        Assert.Contains("cannot repeat it", await pipeline.CommandAsync(2, "alter", "--where", "accounts:n = 1"));

        await pipeline.Source.RunAsync("ALTER TABLE orders DROP FOREIGN KEY owner");
        await pipeline.CommandAsync(0, "alter", "--where", "accounts:region IN ('eu', 'us')");
        await RequireRowsAsync(pipeline, "accounts WHERE n = 3", "accounts");
        await pipeline.Source.RunAsync(
            "ALTER TABLE orders ADD FOREIGN KEY (account) REFERENCES accounts (n) ON DELETE SET NULL");
        await FixAsync(pipeline, "--exclude", $"{_name}.orders");
        await pipeline.CommandAsync(0, "verify");
    }

    [Theory]
    [InlineData("postgresql")]
    [InlineData("mysql")]
    public async Task ARenamedTableKeepsItsRowsAndFollowsMigrations(string product)
    {
        await using var pipeline = await PipelineAsync(product, Shop);
        var (source, target) = (pipeline.Source, pipeline.Target);
        var schema = source.IsPostgres ? "public" : _name;
        await target.RunAsync(AsOwner("CREATE TABLE accounts (own int); INSERT INTO accounts VALUES (7)"));
        await pipeline.ReplicateAsync("--rename", "accounts=clients");
        await source.RunAsync("ALTER TABLE accounts ADD age int DEFAULT 3", AsOwner("""
            CREATE TABLE notes (id int PRIMARY KEY, n int,
              CONSTRAINT about FOREIGN KEY (n) REFERENCES accounts (n) ON DELETE CASCADE);
            INSERT INTO notes VALUES (1, 1), (2, 2)
            """));
        await source.RunAsync("DELETE FROM accounts WHERE n = 1");
        await UntilRowsAsync(pipeline, "notes");
        await RequireRowsAsync(pipeline, "accounts", "clients");

        Assert.Contains("has rows", await pipeline.CommandAsync(2, "alter", "--rename", "accounts="));
        Assert.Contains("table is renamed", await pipeline.CommandAsync(0, "alter", "--rename", "accounts=people"));
        await source.RunAsync("ALTER TABLE accounts RENAME TO users", "DELETE FROM users WHERE n = 2");
        await FixAsync(pipeline, "--move-rules", $"{schema}.accounts={schema}.users");
        await RequireRowsAsync(pipeline, "users", "people");
        Assert.DoesNotContain("the target lacks", await pipeline.CommandAsync(0, "cutover"));
        Assert.Equal(["4", "7"], await target.LinesAsync("INSERT INTO people (n) VALUES (9); "
            + "SELECT id FROM people WHERE n = 9; SELECT own FROM accounts; DROP TABLE accounts"));

        await pipeline.CommandAsync(0, "alter", "--rename", "users=");
        await pipeline.UntilEqualAsync();
    }

    private static async Task RequireRowsAsync(TestPipeline pipeline, string inSource, string inTarget)
    {
        await pipeline.CommandAsync(0, "verify");
        Assert.Equal(await pipeline.Source.LinesAsync($"SELECT * FROM {inSource}"),
            await pipeline.Target.LinesAsync($"SELECT * FROM {inTarget}"));
    }

    private static async Task UntilRowsAsync(TestPipeline pipeline, string newTable)
    {
        await pipeline.UntilStatusAsync($".{newTable}\"");
        await RequireRowsAsync(pipeline, newTable, newTable);
    }

    /// <summary>Waits for a stop that names this change, and makes it.</summary>
    private async Task FixAsync(TestPipeline pipeline, string option, string value)
    {
        await pipeline.UntilStatusAsync("\"failed\"");
        Assert.Contains(
            $"run 'millrace pipeline alter {_name} {option} {value}'", await pipeline.CommandAsync(1, "status"));
        await pipeline.CommandAsync(0, "alter", option, value.Trim('"'));
    }

    private string AsOwner(string sql) => _mySql is null ? $"SET LOCAL ROLE {_name}; {sql}" : sql;

    private async Task<TestPipeline> PipelineAsync(string product, string contents)
    {
        _mySql = product == "postgresql" ? null : await PrivateMySql.StartWithBinlogAsync(product);
        var (source, target) = (await CreateAsync(_name), await CreateAsync($"{_name}_copy"));
        await source.RunAsync(source.IsPostgres
            ? $"CREATE ROLE {_name} LOGIN REPLICATION; GRANT SET ON PARAMETER session_replication_role TO {_name}; "
                + $"ALTER DATABASE {_name} OWNER TO {_name}; ALTER DATABASE {_name}_copy OWNER TO {_name}"
            : $"CREATE USER {_name}; GRANT ALL ON {_name}_copy.* TO {_name}; "
                + $"GRANT SELECT, TRIGGER, EVENT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {_name}");
        await source.RunAsync(AsOwner(contents));
        return new TestPipeline(await servers.MillraceAsync(), _name, source, target)
        {
            SourceUrl = $"{product}://{_name}@{source.Url.Split('@')[1]}",
            TargetUrl = $"{product}://{_name}@{target.Url.Split('@')[1]}",
        };

        async Task<TestDatabase> CreateAsync(string name) => _mySql is null
            ? await TestDatabase.CreateAsync(await servers.PostgresAsync(), name)
            : await TestDatabase.CreateAsync(_mySql, name);
    }
}
