using Millrace.Client;
using Millrace.Connect;
using Millrace.Connect.Sinks;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>One database of each product for all tests of a class, started when it is first needed.</summary>
public sealed class Databases(Servers servers) : IAsyncDisposable
{
    private readonly Dictionary<string, SqlTarget> _targets = [];

    internal async Task<SqlTarget> OfAsync(string product)
    {
        if (_targets.TryGetValue(product, out var target))
            return target;
        if (product != "postgres")
            return _targets[product] = new MySqlTarget(await PrivateMySql.StartAsync(product), Delivery.Keyed);
        servers.Require();
        var name = "sink" + Guid.NewGuid().ToString("N")[..8];
        await servers.Postgres.CreateDatabaseAsync(name);
        return _targets[product] = new PostgresTarget(servers.Postgres, Delivery.Keyed, name, owns: false);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var target in _targets.Values)
            await target.DisposeAsync();
    }
}

/// <summary>The relational sink's tasks against real PostgreSQL, MySQL and MariaDB.</summary>
public sealed partial class WritingTests(Databases databases) : IClassFixture<Databases>
{
    private const string Toast = ContractRow.Unavailable;

    public static TheoryData<string> Products => ["postgres", "mysql", "mariadb"];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Products))]
    public async Task CreatesColumnsForLogicalTypesAndKeepsTheirValues(string product)
    {
        var target = await databases.OfAsync(product);
        await using var rig = new JdbcRig(target, "value.converter.schemas.enable=true");
        var record = rig.Record(1, TypedRow.Json());
        await rig.WriteAsync(record);
        await rig.WriteAsync([.. Enumerable.Range(2, 300).Select(id => rig.Record(id, TypedRow.Json(added: true)))]);

        var isPostgres = product == "postgres";
        string[] columns =
        [
            "tiny", "big", "single", "wide", "words", "price", "day", "iso_day", "clock", "milli", "micro", "nano",
            "born", "uid", "doc", "markup", "mood", "nothing", "flag", "ratio", "zoned", "span",
            .. isPostgres ? (string[])["raw", "bits", "list"] : ["HEX(raw)", "BIN(bits)", "ST_SRID(place)"],
        ];
        string[] expected =
        [
            "-128", "9223372036854775807", "1.1", "1e-300", "a'b\\\n😀", "123456789012345678.90", "1969-12-31",
            "2024-02-29", "12:34:56.789012", "2023-11-14 22:13:20.123" + (isPostgres ? "" : "000"),
            "1969-12-31 23:59:59.999999", "2023-11-14 22:13:20.123456", "1999", "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11",
            "{\"n\": 9007199254740993}", "<a/>", "a,b", "NULL",
            .. isPostgres
                ? (string[])["true", "-12.345", "2039-12-31 23:30:00.25+00", "25:00:00.000001", @"\x00ff27",
                    "1000000001", "{1,NULL}"]
                : ["1", "-12.345".PadRight(34, '0'), "2039-12-31 23:30:00.250000", "90000000001", "00FF27",
                    "1000000001", "4326"],
        ];
        var select = string.Join(
            ", ", columns.Select((c, i) => $"CAST({c} AS {(isPostgres ? "text" : "CHAR")}) AS c{i}"));
        Assert.Equal(
            [string.Join('|', expected)], await target.LinesAsync($"SELECT DISTINCT {select} FROM {rig.Table}"));
        Assert.Equal(["it's new|5", "set|6"],
            await target.LinesAsync($"SELECT status, amount FROM {rig.Table} WHERE id < 3 ORDER BY id"));

        Assert.Empty(await rig.DifferencesAsync(record));
        await target.QueryAsync($"UPDATE {rig.Table} SET big = big - 1, words = UPPER(words), nothing = 7, day = NULL");
        Assert.Equal(["big", "words", "day", "nothing"], await rig.DifferencesAsync(record));

        // A cast to these types gives what they store, but that is not the record's value.
        await target.QueryAsync($"ALTER TABLE {rig.Table} " + (isPostgres
            ? "ALTER wide TYPE numeric(9,2), ALTER clock TYPE time(3), ALTER micro TYPE timestamp(0)"
            : "MODIFY wide decimal(9,2), MODIFY clock time(3), MODIFY micro datetime(0)"));
        Assert.Equal(["big", "wide", "words", "day", "clock", "micro", "nothing"], await rig.DifferencesAsync(record));
    }

    [Theory]
    [MemberData(nameof(Products))]
    public async Task RefusesValuesThatWouldChangeAndAppliesNothingOfTheirBatch(string product)
    {
        var target = await databases.OfAsync(product);
        await using var rig = new JdbcRig(target, "schema.evolution=none");
        await target.QueryAsync($"CREATE TABLE {rig.Table} (id int PRIMARY KEY, code varchar(3), n smallint, "
            + "price decimal(5,2), day date, must int NOT NULL DEFAULT 0)");
        (string Field, string Json)[] wrong =
        [
            ("code", "\"abcd\""), ("n", "1.5"), ("n", "40000"), ("n", "\"1; DROP TABLE x\""), ("price", "1.005"),
            ("day", "190101"), ("day", "\"2023-02-30\""), ("must", "null"), ("unknown", "1"), (new('c', 65), "1"),
        ];
        foreach (var (field, json) in wrong)
        {
            var record = rig.Record(2, $"{{\"{field}\":{json}}}");
            await rig.RefusedAsync(rig.Record(1, """{"code":"ok"}"""), record);
            Assert.Equal(field, (await rig.RefusedAsync(record)).Field);
        }
        Assert.Contains("no key", (await rig.RefusedAsync(rig.Record(null, "{}"))).Message, StringComparison.Ordinal);
        Assert.Empty(await target.LinesAsync($"SELECT id FROM {rig.Table}"));

        await rig.WriteAsync(rig.Record(3, """{"code":"日本😀","price":1.500,"unknown":null}"""));
        Assert.Equal(["3|日本😀|1.50"], await target.LinesAsync($"SELECT id, code, price FROM {rig.Table}"));
    }

    [Theory]
    [InlineData("postgres", true)]
    [InlineData("postgres", false)]
    [InlineData("mysql", true)]
    public async Task ToastValuesFollowAChangedKeyOrTheRecordIsRefused(string product, bool deletes)
    {
        var target = await databases.OfAsync(product);
        await using var rig = new JdbcRig(target, $"delete.enabled={(deletes ? "true" : "false")}",
            "conversion.losses.allowed=guess");
        var isPostgres = product == "postgres";
        await target.QueryAsync($"CREATE TABLE {rig.Table} (id int PRIMARY KEY, body text, doc json, "
            + $"raw {(isPostgres ? "bytea" : "blob")})");
        SinkRecord Whole(int id, string body) => rig.Record(id, $$"""{"body":"{{body}}","doc":"[1]","raw":"AFw="}""");
        SinkRecord Partial(int id, params (string, string)[] headers) =>
            rig.Record(id, $$"""{"body":"{{Toast}}","doc":"{{Toast}}","raw":"{{Toast}}"}""", headers);
        SinkRecord Leave(int id, int to) => rig.Record(id, null, ("__debezium.newkey", $$"""{"id":{{to}}}"""));
        SinkRecord Arrive(int id, int from) => Partial(id, ("__debezium.oldkey", $$"""{"id":{{from}}}"""));

        await rig.WriteAsync(Whole(1, "it's"), Whole(2, "two"), Whole(3, "old"), Whole(4, "four"));
        await rig.WriteAsync(Leave(1, 5), Leave(1, 5), Arrive(5, 1), Leave(5, 11), Arrive(11, 5), Partial(11),
            Whole(3, "new"), Leave(3, 13), Arrive(13, 3), Leave(2, 12));
        var arrival = Arrive(12, 2);
        Assert.Equal("body", (await rig.RefusedAsync(arrival, Partial(20))).Field);
        await rig.WriteAsync(arrival);
        await rig.RefusedAsync(Leave(4, 14), Arrive(21, 9));
        if (deletes)
            await rig.RefusedAsync(rig.Record(4, null), Partial(4));

        Assert.Equal(["11|it's|[1]|005c", "12|two|[1]|005c", "13|new|[1]|005c"], await target.LinesAsync(
            $"SELECT id, body, doc, {(isPostgres ? "encode(raw, 'hex')" : "LOWER(HEX(raw))")} FROM {rig.Table} "
            + "WHERE id > 10 ORDER BY id"));
        Assert.Equal([deletes ? "4" : "8"], await target.LinesAsync($"SELECT COUNT(*) FROM {rig.Table}"));
    }

    [Theory]
    [MemberData(nameof(Products))]
    public async Task UpsertsOnlyByItsKeyAndKeepsToastColumns(string product)
    {
        var target = await databases.OfAsync(product);
        await using var rig = new JdbcRig(target);
        await target.QueryAsync($"CREATE TABLE {rig.Table} (id bigint PRIMARY KEY, mail varchar(9) UNIQUE, body text, "
            + "doc json NOT NULL, twice bigint GENERATED ALWAYS AS (id * 2) STORED)");
        SinkRecord Row(long id, string mail, string body = "b", string doc = "[1]") =>
            rig.Record(id, $$"""{"mail":"{{mail}}","body":"{{body}}","doc":"{{doc}}","twice":0}""");
        const long Even = 1L << 53;

        await rig.WriteAsync([.. Enumerable.Range(0, 300).Select(i => Row(Even + i, $"m{i}"))]);
        await rig.WriteAsync([.. Enumerable.Range(0, 301).Select(i => Row(Even + i, $"m{i}", "again"))]);
        await rig.RefusedAsync(Row(1, "m0"));
        await rig.WriteAsync(Row(Even, "kept", Toast, Toast), rig.Record(Even + 1, null), Row(2, "m1"),
            Row(3, "x", "first"), Row(3, "y", Toast));

        Assert.Equal(
            ["2|m1|b|4", "3|y|first|6", $"{Even}|kept|again|{2 * Even}", $"{Even + 2}|m2|again|{2 * Even + 4}"],
            await target.LinesAsync($"SELECT id, mail, body, twice FROM {rig.Table} ORDER BY id LIMIT 4"));
        Assert.Equal(["302"], await target.LinesAsync($"SELECT COUNT(*) FROM {rig.Table}"));
    }

    [Theory]
    [MemberData(nameof(Products))]
    public async Task SuccessorEndsTheTransactionOfAStuckTaskAndFencesIt(string product)
    {
        var target = await databases.OfAsync(product);
        await using var rig = new JdbcRig(target, "insert.mode=insert");
        await rig.WriteAsync(rig.Record(1, "{}"));
        var (second, stored) = await rig.OpenAsync();
        await using var stuck = second;
        Assert.Equal(1, stored);
        await Assert.ThrowsAsync<SinkUnavailableException>(() => rig.WriteAsync(rig.Record(2, "{}")));

        // The second task locks its offset, and then waits for a row of another transaction.
        await using var holder = target.Connection();
        await holder.OpenAsync(Cancellation);
        await using var hold = holder.CreateCommand();
        hold.CommandText = $"BEGIN; INSERT INTO {rig.Table} VALUES (3)";
        await hold.ExecuteNonQueryAsync(Cancellation);
        var writing = stuck.WriteAsync(new SinkBatch([rig.Record(3, "{}")], [new(rig.Partition, 1, 3)]), Cancellation);
        await Poll.Until(async () => await target.LinesAsync(product == "postgres"
            ? $"SELECT 1 FROM pg_stat_activity WHERE query LIKE 'INSERT INTO \"{rig.Table}%' AND state = 'active'"
            : $"SELECT 1 FROM information_schema.processlist WHERE info LIKE 'INSERT INTO `{rig.Table}%'") is [_],
            () => "the second task does not write");

        var (third, after) = await rig.OpenAsync();
        await using var successor = third;
        Assert.Equal(1, after);
        await Assert.ThrowsAsync<SinkUnavailableException>(() => writing);
        await successor.SetOffsetsAsync(new Dictionary<TopicPartition, long?> { [rig.Partition] = null }, Cancellation);
        var (fourth, reset) = await rig.OpenAsync();
        await fourth.DisposeAsync();
        Assert.Null(reset);
        Assert.Equal(["1"], await target.LinesAsync($"SELECT id FROM {rig.Table}"));
    }

    [Theory]
    [InlineData("insert.mode=update", "1|b")]
    [InlineData("insert.mode=upsert", "1|b 2|d 3|e")]
    [InlineData("delete.enabled=false", "1|b 2|d 3|e 4|old")]
    [InlineData("field.exclude.list=v", "1|old 2|NULL 3|NULL")]
    [InlineData("primary.key.mode=record_value,primary.key.fields=id", "1|b 2|d 3|e 4|old")]
    [InlineData("primary.key.mode=record_header,primary.key.fields=id", "1|b 2|d 3|e")]
    public async Task AppliesChangesInOrderAsTheModeSays(string properties, string rows)
    {
        var target = await databases.OfAsync("postgres");
        await using var rig = new JdbcRig(target, properties.Split(','));
        await target.QueryAsync($"CREATE TABLE {rig.Table} (id int PRIMARY KEY, v text); "
            + $"INSERT INTO {rig.Table} VALUES (1, 'old'), (2, 'old'), (4, 'old')");
        SinkRecord Change(int id, string? v) =>
            rig.Record(id, v is null ? null : $$"""{"id":{{id}},"v":"{{v}}"}""", ("id", $"{id}"));
        await rig.WriteAsync(
            Change(1, "a"), Change(1, "b"), Change(2, null), Change(2, "d"), Change(3, "e"), Change(4, null));
        Assert.Equal(rows.Split(' '), await target.LinesAsync($"SELECT * FROM {rig.Table} ORDER BY id"));
        Assert.Equal(properties == "delete.enabled=false", rig.Log.Exists(line => line.StartsWith("Skipped a delete")));
    }

    [Fact]
    public async Task WritesInstantsInTheZoneAndLeavesLocalTimesAlone()
    {
        var target = await databases.OfAsync("postgres");
        await using var rig = new JdbcRig(target, "value.converter.schemas.enable=true", "use.time.zone=Asia/Tokyo",
            "field.include.list=milli,nano,zoned");
        await target.QueryAsync($"CREATE TABLE {rig.Table} (id int, milli timestamp, nano timestamp, zoned timestamp)");
        await rig.WriteAsync(rig.Record(1, TypedRow.Json()));
        Assert.Equal(["(1,\"2023-11-15 07:13:20.123\",\"2023-11-14 22:13:20.123456\",\"2040-01-01 08:30:00.25\")"],
            await target.LinesAsync($"SELECT t::text FROM {rig.Table} t"));
    }

    [Fact]
    public async Task NamesTablesAndColumnsAndKeysByCoordinates()
    {
        var target = await databases.OfAsync("postgres");
        await target.QueryAsync("CREATE SCHEMA copies");
        await using var rig = new JdbcRig(target, "collection.name.format=Copies.X_${source.table}",
            "primary.key.mode=kafka", "delete.enabled=false", "column.naming.style=snake_case");
        await rig.WriteAsync(rig.Record(1, """
            {"before":null,"after":{"firstName":"a","n":1.50},"source":{"connector":"x","table":"a.\"b"},"op":"c"}
            """));
        Assert.Equal([$"{rig.Table}|0|0|a|1.50"], await target.LinesAsync(
            "SELECT __connect_topic, __connect_partition, __connect_offset, first_name, n FROM copies.\"x_a.\"\"b\""));

        await using var own = new JdbcRig(target, "collection.name.format=millrace_sink_offsets");
        await own.RefusedAsync(own.Record(1, """{"next_offset":0}"""));
        await using var tooLong = new JdbcRig(target, $"collection.name.format={new string('n', 64)}");
        Assert.Contains("63 bytes", (await tooLong.RefusedAsync(tooLong.Record(1, """{"n":0}"""))).Message,
            StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Products))]
    public async Task TheRemedyForADroppedNotNullColumnWorks(string product)
    {
        var target = await databases.OfAsync(product);
        await using var rig = new JdbcRig(target);
        await target.QueryAsync($"CREATE TABLE {rig.Table} (id bigint PRIMARY KEY, n varchar(5) NOT NULL, v bigint)");
        var record = rig.Record(1, """{"v":7}""");
        var refused = await Assert.ThrowsAsync<SinkRecordException>(() => rig.WriteAsync(record));
        await target.QueryAsync(refused.Remedy!.Split(", run ")[1]);
        await rig.WriteAsync(record);
        Assert.Single(await target.QueryAsync($"SELECT id FROM {rig.Table} WHERE v = 7 AND n IS NULL"));
    }

    [Theory]
    [MemberData(nameof(Products))]
    public async Task PreflightNamesWhatIsMissing(string product)
    {
        var target = await databases.OfAsync(product);
        await using var rig = new JdbcRig(target, "schema.evolution=none");
        Assert.Equal(["table_missing"], (await rig.PreflightAsync()).Select(finding => finding.Name));
        var missing = await Assert.ThrowsAsync<ConnectorException>(() => rig.WriteAsync(rig.Record(1, "{}")));
        await target.QueryAsync(missing.Remedy.Split("create it: ")[1]);
        Assert.Empty(await rig.PreflightAsync());

        var user = product == "postgres" ? $"{rig.Table}u" : $"{rig.Table}u@'127.0.0.1'";
        await target.QueryAsync($"CREATE USER {user}; GRANT SELECT, INSERT, DELETE ON {rig.Table} TO {user}; "
            + $"GRANT SELECT, INSERT, UPDATE ON millrace_sink_offsets TO {user}");
        await using var limited = new JdbcRig(target.Url, $"{rig.Table}u", $"topics={rig.Table}");
        Assert.Equal(
            $"the user lacks UPDATE on table {rig.Table}", Assert.Single(await limited.PreflightAsync()).Problem);

        await using var stranger = new JdbcRig(target.Url, "nobody");
        Assert.StartsWith(
            "cannot log in", (await Assert.ThrowsAsync<ConnectorException>(stranger.PreflightAsync)).Message);
        await using var away =
            new JdbcRig($"{target.Url.Split("//")[0]}//127.0.0.1:{FreePort.Next()}/shop", "x");
        await Assert.ThrowsAsync<SinkUnavailableException>(away.PreflightAsync);
    }

    [Fact]
    public async Task TasksShareOneServerSessionOfPgBouncer()
    {
        var target = await databases.OfAsync("postgres");
        var port = FreePort.Next();
        await using var pooler = await PgBouncer.StartAsync(new Uri(target.Url[5..]), port, resets: true);

        await using var first = new JdbcRig($"jdbc:postgresql://127.0.0.1:{port}/pooled", "postgres");
        await using var second = new JdbcRig($"jdbc:postgresql://127.0.0.1:{port}/pooled", "postgres");
        foreach (var rig in (JdbcRig[])[first, second, first])
            await rig.WriteAsync([.. Enumerable.Range(0, 300).Select(id => rig.Record(id, "{}")), rig.Record(0, null)]);
        Assert.Equal(["299", "299"], await target.LinesAsync(
            $"SELECT COUNT(*) FROM {first.Table} UNION ALL SELECT COUNT(*) FROM {second.Table}"));
    }

    [Fact]
    public async Task RefusesAnEngineWithoutTransactions()
    {
        var target = await databases.OfAsync("mariadb");
        await using var rig = new JdbcRig(target);
        await target.QueryAsync($"CREATE TABLE {rig.Table} (id int PRIMARY KEY) ENGINE=MyISAM");
        var refusal = await Assert.ThrowsAsync<ConnectorException>(() => rig.WriteAsync(rig.Record(1, "{}")));
        Assert.Equal($"ALTER TABLE `{rig.Table}` ENGINE=InnoDB;", refusal.Remedy);
    }
}
