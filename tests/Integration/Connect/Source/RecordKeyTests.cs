namespace Millrace.Integration.Connect.Source;

/// <summary>A record has its row's whole key. Where the server cannot supply that, it is reported first.</summary>
public sealed class RecordKeyTests(Servers servers)
{
    private const string Generated = """
        CREATE TABLE t (shop int, code text, upper text GENERATED ALWAYS AS (upper(code)) STORED,
            PRIMARY KEY (shop, upper));
        INSERT INTO t VALUES (1, 'a');
        """;

    private const string Partitioned = """
        CREATE TABLE t (id int PRIMARY KEY, code int NOT NULL) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (10);
        CREATE TABLE high PARTITION OF t FOR VALUES FROM (10) TO (20);
        CREATE UNIQUE INDEX low_code ON low (code);
        """;

    private const string Plain =
        "CREATE TABLE t (id int PRIMARY KEY, code int NOT NULL); CREATE UNIQUE INDEX t_code ON t (code);";

    private const string ViaRoot = "publish.via.partition.root=true";

    [Theory]
    [InlineData("generated", "generated_key", Generated)]
    [InlineData("inserts", "generated_key", Generated, "skipped.operations=u,d,t")]
    [InlineData("index", "partition_key", Partitioned + "ALTER TABLE low REPLICA IDENTITY USING INDEX low_code",
        ViaRoot)]
    [InlineData("root", "message_key", Partitioned + "ALTER TABLE t REPLICA IDENTITY FULL", ViaRoot,
        "message.key.columns=public.t:code")]
    [InlineData("autoset", "message_key", Plain, "message.key.columns=public.t:id",
        "replica.identity.autoset.values=public.t:INDEX t_code")]
    [InlineData("list", "key_not_published",
        Plain + "CREATE PUBLICATION dbz_publication FOR TABLE t (code) WITH (publish = 'insert')",
        "skipped.operations=u,d,t", "publication.autocreate.mode=disabled")]
    public async Task AKeyThatTheServerDoesNotSendIsRefused(
        string name, string finding, string setup, params string[] properties)
    {
        var database = await CapturedDatabase.CreateAsync(servers, $"key_refused_{name}", setup, properties);
        Assert.Contains("public.t", (await database.RefusedAsync(finding)).Problem, StringComparison.Ordinal);
    }

    [Fact]
    public async Task TheRemedyForAGeneratedKeyWorks()
    {
        var database = await CapturedDatabase.CreateAsync(servers, "key_remedy",
            Generated + "ALTER TABLE t REPLICA IDENTITY FULL", "message.key.columns=PUBLIC.T:Shop,CODE");
        await using var connector = await database.StartAsync();

        await database.SqlAsync("DELETE FROM t");

        Assert.Equal(["{shop:1,code:a} r {shop:1,code:a}", "{shop:1,code:a} d", "{shop:1,code:a}"],
            await database.RecordsAsync(connector, "key_remedy.public.t"));
    }

    /// <summary>Run by <see cref="NewestPostgresTests"/>, because it needs PostgreSQL 18.
    /// </summary>
    internal async Task AGeneratedKeyIsWholeAsync()
    {
        var database = await CapturedDatabase.CreateAsync(servers, "key_whole", Generated
            + "CREATE PUBLICATION dbz_publication FOR TABLE t", "publication.autocreate.mode=disabled");
        await database.SqlAsync((await database.RefusedAsync("publication_generated_key")).Cure.Split(" or ")[0]);
        await using var connector = await database.StartAsync();

        await database.SqlAsync("INSERT INTO t VALUES (1, 'b'); DELETE FROM t WHERE code = 'a'");

        Assert.Equal(
            ["{shop:1,upper:A} r {shop:1,code:a}", "{shop:1,upper:B} c {shop:1,code:b}", "{shop:1,upper:A} d",
                "{shop:1,upper:A}"],
            await database.RecordsAsync(connector, "key_whole.public.t"));

        var chosen = await CapturedDatabase.CreateAsync(servers, "key_chosen", Generated
            + "ALTER TABLE t DROP CONSTRAINT t_pkey, REPLICA IDENTITY FULL", "message.key.columns=public.t:upper");
        await using var second = await chosen.StartAsync();
        await chosen.SqlAsync("DELETE FROM t");
        Assert.Equal(["{upper:A} r {shop:1,code:a}", "{upper:A} d", "{upper:A}"],
            await chosen.RecordsAsync(second, "key_chosen.public.t"));
    }

    [Theory]
    [InlineData("narrowed", "old_key_not_sent", Plain + "ALTER TABLE t REPLICA IDENTITY FULL",
        "ALTER TABLE t REPLICA IDENTITY DEFAULT", "{code:7} c {id:1,code:7}|{code:7} u {id:2,code:7}|- d",
        "message.key.columns=public.t:code")]
    [InlineData("partition", "old_key_not_sent", Partitioned, "ALTER TABLE low REPLICA IDENTITY USING INDEX low_code",
        "{id:1} c {id:1,code:7}|{id:2} u {id:2,code:7}|- d", ViaRoot)]
    [InlineData("renamed", "key_not_sent", Plain + "ALTER TABLE t REPLICA IDENTITY FULL",
        "ALTER TABLE t RENAME code TO c", "- c {id:1,c:7}|- u {id:2,c:7}|- d|-",
        "message.key.columns=public.t:id,code")]
    [InlineData("other", "key_changed", Plain, "ALTER TABLE t REPLICA IDENTITY USING INDEX t_code",
        "{code:7} c {id:1,code:7}|{code:7} u {id:2,code:7}|{code:7} d|{code:7}")]
    [InlineData("new", "key_not_sent", "CREATE TABLE other (id int PRIMARY KEY)",
        "CREATE TABLE t (id int, code int, g int GENERATED ALWAYS AS (code) STORED, PRIMARY KEY (id, g))",
        "- c {id:1,code:7}|- u {id:2,code:7}|- d|-", "publication.autocreate.mode=all_tables")]
    public async Task AKeyThatIsLostWhileStreamingIsReportedAndNotInvented(
        string name, string finding, string setup, string change, string records, params string[] properties)
    {
        var database = await CapturedDatabase.CreateAsync(servers, $"key_lost_{name}", setup, properties);
        await using var connector = await database.StartAsync();

        await database.SqlAsync($"{change}; INSERT INTO t VALUES (1, 7); UPDATE t SET id = 2; DELETE FROM t");

        Assert.Equal(records.Split('|'), await database.RecordsAsync(connector, $"key_lost_{name}.public.t"));
        Assert.Contains(connector.Status.Findings, f => f.Name == finding && f is { IsWrong: true, Table: "public.t" });
    }

    [Fact]
    public async Task ADeferrableKeyIsReported()
    {
        var database = await CapturedDatabase.CreateAsync(servers, "key_deferrable",
            "CREATE TABLE t (id int PRIMARY KEY DEFERRABLE); ALTER TABLE t REPLICA IDENTITY FULL");
        Assert.Contains(await database.PreflightAsync(), f => f.Name == "deferrable_key");
    }

    [Fact]
    public async Task AToastedKeyThatDoesNotChangeIsWhole()
    {
        var database = await CapturedDatabase.CreateAsync(servers, "key_toasted",
            "CREATE TABLE t (k text PRIMARY KEY, n int); ALTER TABLE t ALTER k SET STORAGE EXTERNAL");
        await using var connector = await database.StartAsync();

        await database.SqlAsync("INSERT INTO t VALUES (repeat('k', 2500), 1); UPDATE t SET n = 2; DELETE FROM t");

        var keys = (await database.RecordsAsync(connector, "key_toasted.public.t")).Select(r => r.Split(' ')[0]);
        Assert.Equal(Enumerable.Repeat($"{{k:{new string('k', 2500)}}}", 4), keys);
    }

    /// <summary>The first update changes the key, the second moves the row to another partition, the third does
    /// neither. The publication has all operations.</summary>
    [Theory]
    [InlineData("d", "{id:2} c {id:2,code:7}|{id:12} c {id:12,code:7}|{id:12} u {id:12,code:8}")]
    [InlineData("c", "{id:1} d|{id:1}|{id:2} d|{id:2}|{id:12} u {id:12,code:8}")]
    [InlineData("u", "{id:1} d|{id:1}|{id:2} c {id:2,code:7}|{id:2} d|{id:2}|{id:12} c {id:12,code:7}")]
    public async Task SkippedOperationsHoldForTheEventsOfAKeyChange(string skipped, string records)
    {
        var database = await CapturedDatabase.CreateAsync(servers, $"key_skipped_{skipped}", Partitioned
            + "INSERT INTO t VALUES (1, 7); CREATE PUBLICATION dbz_publication FOR TABLE t "
            + "WITH (publish_via_partition_root = true)", ViaRoot, $"skipped.operations={skipped}",
            "publication.autocreate.mode=disabled", "snapshot.mode=no_data", "provide.transaction.metadata=true");
        await using var connector = await database.StartAsync();

        await database.SqlAsync("UPDATE t SET id = 2; UPDATE t SET id = 12; UPDATE t SET code = 8");

        var expected = records.Split('|');
        Assert.Equal(expected, await database.RecordsAsync(connector, $"{database.Name}.public.t"));
        Assert.Contains($"\"event_count\":{expected.Count(r => r.Contains(' ', StringComparison.Ordinal))},",
            TopicReader.Read(servers.Bootstrap, [$"{database.Name}.transaction"])[^1].Value, StringComparison.Ordinal);
    }
}
