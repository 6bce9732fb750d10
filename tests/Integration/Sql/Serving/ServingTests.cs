using Millrace.Shared;

namespace Millrace.Integration.Sql.Serving;

/// <summary>Statements over a source's tables and views. PostgreSQL judges their results.</summary>
public sealed class ServingTests(ServedShop shop) : IClassFixture<ServedShop>, IAsyncLifetime
{
    private const string Transfer = "UPDATE debits SET cents = cents - 1; UPDATE credits SET cents = cents + 1";

    private SqlOverPort _sql = null!;
    private SqlOverPort _postgres = null!;

    public async ValueTask InitializeAsync()
    {
        _sql = await shop.OpenAsync();
        _postgres = await SqlOverPort.OpenAsync($"{shop.PostgresConnection};Timezone=UTC");
        await _sql.RunAsync("FLUSH");
    }

    public async ValueTask DisposeAsync()
    {
        await _sql.DisposeAsync();
        await _postgres.DisposeAsync();
    }

    [Fact]
    public async Task TwoViewsShowOneMoment()
    {
        var writing = Task.Run(async () =>
        {
            for (var i = 0; i < 500; i++)
                await _postgres.RunAsync(Transfer);
        }, TestContext.Current.CancellationToken);
        for (var last = 0; !writing.IsCompleted || $"{last}" != (await _postgres.RunAsync("TABLE credited"))[0];)
        {
            var row = (await _sql.RunAsync(
                "SELECT d.cents + c.cents, t.cents + c.cents, c.cents FROM debited d, credited c, debits t"))[0];
            Assert.StartsWith("160|160|", row);
            var now = int.Parse(row.Split('|')[2], null);
            Assert.True(now >= last, $"{now} after {last}");
            last = now;
            if (writing.IsCompleted)
                await _sql.RunAsync("FLUSH");
        }
        await writing;
    }

    [Theory]
    [InlineData("REPEATABLE READ", "TABLE credited", "SELECT * FROM debited, debits")]
    [InlineData("SERIALIZABLE", "TABLE credited", "SELECT * FROM debited, debits")]
    [InlineData("READ COMMITTED", "DECLARE c CURSOR FOR SELECT * FROM debited, debits", "FETCH ALL c")]
    public async Task ATransactionOrACursorKeepsItsMomentAndItsColumns(string level, string first, string later)
    {
        const string Query = "SELECT * FROM debited, debits";
        await using var other = await shop.OpenAsync();
        var before = await _postgres.RunAsync(Query);
        await _sql.RunAsync($"{Query}; {Query}; BEGIN ISOLATION LEVEL {level}; {first}");
        await _postgres.RunAsync($"{Transfer}; ALTER TABLE debits ADD \"{level}\" int DEFAULT 1; {Transfer}");
        await other.RunAsync("FLUSH");
        Assert.Equal(before, await _sql.RunAsync(later));
        await _sql.RunAsync("COMMIT");
        await CompareAsync(Query);
    }

    /// <summary>From its third value on, a query runs from a cached plan.</summary>
    [Fact]
    public async Task LookupsReadAsFewRowsAtTenTimesTheSize()
    {
        var queries = ServedShop.Read("lookups.sql").Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var small = new List<int>();
        foreach (var query in queries)
            small.Add(await RowsReadAsync(query));
        await _postgres.RunAsync("CALL add_customers(41, 400)");
        await _sql.RunAsync("FLUSH");
        foreach (var (query, before) in queries.Zip(small))
        {
            var after = await RowsReadAsync(query);
            Assert.True(before > 0 && after <= before + 2, $"{before} and then {after} rows: {query}");
            foreach (var digit in "4718")
                await CompareAsync(query.Replace('#', digit));
        }
        Assert.Contains("Look up spent by index spent_name_idx on (name)",
            string.Concat(await _sql.RunAsync("EXPLAIN ANALYZE SELECT * FROM spent WHERE name = 'c7'")));

        async Task<int> RowsReadAsync(string query) => int.Parse(
            (await _sql.RunAsync($"EXPLAIN ANALYZE {query.Replace('#', '7')}"))
            .Single(line => line.StartsWith("Rows read", StringComparison.Ordinal)).Split(' ')[^1], null);
    }

    [Fact]
    public async Task RandomConditionsPagesAndJoinsEqualPostgres()
    {
        var queries = new RandomLookups(new Random(1));
        for (var i = 0; i < 300; i++)
            await CompareAsync(queries.Next());
    }

    [Fact]
    public async Task SubqueriesEqualPostgresAlsoFromCachedPlans()
    {
        await _sql.RunAsync("CREATE INDEX ON a (x); CREATE INDEX ON b (x, y DESC); CREATE INDEX ON b (n)");
        var queries = ServedShop.Read("../rewritten-queries.sql").Split('\n')
            .Where(line => line.StartsWith("SELECT", StringComparison.Ordinal) && !line.Contains("now()"));
        foreach (var query in queries)
            await CompareAsync($"{query}; {query}; {query}");
    }

    [Fact]
    public async Task AStatementCanAlsoReadTopics()
    {
        await _sql.RunAsync(
            "CREATE STREAM clicks (customer int); INSERT INTO clicks SELECT customer FROM spent LIMIT 1");
        Assert.Equal(["c1"], await _sql.RunAsync("SELECT name FROM clicks JOIN spent USING (customer)"));
        Assert.Equal(["0"], await _sql.RunAsync("SELECT _partition FROM spent WHERE customer = 1"));
        Assert.Contains("REPEATABLE READ", await _sql.FailsAsync("BEGIN ISOLATION LEVEL SERIALIZABLE; TABLE clicks"));
    }

    [Fact]
    public async Task AnIndexFollowsARenamedColumn()
    {
        await _sql.RunAsync("CREATE INDEX pages ON visits (upper(page))");
        await _postgres.RunAsync("ALTER TABLE visits RENAME page TO path; INSERT INTO visits VALUES (0, 'cart')");
        Assert.Contains("Rows read: 1",
            await _sql.RunAsync("FLUSH; EXPLAIN ANALYZE SELECT 1 FROM visits WHERE upper(path) = 'CART'"));
    }

    [Fact]
    public async Task AUniqueIndexSaysIfNothingEnforcesIt()
    {
        await _sql.RunAsync("CREATE UNIQUE INDEX proven ON spent (last, customer); DROP INDEX proven");
        Assert.Equal("", _sql.Notices);
        await _sql.RunAsync("CREATE UNIQUE INDEX hoped ON spent (last); DROP INDEX hoped");
        Assert.Contains("not enforced", _sql.Notices);
        Assert.Contains("Compute it in a view", await _sql.FailsAsync("CREATE INDEX ON spent ((1 / total))"));
    }

    [Theory]
    [InlineData("sequelize")]
    [InlineData("kysely")]
    public async Task AnOrmReadsViewsWithItsDefaults(string client)
    {
        var script = Checkout.File("tests", "Clients", "js", "orms.js");
        Assert.Equal(await ChildProcess.Run("", "node", script, client, shop.PostgresUrl),
            await ChildProcess.Run("", "node", script, client, shop.Url));
    }

    /// <summary>It restores its package and is compiled, outside the checkout and its build settings.</summary>
    [Fact(Explicit = true)]
    public async Task EfCoreReadsViewsWithItsDefaults()
    {
        var folder = Directory.CreateTempSubdirectory("millrace-ef-");
        try
        {
            var program = Path.Combine(folder.FullName, "Shop.cs");
            File.Copy(Checkout.File("tests", "Clients", "ef", "Shop.csx"), program);
            var output = await ChildProcess.Run(
                "", "dotnet", "run", "--file", program, "--", shop.PostgresConnection, shop.Connection);
            var lines = output.TrimEnd().Split('\n');
            Assert.Equal(lines[^2], lines[^1]);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private async Task CompareAsync(string query)
    {
        var expected = string.Join('\n', await _postgres.RunAsync(query));
        var actual = string.Join('\n', await _sql.RunAsync(query));
        Assert.True(expected == actual, $"{query}\n{expected}\nbut\n{actual}");
    }
}
