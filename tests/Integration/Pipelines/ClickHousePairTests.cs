using Millrace.Integration.Connect;
using Millrace.Integration.Faults;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Pipelines from PostgreSQL to ClickHouse. Each database prints its own rows.</summary>
public sealed class ClickHousePairTests(Servers servers)
{
    private const string Hex = "lower(hex(@))", Text = "toString(@)";
    private const string Instant = "'0001-01-01'::timestamp + random() * 3652000 * interval '1 day'";
    private const string Micros = "to_char(@, 'YYYY-MM-DD HH24:MI:SS.US')";

    private static readonly Column[] Columns =
    [
        new("int2", "random() * 65535 - 32768"),
        new("int8", "('x' || md5(random()::text))::bit(64)"),
        new("bool", "random() < 0.5"),
        new("float4", "(random() - 0.5) * 10 ^ (random() * 60 - 30)", "encode(float4send(@), 'hex')",
            "lower(hex(reverse(reinterpretAsFixedString(@))))"),
        new("float8", "(ARRAY['Infinity', '-0', random() * 10 ^ (random() * 600 - 300)])[n % 3 + 1]",
            "encode(float8send(@), 'hex')", "lower(hex(reverse(reinterpretAsFixedString(@))))"),
        new("numeric(9, 2)", "(random() - 0.5) * 1e7", "trim_scale(@)"),
        new("numeric(38, 10)", "(random() - 0.5)::numeric * 1e28 / 7", "trim_scale(@)"),
        new("numeric", "round((random() - 0.5)::numeric * 1e37, n % 38) / 7", "trim_scale(@)"),
        new("numeric(90, 3)", "CASE n % 9 WHEN 0 THEN 'NaN' ELSE random()::numeric * 1e86 / 7 END"),
        new("text", "chr(1 + (random() * 50000)::int) || E'\\t\\\\N''\\n'", "encode(textsend(@), 'hex')", Hex),
        new("bytea", "decode(md5(random()::text), 'hex')", "encode(@, 'hex')", Hex),
        new("uuid", "md5(random()::text)"),
        new("date", "'1900-01-01'::date + (random() * 146096)::int"),
        new("timestamp", Instant, Micros),
        new("timestamptz", $"({Instant}) AT TIME ZONE 'UTC'", Micros.Replace("@", "@ AT TIME ZONE 'UTC'")),
        new("time", Instant),
        new("jsonb", "jsonb_build_object('n', 9007199254740993 + n, 'none', null)"),
        new("int4[]", "(ARRAY[n, NULL, -n])[1:n % 4]", "translate(@::text, '{}', '[]')", $"if(_has_@, {Text}, NULL)"),
    ];

    private readonly string _name = "c" + Guid.NewGuid().ToString("N")[..8];

    [Fact]
    public async Task RandomValuesAreEqualAndAnUnfitOneStopsUntilItsColumnIsWidened()
    {
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var server = await MillraceServer.Start();
        await ReplicateAsync(server, target,
            $"CREATE TABLE t (id int PRIMARY KEY, {List(column => $"@ {column.Type}")}); {Insert(1, 200)}");

        await ChangeAsync(server, Insert(201, 400));
        await CompareAsync();

        var date = $"c{Array.FindIndex(Columns, column => column.Type == "date")}";
        await servers.Postgres.SqlAsync(_name, $"UPDATE t SET {date} = '9999-12-31' WHERE id = 1");
        var remedy = $"ALTER TABLE `t` MODIFY COLUMN `{date}` Nullable(String)";
        Assert.Contains(remedy, await server.RunAsync(1, "pipeline", "verify", _name));
        Assert.Contains("""with key {"id":1}""", await server.RunAsync(1, "pipeline", "verify", _name, "--repair"));
        await target.QueryAsync(remedy);
        await server.RunAsync(0, "pipeline", "verify", _name, "--repair");
        await CompareAsync();
        await server.RunAsync(0, "pipeline", "delete", _name);

        async Task CompareAsync() => Assert.Equal(
            await LinesAsync(List(column => $"coalesce(({column.InSource})::text, '-')"), "t"),
            await target.QueryAsync(
                $"SELECT {List(column => $"ifNull({column.InTarget}, '-')")} FROM t FINAL ORDER BY id FORMAT TSVRaw"));

        static string List(Func<Column, string> text) =>
            string.Join(", ", Columns.Select((column, i) => text(column).Replace("@", $"c{i}")));

        static string Insert(int first, int last) => $"""
            SELECT setseed(sin({FaultRun.Seed + first}));
            INSERT INTO t SELECT n, {List(it => $"CASE WHEN random() < 0.9 THEN ({it.Random})::{it.Type} END")}
            FROM generate_series({first}, {last}) n
            """;
    }

    [Fact]
    public async Task AUsersOrderSurvivesChangedKeysMigrationsAndCopies()
    {
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var server = await MillraceServer.Start();
        await target.QueryAsync("""
            CREATE TABLE own (id Int32, state LowCardinality(String), _version UInt64, _is_deleted UInt8)
            ENGINE = ReplacingMergeTree(_version, _is_deleted) ORDER BY (state, id)
            """);
        await target.QueryAsync("CREATE MATERIALIZED VIEW seen ENGINE = Log AS SELECT id FROM own");
        await ReplicateAsync(server, target, ForBoth("""
            CREATE TABLE @ (id int PRIMARY KEY, state text, body text, tags text[], n int NOT NULL, old int);
            ALTER TABLE @ ALTER body SET STORAGE EXTERNAL;
            INSERT INTO @ SELECT n, 'new', repeat(n::text, 5000), '{a}', n FROM generate_series(1, 5) n
            """));
        Assert.Equal("5", await target.QueryAsync("SELECT count() FROM seen"));
        const string Ids = "SELECT uuid FROM system.tables WHERE name IN ('own', 'plain') ORDER BY name";
        var ids = await target.QueryAsync(Ids);

        await CheckAsync("""
            UPDATE @ SET state = 'paid' WHERE id < 3; UPDATE @ SET id = id + 10 WHERE id IN (2, 3);
            UPDATE @ SET id = 3 WHERE id = 12; DELETE FROM @ WHERE id = 4
            """);
        await CheckAsync("""
            ALTER TABLE @ RENAME tags TO labels; ALTER TABLE @ ADD more int[], ALTER n DROP NOT NULL;
            UPDATE @ SET n = NULL, more = '{}' WHERE id = 1
            """);
        await CheckAsync("ALTER TABLE @ DROP old; UPDATE @ SET n = 1 WHERE id = 1");
        Assert.Equal(ids, await target.QueryAsync(Ids));
        await CheckAsync("ALTER TABLE @ ALTER n TYPE text USING n + 1; UPDATE @ SET state = 'sent' WHERE id = 5");
        await CheckAsync("ALTER TABLE @ ADD _has_labels bool; UPDATE @ SET labels = NULL WHERE id = 1");
        await target.QueryAsync("ALTER TABLE plain DROP COLUMN state");
        await CheckAsync("UPDATE @ SET state = 'lost' WHERE id = 1");
        await CheckAsync("TRUNCATE @; INSERT INTO @ VALUES (7, 'new', 'short')");

        Assert.Equal("state, id", await target.QueryAsync("SELECT sorting_key FROM system.tables WHERE name = 'own'"));
        Assert.Equal("1", await target.QueryAsync("SELECT count() FROM seen WHERE id = 7"));
        Assert.Contains("materialized views have not seen: seen", server.Errors);
        await server.RunAsync(0, "pipeline", "delete", _name);

        async Task CheckAsync(string sql)
        {
            await ChangeAsync(server, ForBoth(sql));
            foreach (var table in (string[])["own", "plain"])
                Assert.Equal(await LinesAsync("id, state, body", table),
                    await target.QueryAsync($"SELECT id, state, body FROM {table} FINAL ORDER BY id"));
        }

        static string ForBoth(string sql) => $"{sql.Replace("@", "own")}; {sql.Replace("@", "plain")}";
    }

    private Task<string> LinesAsync(string values, string table) => servers.Postgres.ScalarAsync<string>(
        _name, $@"SELECT string_agg(concat_ws(E'\t', {values}), E'\n' ORDER BY id) FROM {table}");

    private async Task ChangeAsync(MillraceServer server, string sql)
    {
        await servers.Postgres.SqlAsync(_name, sql);
        await server.RunAsync(0, "pipeline", "verify", _name);
    }

    private async Task ReplicateAsync(MillraceServer server, ClickHouseTarget target, string schema)
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync(_name);
        await servers.Postgres.SqlAsync(_name, schema);
        await server.RunAsync(0, "replicate", $"postgresql://postgres@127.0.0.1:{servers.Postgres.Port}/{_name}",
            target.UrlOf(), "--no-topics", "--allow-drops");
    }

    /// <summary>A type with expressions for a random value and for its text, in which @ is the column.</summary>
    private sealed record Column(string Type, string Random, string InSource = "@", string InTarget = Text);
}
