using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;
using static Millrace.Integration.Pipelines.PipelineCommands;

namespace Millrace.Integration.Pipelines;

/// <summary><c>millrace replicate</c> and <c>pipeline</c>. The databases themselves say whether a copy is equal.
/// </summary>
public sealed class ReplicateTests(Servers servers) : IDisposable
{
    private const string Shop = """
        CREATE SCHEMA "Sales"; CREATE TYPE mood AS ENUM ('sad', 'ok'); CREATE TYPE pair AS (a int, b mood);
        CREATE DOMAIN price AS numeric(8,2) CHECK (VALUE >= 0);
        CREATE FUNCTION code() RETURNS text LANGUAGE sql AS $$ SELECT 'a;b' $$;
        CREATE TABLE customers (id serial PRIMARY KEY, email varchar(40) COLLATE "C" NOT NULL UNIQUE,
          moods mood[] DEFAULT '{ok}', p pair, code text DEFAULT code(), at timestamptz DEFAULT now());
        CREATE TABLE "Sales"."Order lines" (id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
          customer int REFERENCES customers ON DELETE CASCADE, total price CHECK (total < 1000),
          twice numeric GENERATED ALWAYS AS (total * 2) STORED);
        CREATE INDEX ON "Sales"."Order lines" (customer) WHERE total > 1;
        CREATE TABLE visits (day date, n int, PRIMARY KEY (day, n)) PARTITION BY RANGE (day);
        CREATE TABLE visits_all PARTITION OF visits DEFAULT; CREATE INDEX ON visits (n);
        CREATE TABLE empty (id int PRIMARY KEY);
        INSERT INTO customers (email, p) SELECT 'c' || n, (n, 'sad')::pair FROM generate_series(1, 300) n;
        INSERT INTO "Sales"."Order lines" (customer, total) SELECT n, n / 4.0 FROM generate_series(1, 300) n;
        INSERT INTO visits VALUES ('2024-02-29', 1), ('infinity', 2)
        """;

    private const string ShopRows = """
        SELECT concat((SELECT string_agg(t::text, ';' ORDER BY id) FROM customers t),
          (SELECT string_agg(t::text, ';' ORDER BY id) FROM "Sales"."Order lines" t),
          (SELECT string_agg(t::text, ';' ORDER BY n) FROM visits t))
        """;

    private readonly string _name = "r" + Guid.NewGuid().ToString("N")[..8];
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("replicate-");

    private string Data => Path.Combine(_folder.FullName, "data");

    private string Copy => $"{_name}_copy";

    private PrivatePostgres Postgres => servers.Postgres;

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task APostgresCopyContinuesAfterAStopAndEndsWithACutover()
    {
        await CreateAsync(Shop);
        await using (var first = await FollowAsync(Url(_name), Url(Copy)))
        {
            Assert.Equal(await RowsAsync(_name), await RowsAsync(Copy));
            Assert.Equal(0, await first.Terminate());
        }

        await Postgres.SqlAsync(_name, "DELETE FROM customers WHERE id < 10; TRUNCATE visits; "
            + "UPDATE customers SET email = 'c1', moods = NULL WHERE id = 20; "
            + "INSERT INTO customers (email) VALUES ('')");
        await using (var second = await FollowAsync(Url(_name), Url(Copy)))
        {
            await Postgres.SqlAsync(Copy, "UPDATE customers SET p = (NULL, NULL) WHERE id = 30");
            Assert.Contains("key 30 of table public.customers differs in p\n",
                await RunAsync(0, "pipeline", "verify", _name, "--repair", "--data", Data));
            Assert.Contains("public.customers.code", await RunAsync(1, "pipeline", "cutover", _name, "--data", Data));
            await RunAsync(0, "pipeline", "alter", _name, "--allow-source-code", "--data", Data);
            Assert.Contains("It is safe to switch", await RunAsync(0, "pipeline", "cutover", _name, "--data", Data));
            Assert.Equal(0, await second.Terminate());
        }

        await RunAsync(0, "pipeline", "delete", _name, "--data", Data);
        Assert.Equal(await RowsAsync(_name), await RowsAsync(Copy));
        Assert.Equal(await DumpAsync(_name), await DumpAsync(Copy));
        Assert.Equal(302, await Postgres.ScalarAsync<long>(Copy, "SELECT nextval('customers_id_seq')"));
        Assert.Equal(0, await LeftAtTheSourceAsync());
    }

    [Fact]
    public async Task BadInputIsNamedBeforeAnythingIsChanged()
    {
        await CreateAsync("CREATE TABLE a (id int PRIMARY KEY, n int); CREATE TABLE keyless (n int); "
            + "CREATE TABLE b (id int PRIMARY KEY)");
        await Postgres.SqlAsync(Copy, "CREATE TABLE a (id int PRIMARY KEY, n smallint); INSERT INTO a VALUES (1)");
        string[] http = ["--http", servers.RegistryUrl];

        var errors = await RunAsync(2, ["replicate", Url(_name), Url(Copy), "--mask", "a.n,a.m", .. http]);
        foreach (var expected in (string[])["or give --set-replica-identity", "table public.a has rows",
            "public.a.n is integer in the source, but smallint", "public.a.n cannot be masked", "'a.m' matches no"])
            Assert.Contains(expected, errors);
        Assert.Contains("are one database", await RunAsync(2, ["replicate", Url(_name), Url(_name), .. http]));
        Assert.Contains("cannot be redis://", await RunAsync(2, "replicate", "redis://a:hunter2@b/0", Url(Copy)));
        Assert.Contains("CREATE TABLE \"public\".\"b\" (",
            await RunAsync(0, ["replicate", Url(_name), Url(Copy), "--tables", "b", "--dry-run", .. http]));
        Assert.True(await Postgres.ScalarAsync<bool>(Copy, "SELECT to_regclass('b') IS NULL"));
        Assert.Equal(0, await LeftAtTheSourceAsync());
    }

    [Fact]
    public async Task ASecondTargetSharesTheCaptureOnARunningServer()
    {
        await CreateAsync(Shop);
        var (other, second) = ($"{_name}_other", $"{_name}-2");
        await Postgres.CreateDatabaseAsync(other);
        await using var server = await MillraceServer.Start();
        string[] options = ["--tables", "cust*", "--mask", "customers.email", "--http", server.Http];
        await RunAsync(0, ["replicate", Url(_name), Url(Copy), .. options]);
        await RunAsync(0, ["replicate", Url(_name), Url(other), .. options]);
        Assert.Equal(2, await LeftAtTheSourceAsync()); // one slot and one publication
        Assert.Equal(300, await MaskedAsync(Copy));
        await RunAsync(0, ["replicate", Url(_name), Url(Copy), .. options]);
        Assert.Contains("cannot use the target",
            await RunAsync(2, ["replicate", Url(_name), $"{Url(Copy)}?sslmode=verify-full", .. options]));

        await PipelineAsync(0, "pause", second);
        await PipelineAsync(0, "delete", _name);
        await Postgres.SqlAsync(_name, "INSERT INTO customers (email) VALUES ('late')");
        Assert.Contains("paused", await PipelineAsync(0, "list"));
        await PipelineAsync(0, "resume", second);
        await Poll.Until(async () => await MaskedAsync(other) == 301, () => server.Errors);
        await Postgres.SqlAsync(other, "DELETE FROM customers WHERE id = 7");
        Assert.Contains("key 7 of table public.customers is missing", await PipelineAsync(1, "verify", second));
        await PipelineAsync(0, "resync", second);
        await Poll.Until(async () => await MaskedAsync(other) == 301, () => server.Errors);
        await PipelineAsync(0, "verify", second);
        await Postgres.SqlAsync(other, "INSERT INTO customers (id, email) VALUES (-1, 'stray')");
        Assert.Contains("Do not switch", await PipelineAsync(1, "cutover", second));
        await PipelineAsync(0, "delete", second);
        Assert.Equal(0, await LeftAtTheSourceAsync());

        Task<string> PipelineAsync(int code, params string[] words) =>
            RunAsync(code, ["pipeline", .. words, "--http", server.Http]);

        Task<long> MaskedAsync(string database) =>
            Postgres.ScalarAsync<long>(database, "SELECT count(*) FROM customers WHERE email = '***'");
    }

    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb", Explicit = true)]
    public async Task AMySqlCopyHasTheSameDefinitionsAndChecksumsAfterAKill(string product)
    {
        const string State = "SHOW CREATE TABLE customers; SHOW CREATE TABLE `order lines`; "
            + "SELECT * FROM customers ORDER BY id; SELECT * FROM `order lines` ORDER BY code";
        await using var mysql = await PrivateMySql.LeaseAsync(product);
        await mysql.ScriptAsync("""
            CREATE DATABASE copy;
            CREATE TABLE customers (id bigint unsigned AUTO_INCREMENT PRIMARY KEY, mood enum('sad','ok') DEFAULT 'ok',
              email varchar(40) COLLATE utf8mb4_bin NOT NULL UNIQUE, at timestamp(3) DEFAULT CURRENT_TIMESTAMP(3));
            CREATE TABLE `order lines` (code char(4) NOT NULL UNIQUE, customer bigint unsigned, total decimal(8,2),
              twice decimal(9,2) AS (total * 2) STORED, CONSTRAINT small CHECK (total < 1000),
              FOREIGN KEY (customer) REFERENCES customers (id) ON UPDATE CASCADE);
            INSERT INTO customers (email) VALUES ('a'), ('A'), ('gone');
            INSERT INTO `order lines` (code, customer, total) VALUES ('x', 1, 2.50), ('y', 2, NULL);
            """);
        var server = $"{product}://root@127.0.0.1:{mysql.Port}";
        string[] urls = [$"{server}/shop", $"{server}/copy"];
        Assert.Contains("--ignore-cascades",
            await RunAsync(2, ["replicate", .. urls, "--exclude", "customers", "--data", Data]));
        Assert.Contains("are one database", await RunAsync(2, "replicate", urls[0], urls[0], "--data", Data));
        await using (var first = await FollowAsync(urls))
            await first.Kill();

        await mysql.ScriptAsync("DELETE FROM customers WHERE id = 3; UPDATE `order lines` SET total = 7; "
            + "UPDATE customers SET id = 0 WHERE id = 1; ALTER TABLE customers ADD n int NOT NULL DEFAULT 5");
        await using var second = await FollowAsync(urls);
        await RunAsync(0, "pipeline", "cutover", "shop", "--data", Data);
        Assert.Equal(await mysql.ScriptAsync(State), await mysql.ScriptAsync(State, "copy"));
    }

    private async Task<ChildProcess> FollowAsync(params string[] arguments)
    {
        var command = MillraceServer.Run(["replicate", .. arguments, "--data", Data]);
        try
        {
            await Poll.Until(() => command.Errors.Split('\n').Any(line => line.Split(',', '.')[0]
                is "following" or "Stopped" or "Nothing was changed"), () => command.Errors);
            Assert.True(command.Errors.Contains("following", StringComparison.Ordinal), command.Errors);
            return command;
        }
        catch
        {
            await command.DisposeAsync();
            throw;
        }
    }

    [Fact]
    public async Task SwappedUrlsAreRefusedButChainsAndAWayBackAreNot()
    {
        const string Orders = "CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1)";
        await CreateAsync(Orders);
        var (before, after) = ($"{_name}_before", $"{_name}_after");
        await Postgres.CreateDatabaseAsync(before);
        await Postgres.CreateDatabaseAsync(after);
        await Postgres.SqlAsync(before, Orders);
        await using var server = await MillraceServer.Start();
        await server.RunAsync(0, "replicate", Url(_name), Url(Copy));
        await server.RunAsync(0, "replicate", Url(Copy), Url(after));

        var alias = Url(_name).Replace("127.0.0.1", "localhost", StringComparison.Ordinal);
        string[][] mistakes =
            [[Url(Copy), Url(_name)], [Url(Copy), alias, "--adopt"], [Url(after), Url(_name), "--adopt", "--dry-run"]];
        foreach (var mistake in mistakes)
        {
            var refusal = await server.RunAsync(2, ["replicate", .. mistake]);
            Assert.Contains($"is the source of pipeline {_name},", refusal);
            Assert.DoesNotContain("--adopt", refusal);
        }

        Assert.Contains($"Fix: this target is the source of pipeline {_name}, so check",
            await server.RunAsync(2, "replicate", Url(before), Url(_name)));
        await server.RunAsync(0, "replicate", Url(before), Url(_name), "--adopt", "--dry-run");
        await Postgres.SqlAsync(Copy, "CREATE TABLE own (id int PRIMARY KEY)");
        await server.RunAsync(0, "replicate", Url(Copy), Url(_name), "--tables", "own", "--dry-run");
        await Postgres.SqlAsync(Copy, "DROP TABLE own");
        await server.RunAsync(0, "pipeline", "delete", Copy);
        await server.RunAsync(0, "pipeline", "cutover", _name);
        await server.RunAsync(0, "replicate", Url(Copy), Url(_name), "--adopt", "--dry-run");
        await server.RunAsync(0, "pipeline", "delete", _name);
    }

    [Fact]
    public async Task MistakesOfTheFirstHourGetOneClearMessage()
    {
        await CreateAsync("CREATE TABLE orders (id int PRIMARY KEY)");
        var sql = $"127.0.0.1:{FreePort.Next()}";
        await using var server = await MillraceServer.Start("--compatibility", "0.7", "--sql", sql);

        var missing = await server.RunAsync(2, "replicate", Url(_name), Url($"{_name}_missing"));
        Assert.Contains("in the target's URL. If the database does not exist, create it", missing);
        Task<string> Create(string tables) =>
            RunAsync(1, "sql", "--sql", sql, $"CREATE SOURCE s FROM '{Url(_name)}' FOR TABLES ({tables})");
        Assert.Matches(@"^[^;\n]*'ordrs' matches no table[^;\n]*Did you mean orders\?\n$", await Create("ordrs"));
        Assert.DoesNotContain(@"\n", await Create("ordrs, other"));

        var dryRun = await server.RunAsync(0, "replicate", Url(_name), Url(Copy), "--dry-run");
        var created = await server.RunAsync(0, "replicate", Url(_name), Url(Copy));
        foreach (var advice in new[] { "none is needed now", "this is harmless" })
        {
            Assert.Contains(advice, dryRun);
            Assert.DoesNotContain(advice, created);
        }

        Assert.Contains("warning: max_slot_wal_keep_size", created);
        await server.RunAsync(0, "pipeline", "delete", _name);
    }

    private string Url(string database) => $"postgresql://postgres:hunter2@127.0.0.1:{Postgres.Port}/{database}";

    private async Task CreateAsync(string schema)
    {
        servers.Require();
        await Postgres.CreateDatabaseAsync(_name);
        await Postgres.CreateDatabaseAsync(Copy);
        await Postgres.SqlAsync(_name, schema);
    }

    private Task<string> RowsAsync(string database) => Postgres.ScalarAsync<string>(database, ShopRows);

    private Task<long> LeftAtTheSourceAsync() => Postgres.ScalarAsync<long>(_name, "SELECT count(*) + "
        + "(SELECT count(*) FROM pg_publication) FROM pg_replication_slots WHERE database = current_database()");

    /// <summary>The schema as pg_dump prints it, without its random key for psql.</summary>
    private async Task<string> DumpAsync(string database) => string.Join('\n', (await ChildProcess.Run("",
            Path.Combine(PrivatePostgres.Binaries()!, "pg_dump"), "-s", "--no-publications",
            "-T", "millrace_pipelines", Url(database)))
        .Split('\n').Where(line => !line.StartsWith('\\')));
}
