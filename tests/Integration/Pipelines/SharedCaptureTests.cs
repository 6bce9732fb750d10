using System.Data.Common;
using System.Text.Json.Nodes;
using Millrace.Integration.Migrations;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sql;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Two pipelines and a source in SQL read one capture, each with its own tables and masks.</summary>
public sealed class SharedCaptureTests(PipelineServers servers) : IClassFixture<PipelineServers>, IAsyncDisposable
{
    private const string Accounts = "SELECT * FROM accounts";

    private readonly string _name = "r" + Guid.NewGuid().ToString("N")[..8];
    private readonly int _sqlPort = FreePort.Next();
    private PrivateMySql? _mySql;
    private MillraceServer _server = null!;
    private TestDatabase _source = null!;
    private TestPipeline _first = null!;
    private TestPipeline _second = null!;

    private string CaptureRoute => $"connectors/{_name}-source/config";

    public async ValueTask DisposeAsync()
    {
        foreach (var part in new IAsyncDisposable?[] { _second, _first, _server, _mySql }.OfType<IAsyncDisposable>())
            await part.DisposeAsync();
    }

    [Theory]
    [InlineData("postgresql")]
    [InlineData("mysql")]
    public async Task EachReaderHasItsOwnTablesAndMasks(string product)
    {
        await StartAsync(product);
        await NarrowingChangesOnlyItsReaderAsync();
        await ABacklogIsMaskedAfterACrashAsync();
        await MigrationsAreCheckedForEachReaderAsync();
        var copies = await CopiesOfSecondAsync();
        await WideningShowsTheOthersNothingAsync();
        await TheCaptureNarrowsWithoutItsReadersAsync();
        Assert.Equal(copies, await CopiesOfSecondAsync());
    }

    private async Task NarrowingChangesOnlyItsReaderAsync()
    {
        var plan = await _second.CommandAsync(0, "alter",
            "--exclude", "orders", "--mask", "accounts.email", "--exclude-columns", "accounts.score", "--allow-drops");
        Assert.Contains("topics, which still show accounts.email, accounts.score", plan, StringComparison.Ordinal);
        await SqlAsync($"ALTER SOURCE {_name} SET (mask = 'accounts.note')");
        await _source.RunAsync("INSERT INTO accounts VALUES (2, 'b', 'm', 2)", "UPDATE orders SET total = 2");

        await UntilAsync(_first, Accounts, Accounts);
        await UntilAsync(_first, "SELECT * FROM orders", "SELECT * FROM orders");
        await UntilAsync(_second, "SELECT id, '***', note FROM accounts", Accounts);
        Assert.Equal(["1|1"], await _second.Target.LinesAsync("SELECT * FROM orders"));
        await _second.Target.RunAsync("DROP TABLE orders");
        await CompareSqlAsync("SELECT id, email, '***' FROM accounts", "SELECT id, email, note FROM accounts");
    }

    private async Task ABacklogIsMaskedAfterACrashAsync()
    {
        await _second.CommandAsync(0, "pause");
        await _source.RunAsync("UPDATE accounts SET note = 'backlog', email = 'backlog'");
        await UntilAsync(_first, Accounts, Accounts);
        await _second.Target.RunAsync(
            "ALTER TABLE accounts ADD CONSTRAINT hidden CHECK (note <> 'backlog' AND email <> 'backlog')");
        await _second.SendAsync(HttpMethod.Patch, $"pipelines/{_name}-2", new { mask = (string[])["accounts.note"] });
        await _server.Kill();
        await _source.RunAsync("UPDATE accounts SET id = 3 WHERE id = 2");
        await _server.StartAgain();
        await _second.CommandAsync(0, "resume");

        await UntilAsync(_second, "SELECT id, '***', '***' FROM accounts", "SELECT id, email, note FROM accounts");
        Assert.DoesNotContain("backlog", await StatusAsync(_second, "-2"), StringComparison.Ordinal);
        await _second.Target.RunAsync("ALTER TABLE accounts DROP CONSTRAINT hidden");
        await UntilAsync(_first, Accounts, Accounts);
        Assert.DoesNotContain("columns have changed", await StatusAsync(_first, ""), StringComparison.Ordinal);
    }

    private async Task MigrationsAreCheckedForEachReaderAsync()
    {
        await _source.RunAsync("ALTER TABLE accounts RENAME COLUMN email TO mail", "UPDATE accounts SET mail = 'c'");
        await UntilAsync(_first, Accounts, Accounts);
        await _second.UntilFailedAsync($"alter {_name}-2 --mask");
        await _second.CommandAsync(0, "alter", "--mask", "accounts.mail");
        await _source.RunAsync("ALTER TABLE accounts ADD age int DEFAULT 5", "ALTER TABLE orders RENAME TO sales",
            "INSERT INTO sales VALUES (2, 7)", "INSERT INTO accounts (id, mail) VALUES (4, 'd')");

        await UntilAsync(_second, "SELECT id, '***', age FROM accounts", "SELECT id, mail, age FROM accounts");
        await UntilAsync(_second, "SELECT * FROM sales", "SELECT * FROM sales");
        await UntilAsync(_first, "SELECT * FROM sales", "SELECT * FROM sales");
        await CompareSqlAsync("SELECT id, mail, '***', age FROM accounts", "SELECT id, mail, note, age FROM accounts");
    }

    private async Task WideningShowsTheOthersNothingAsync()
    {
        // All three now hide the note, so the capture does.
        await _first.CommandAsync(0, "alter", "--mask", "accounts.note", "--exclude", "sales");
        Assert.NotNull((await CaptureAsync())["column.mask.with.3.chars"]);
        await UntilAsync(_first, "SELECT id, '***' FROM accounts", "SELECT id, note FROM accounts");
        await _source.RunAsync("UPDATE sales SET total = 8");

        var plan = await _first.CommandAsync(0, "alter", "--unmask", "accounts.note", "--include", "sales");
        Assert.Contains("topics, which now show accounts.note", plan, StringComparison.Ordinal);
        await _source.RunAsync("INSERT INTO accounts (id, note) VALUES (5, 'e')");
        await UntilAsync(_first, Accounts, Accounts);
        await UntilAsync(_first, "SELECT * FROM sales", "SELECT * FROM sales");
        await UntilAsync(_second, "SELECT id, '***' FROM accounts", "SELECT id, note FROM accounts");
        await CompareSqlAsync("SELECT id, '***' FROM accounts", "SELECT id, note FROM accounts");
    }

    private async Task TheCaptureNarrowsWithoutItsReadersAsync()
    {
        await SqlAsync($"DROP SOURCE {_name} CASCADE");
        Assert.DoesNotContain("sql:", $"{(await CaptureAsync())["journal.readers"]}", StringComparison.Ordinal);
        await _second.CommandAsync(0, "verify");
        await _first.CommandAsync(0, "delete");
        var capture = await CaptureAsync();
        Assert.Equal([$"{_name}-2"], JsonNode.Parse($"{capture["journal.readers"]}")!.AsObject().Select(it => it.Key));
        Assert.Contains("score", $"{capture["column.exclude.list"]}", StringComparison.Ordinal);
        await _source.RunAsync("INSERT INTO accounts (id, note) VALUES (6, 'f')");
        await UntilAsync(_second, "SELECT id, '***' FROM accounts", "SELECT id, note FROM accounts");
    }

    private async Task<int> CopiesOfSecondAsync() => (await StatusAsync(_second, "-2")).Split("copying ").Length - 1;

    private async Task StartAsync(string product)
    {
        _mySql = product == "postgresql" ? null : await PrivateMySql.LeaseAsync(product);
        _server = await MillraceServer.Start("--sql", $"127.0.0.1:{_sqlPort}");
        _source = await CreateAsync("");
        var (first, second) = (await CreateAsync("_a"), await CreateAsync("_b"));
        await _source.RunAsync(_source.IsPostgres
            ? $"CREATE ROLE {_name} LOGIN REPLICATION; GRANT SET ON PARAMETER session_replication_role TO {_name}; "
                + $"ALTER DATABASE {_name} OWNER TO {_name}; ALTER DATABASE {_name}_a OWNER TO {_name}; "
                + $"ALTER DATABASE {_name}_b OWNER TO {_name}"
            : $"CREATE USER {_name}; GRANT ALL ON {_name}_a.* TO {_name}; GRANT ALL ON {_name}_b.* TO {_name}; "
                + $"GRANT SELECT, TRIGGER, EVENT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {_name}");
        await _source.RunAsync((_source.IsPostgres ? $"SET LOCAL ROLE {_name}; " : "") + """
            CREATE TABLE accounts (id int PRIMARY KEY, email varchar(20), note varchar(20), score int);
            CREATE TABLE orders (id int PRIMARY KEY, total int);
            INSERT INTO accounts VALUES (1, 'a', 'n', 1); INSERT INTO orders VALUES (1, 1)
            """);
        _first = new(_server, _name, _source, first) { SourceUrl = UrlOf(_source), TargetUrl = UrlOf(first) };
        _second = new(_server, $"{_name}-2", _source, second) { SourceUrl = UrlOf(_source), TargetUrl = UrlOf(second) };
        await _first.ReplicateAsync();
        await _second.ReplicateAsync();
        await SqlAsync($"CREATE SOURCE {_name} FROM '{UrlOf(_source)}' FOR ALL TABLES");
        Assert.Equal(3, JsonNode.Parse(await _first.SendAsync(HttpMethod.Get, "connectors"))!.AsArray().Count);
    }

    private async Task<TestDatabase> CreateAsync(string suffix) => _mySql is null
        ? await TestDatabase.CreateAsync(await servers.PostgresAsync(), _name + suffix)
        : await TestDatabase.CreateAsync(_mySql, _name + suffix);

    private string UrlOf(TestDatabase database) =>
        database.Url.Replace(database.IsPostgres ? "//postgres@" : "//root@", $"//{_name}@", StringComparison.Ordinal);

    private async Task<JsonNode> CaptureAsync() =>
        JsonNode.Parse(await _second.SendAsync(HttpMethod.Get, CaptureRoute))!;

    private Task<string> StatusAsync(TestPipeline pipeline, string suffix) =>
        pipeline.SendAsync(HttpMethod.Get, $"pipelines/{_name}{suffix}");

    private async Task<List<string>> SqlAsync(string statements)
    {
        await using var sql = await SqlOverPort.OpenAsync(_sqlPort);
        return await sql.RunAsync(statements);
    }

    private async Task CompareSqlAsync(string ofSource, string ofTables) =>
        Assert.Equal(await _source.LinesAsync(ofSource), await SqlAsync($"FLUSH; {ofTables}"));

    /// <summary>The target may lack a table or a column until then.</summary>
    private async Task UntilAsync(TestPipeline pipeline, string ofSource, string ofTarget)
    {
        var (expected, found) = (string.Join('\n', await _source.LinesAsync(ofSource)), "");
        await pipeline.UntilAsync(async _ => (found = await ReadAsync()) == expected, () => $"{expected}\n\n{found}");

        async Task<string> ReadAsync()
        {
            try
            {
                return string.Join('\n', await pipeline.Target.LinesAsync(ofTarget));
            }
            catch (DbException missing)
            {
                return missing.Message;
            }
        }
    }
}
