using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Jdbc.Polling;
using Millrace.Integration.Capture;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Jdbc;

namespace Millrace.Integration.Polling;

/// <summary>
/// The polling source against real databases. A number is that of a report in confluentinc/kafka-connect-jdbc. A test
/// shows that no row is repeated by writing one more, and reading the topic once that has arrived.
/// </summary>
public sealed class PollingTests(Databases databases, Servers servers) : IClassFixture<Databases>
{
    private const string ByTime = "timestamp.column.name=at";
    private const string ById = "incrementing.column.name=id";

    /// <summary>The microseconds of the .sql files, which Confluent's connector drops with PROLEPTIC_GREGORIAN.
    /// </summary>
    private static readonly Dictionary<string, string> Dropped = new()
    {
        ["changed=1719829845123000"] = "changed=1719829845123456",
        ["instant=1704049200000000"] = "instant=1704049200000001",
    };

    public static TheoryData<string> Products => ["postgres", "mysql"];

    /// <summary>Recorded from Confluent's 10.10 (388d41d6) with pgjdbc 42.7.13 and Connector/J 9.1.0.</summary>
    [Theory]
    [MemberData(nameof(Products))]
    public async Task RecordsAndOffsetsEqualThoseOfConfluentsConnector(string product)
    {
        var data = Checkout.File("tests", "Data", "jdbc-source", product);
        var database = await databases.OfAsync(product);
        await database.QueryAsync(File.ReadAllText(data + ".sql"));
        foreach (var recorded in File.ReadAllLines(data + ".jsonl").Select(line => JsonNode.Parse(line)!))
        {
            await using var rig = Rig(database, "table.whitelist=kinds", "mode=timestamp+incrementing",
                "timestamp.column.name=changed", "value.converter.schemas.enable=true",
                "conversion.losses.allowed=rounding");
            await rig.StartAsync([.. recorded["properties"]!.AsObject().Select(p => $"{p.Key}={p.Value}")]);
            var records = await rig.RecordsAsync(rig.Name + "kinds", 3);
            var values = records.ConvertAll(record => JsonNode.Parse(record.Value!)!);
            Assert.Equal(Members(recorded["schema"]!["fields"]!), Members(values[0]["schema"]!["fields"]!));
            Assert.Equal("kinds", (string?)values[0]["schema"]!["name"]);
            var expected = recorded["rows"]!.AsArray().SelectMany(row => Members(row!));
            Assert.Equal(expected.Select(member => Dropped.GetValueOrDefault(member, member)),
                values.SelectMany(value => Members(value["payload"]!)));
            Assert.All(records, record => Assert.Null(record.Key));

            var stored = TopicReader.Read(servers.Bootstrap, [$"offsets-{rig.Name}"])[^1];
            Assert.Equal($"{recorded["offsetKey"]}", stored.Key!.Replace(rig.Name, "NAME", StringComparison.Ordinal));
            Assert.All(recorded["offset"]!.AsObject(),
                member => Assert.Equal($"{member.Value}", $"{JsonNode.Parse(stored.Value!)![member.Key]}"));
            if (!recorded["properties"]!.AsObject().ContainsKey("date.calendar.system"))
                await rig.FindingAsync("julian_date");
        }

        static IEnumerable<string> Members(JsonNode node) => node is JsonArray items
            ? items.Select(item => item!.ToJsonString())
            : node.AsObject().Select(member => $"{member.Key}={Text(member.Value)}");

        // Java prints a large double with an exponent.
        static string? Text(JsonNode? value) => value?.GetValueKind() == JsonValueKind.Number
            ? $"{decimal.Parse(value.ToJsonString(), NumberStyles.Float, CultureInfo.InvariantCulture)}"
            : value?.ToJsonString();
    }

    /// <summary>#541: rows at or before 1970. #99, #712: the last row repeats. #971: a LIMIT, here within a time.
    /// </summary>
    [Theory]
    [MemberData(nameof(Products))]
    public async Task EveryRowIsReadOnceWhateverItsOffset(string product)
    {
        var database = await CreateAsync(product, "edges", """
            (-5, '1969-12-31 23:59:59.999999'), (-1, '1970-01-01'), (0, '2020-01-01 00:00:00.000001'),
            (1, '2020-01-01 00:00:00.000001'), (2, '2020-01-01 00:00:00.000001'), (3, '2020-01-01 00:00:00.000002')
            """);
        string[] common = ["table.whitelist=edges", "timestamp.granularity=micros_long", "query.suffix=LIMIT 2"];
        await using var byTime = Rig(database, [.. common, "mode=timestamp", ByTime, "batch.max.rows=1"]);
        await using var byId = Rig(database, [.. common, "mode=incrementing", ById]);
        await using var byBoth = Rig(database, [.. common, "mode=timestamp+incrementing", ByTime, ById]);
        RecordRig[] rigs = [byTime, byId, byBoth];
        await Task.WhenAll(rigs.Select(rig => rig.StartAsync()));
        await Task.WhenAll(rigs.Select(rig => IdsAsync(rig, "edges", 6)));
        await Task.WhenAll(rigs.Select(rig => rig.StartAsync()));
        await database.QueryAsync("UPDATE edges SET at = '2021-01-01' WHERE id = 1; "
            + "INSERT INTO edges VALUES (4, '2022-01-01')");

        Assert.Equal([-5, -1, 0, 1, 1, 2, 3, 4], (await IdsAsync(byTime, "edges", 8)).Order());
        Assert.Equal([-5, -1, 0, 1, 2, 3, 4], await IdsAsync(byId, "edges", 7));
        Assert.Equal([-5, -1, 0, 1, 2, 3, 1, 4], await IdsAsync(byBoth, "edges", 8));
    }

    /// <summary>#598, #1093, #1239: a stop among the rows of one timestamp. Here a refused value causes it.</summary>
    [Fact]
    public async Task AStopAmongEqualTimestampsLosesAndRepeatsNothing()
    {
        var database = await databases.OfAsync("postgres");
        await database.QueryAsync("""
            CREATE TABLE equal AS SELECT id, timestamp '2020-01-01' + id / 3000 * interval '1 s' AS at,
                CASE id WHEN 8900 THEN numeric 'NaN' ELSE 1 END::numeric(5,0) AS n FROM generate_series(0, 8999) id
            """);
        await using var rig = Rig(database, "table.whitelist=equal", "mode=timestamp", ByTime, "batch.max.rows=10");
        Assert.Contains("may be NULL", await rig.FailureAsync());
        Assert.Contains("a value of n in public.equal cannot be written", await rig.FailureAsync(
            "validate.non.null=false", "max.queue.size.in.bytes=65536", "conversion.losses.allowed=rounding"));
        await database.QueryAsync("UPDATE equal SET n = 1 WHERE id = 8900");
        await rig.StartAsync();
        Assert.Equal(Enumerable.Range(0, 9000), (await IdsAsync(rig, "equal", 9000)).Order());
    }

    /// <summary>#172, #482: a transaction that commits after a later one.</summary>
    [Fact]
    public async Task ALateCommitIsMissedUnlessTheDelayCoversIt()
    {
        var database = await CreateAsync("postgres", "late",
            "(1, '2020-01-01'), (3, date_trunc('second', now() AT TIME ZONE 'UTC') - interval '1 min')");
        string[] common = ["table.whitelist=late", "mode=timestamp+incrementing", ByTime, ById];
        await using var eager = Rig(database, common);
        await using var delayed = Rig(database, [.. common, "timestamp.delay.interval.ms=3600000"]);
        await Task.WhenAll(eager.StartAsync(), delayed.StartAsync());
        await Task.WhenAll(IdsAsync(eager, "late", 2), IdsAsync(delayed, "late", 1));
        await database.QueryAsync("INSERT INTO late SELECT n, at + (n - 3) * interval '1 s' "
            + "FROM late, unnest('{2,4}'::int[]) n WHERE id = 3");

        Assert.Equal([1, 3, 4], await IdsAsync(eager, "late", 3));
        await delayed.StartAsync("timestamp.delay.interval.ms=0");
        Assert.Equal([1, 2, 3, 4], await IdsAsync(delayed, "late", 4));
    }

    [Fact]
    public async Task AMySqlUrlNeedsNoDatabase()
    {
        var database = await databases.OfAsync("mysql");
        await database.QueryAsync("CREATE TABLE anywhere (id int NOT NULL); INSERT INTO anywhere VALUES (1)");
        var server = database.Url.Replace("/shop", "", StringComparison.Ordinal);
        await using var rig = Rig(database, "table.whitelist=anywhere", "mode=incrementing", ById);
        await rig.StartAsync($"connection.url={server}");
        Assert.Equal([1], await IdsAsync(rig, "anywhere", 1));
    }

    /// <summary>#242, #1354: the server's zone is not db.timezone. #165: unsigned columns.</summary>
    [Fact]
    public async Task MySqlsInstantsAndLargeValuesAreExactOrRefused()
    {
        var database = await databases.OfAsync("mysql");
        await database.QueryAsync("""
            SET sql_mode = '', time_zone = '+00:00';
            CREATE TABLE wide (id int NOT NULL, at timestamp NOT NULL, wall datetime NOT NULL, f float, b bit(16),
                big bigint unsigned, zero date NOT NULL);
            INSERT INTO wide VALUES (1, '2020-01-01', '2020-01-01', 16777216, 65535, 18446744073709551615, 0);
            SET GLOBAL time_zone = '+08:00'
            """);
        try
        {
            await using var rig = Rig(database, "table.whitelist=wide", "mode=timestamp", ByTime);
            Assert.Contains("big in shop.wide cannot be written: it does not fit", await rig.FailureAsync());
            await database.QueryAsync("UPDATE wide SET big = 1");
            Assert.Contains("zero in shop.wide cannot be written", await rig.FailureAsync());
            await rig.StartAsync("connection.zeroDateTimeBehavior=CONVERT_TO_NULL");
            Assert.Equal("""{"id":1,"at":1577836800000,"wall":1577836800000,"f":16777216.0,"b":65535,"big":1,"""
                + "\"zero\":null}", (await rig.RecordsAsync(rig.Name + "wide", 1))[0].Value);

            rig.Set("timestamp.column.name=wall");
            Assert.Equal("time_zone", Assert.Single(await rig.PreflightAsync()).Name);
            Assert.Contains("is a position in at, and it is now polled by wall", await rig.FailureAsync());
            Assert.Contains("set db.timezone",
                await rig.FailureAsync("table.whitelist=", "query=SELECT at, wall FROM wide"));
            await rig.StartAsync("db.timezone=+08:00");
            Assert.Equal("""{"at":1577836800000,"wall":1577808000000}""",
                (await rig.RecordsAsync(rig.Name, 1))[0].Value);
        }
        finally
        {
            await database.QueryAsync("SET GLOBAL time_zone = DEFAULT");
        }
    }

    /// <summary>#480, #650: numeric without a scale. #1317: an incrementing column that is no number.</summary>
    [Fact]
    public async Task PostgresValuesAreExactOrRefused()
    {
        var database = await databases.OfAsync("postgres");
        await database.QueryAsync("""
            CREATE TYPE mood AS ENUM ('fine');
            CREATE TABLE rare (id numeric NOT NULL, at timestamp, n numeric, near numeric(18,1), round numeric(2,-3),
                list int[], m mood, span interval, bits bit(3), version bytea NOT NULL);
            INSERT INTO rare VALUES (1, '2020-01-01 00:00:00.000001', 183.9382, 12345678901234567.1, 99000, '{1,NULL}',
                'fine', '1 day', B'101', '')
            """);
        await using var rig = Rig(database, "table.whitelist=rare", "mode=incrementing", "numeric.mapping=best_fit",
            "value.converter.decimal.format=NUMERIC");
        Assert.Contains("no auto-increment column", await rig.FailureAsync());
        Assert.Contains("must be whole numbers", await rig.FailureAsync("incrementing.column.name=VERSION"));
        Assert.Contains("timestamp.granularity=micros_long", await rig.FailureAsync(ById));
        Assert.Contains("numeric.mapping=none",
            await rig.FailureAsync("timestamp.granularity=micros_iso_datetime_string"));
        await database.QueryAsync("UPDATE rare SET near = 0.1");
        await rig.StartAsync();

        var row = JsonNode.Parse((await rig.RecordsAsync(rig.Name + "rare", 1))[0].Value!)!.AsObject();
        Assert.Equal(["1.", "183.9382"], [$"{row["id"]}".TrimEnd('0'), $"{row["n"]}".TrimEnd('0')]);
        Assert.Equal("2020-01-01T00:00:00.000001|0.1|99000|{1,NULL}|fine|1 day|101|",
            string.Join('|', row.Where(field => field.Key is not ("id" or "n")).Select(field => field.Value)));
    }

    [Theory]
    [MemberData(nameof(Products))]
    public async Task AQueryMayHaveAWhereClauseAJoinAndAComment(string product)
    {
        var database = await CreateAsync(product, "joined", "(1, '2020-01-01'), (2, '2020-01-01'), (3, '2020-01-02')");
        await using var rig = Rig(database, "mode=incrementing", ById, "transforms=key",
            "transforms.key.type=org.apache.kafka.connect.transforms.ValueToKey", "transforms.key.fields=id",
            "key.converter.schemas.enable=false");
        Assert.DoesNotContain("hush", await rig.FailureAsync("query.masked=SELECT hush FROM joined"));
        await rig.StartAsync("query.masked=SELECT a.id, b.id AS other FROM joined a "
            + "LEFT JOIN joined b ON b.id = a.id + 1 WHERE a.id > 1 -- all but the first");
        Assert.Equal(["""{"id":2} {"id":2,"other":3}""", """{"id":3} {"id":3,"other":null}"""],
            (await rig.RecordsAsync(rig.Name, 2)).Select(record => $"{record.Key} {record.Value}"));
        Assert.Equal("""{"query":"query"}""", Assert.Single(await rig.OffsetsAsync()).Partition.ToJsonString());

        await rig.StartAsync("query.masked=SELECT id FROM joined");
        await rig.FindingAsync("query_changed");
    }

    [Fact]
    public async Task TablesAndColumnsComeAndGoAndOffsetsCanBeSet()
    {
        var database = await CreateAsync("postgres", "part_a",
            "(1, '2020-01-01'), (2, '2020-01-01'), (3, '2020-01-01')");
        await using var rig = Rig(database, "mode=incrementing", @"table.include.list=.*\.part_.",
            "incrementing.column.mapping=.*_a:id,.*_b:n", "table.poll.interval.ms=200");
        await rig.StoreAsync("""{"table":"part_a"}""", """{"incrementing":2}""");
        await rig.StartAsync();
        Assert.Equal([3], await IdsAsync(rig, "part_a", 1));
        await database.QueryAsync("CREATE TABLE part_b (id int, n serial); INSERT INTO part_b VALUES (7); "
            + "ALTER TABLE part_a ADD more text; INSERT INTO part_a VALUES (4, '2020-01-01', 'new')");
        Assert.Equal([7], await IdsAsync(rig, "part_b", 1));
        Assert.Contains("\"more\":\"new\"", (await rig.RecordsAsync(rig.Name + "part_a", 2))[1].Value);

        await database.QueryAsync("DROP TABLE part_b; DELETE FROM part_a; INSERT INTO part_a VALUES (1, '2020-01-01')");
        Assert.True((await rig.FindingAsync("offset_ahead")).IsWrong);
        await rig.StoreAsync();
        await rig.StartAsync();
        Assert.Equal([3, 4, 1], await IdsAsync(rig, "part_a", 3));

        await database.QueryAsync("CREATE SCHEMA twin; CREATE TABLE twin.part_a (id serial)");
        Assert.Contains("public.part_a and twin.part_a would share the topic", await rig.FailureAsync());
        Assert.Contains("no table matches", await rig.FailureAsync("schema.pattern=n%ne"));
    }

    [Fact]
    public async Task AReturnFromADiskSnapshotIsReportedAndARestartIsNot()
    {
        servers.Require();
        await using var postgres = await PrivatePostgres.StartAsync();
        using var disk = new DiskSnapshot(postgres.Data);
        await SqlAsync("CREATE TABLE t (id serial, v text); CREATE ROLE reader LOGIN; GRANT SELECT ON t TO reader");
        await using var rig = new RecordRig(JdbcSource.Create(), servers.Bootstrap, "connection.user=reader",
            $"connection.url=jdbc:postgresql://127.0.0.1:{postgres.Port}/postgres", "mode=incrementing", ById,
            "poll.interval.ms=100", "value.converter.schemas.enable=false");
        await rig.StartAsync();
        await InsertAsync("kept", total: 1);
        await postgres.StopAsync();
        await disk.TakeAsync();
        await postgres.BootAsync();
        await InsertAsync("lost", total: 2);
        Assert.DoesNotContain(rig.Status.Findings, it => it.IsWrong);

        await rig.DisposeAsync();
        await postgres.KillAsync();
        await disk.RestoreAsync();
        await postgres.BootAsync();
        await SqlAsync("INSERT INTO t (v) VALUES ('skipped')");
        await rig.StartAsync();
        await InsertAsync("later", total: 3);
        await rig.StartAsync();

        Assert.True((await rig.FindingAsync("history_changed")).IsWrong);
        await rig.StoreAsync();
        await rig.StartAsync();
        Assert.Equal([1, 2, 3, 1, 2, 3], await IdsAsync(rig, "t", 6));
        Assert.DoesNotContain(rig.Status.Findings, it => it.IsWrong);

        Task SqlAsync(string sql) => postgres.SqlAsync("postgres", sql);

        async Task InsertAsync(string value, int total)
        {
            await SqlAsync($"INSERT INTO t (v) VALUES ('{value}')");
            await IdsAsync(rig, "t", total);
        }
    }

    [Fact]
    public async Task AStartFromNowIsStoredBeforeTheFirstRow()
    {
        var database = await CreateAsync("postgres", "fresh", "(1, '2020-01-01')");
        await using var rig = Rig(database, "table.whitelist=fresh,absent", "mode=timestamp", ByTime,
            "timestamp.initial=-1", "timestamp.granularity=nanos_long");
        await rig.StartAsync();
        Assert.Contains("absent", (await rig.FindingAsync("no_table")).Problem);
        await rig.OffsetsAsync();
        await rig.DisposeAsync();
        await database.QueryAsync("INSERT INTO fresh VALUES (2, now() AT TIME ZONE 'UTC')");
        await rig.StartAsync();
        Assert.Equal([2], await IdsAsync(rig, "fresh", 1));
    }

    private static async Task<List<int>> IdsAsync(RecordRig rig, string table, int count) =>
        (await rig.RecordsAsync(rig.Name + table, count))
            .ConvertAll(record => (int)JsonNode.Parse(record.Value!)!["id"]!);

    private RecordRig Rig(SqlTarget database, params string[] properties) => new(JdbcSource.Create(), servers.Bootstrap,
    [
        $"connection.url={database.Url}", $"connection.user={database.User}", "poll.interval.ms=100",
        "value.converter.schemas.enable=false", .. properties,
    ]);

    private async Task<SqlTarget> CreateAsync(string product, string table, string rows)
    {
        var database = await databases.OfAsync(product);
        var time = product == "postgres" ? "timestamp" : "datetime(6)";
        await database.QueryAsync(
            $"CREATE TABLE {table} (id int PRIMARY KEY, at {time} NOT NULL); INSERT INTO {table} VALUES {rows}");
        return database;
    }
}
