using System.Text.Json.Nodes;
using Millrace.Admin.Access;
using Millrace.Integration.Connect;
using Millrace.Integration.Http;
using Millrace.Integration.Sinks.Objects;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using static Millrace.Schemas.Converters.ConverterPlugins;

namespace Millrace.Integration.Converters;

/// <summary>Sources, sinks and commands on topics in Avro, Protobuf and JSON Schema, with the real registry.</summary>
public sealed class RegistryConverterTests(Servers servers, SecuredServer secured)
{
    private const string Avro = ConverterPlugins.Avro;
    private const string Topic = "a.public.t";

    /// <summary>Defines records(): the text of each record's schema, and its payload.</summary>
    private const string Records = """
        import base64, urllib.request
        def records(url, *values):
            http = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            for value in map(base64.b64decode, values):
                assert value[0] == 0
                yield json.load(http.open(f'{url}/schemas/ids/{int.from_bytes(value[1:5])}'))['schema'], value[5:]

        """;

    [Fact]
    public async Task AvroFlowsFromATableThroughItsChangesIntoASink()
    {
        await using var scene = await RegistryScene.StartAsync(servers, "avro_flow");
        await scene.CaptureAsync("a", Avro, "gap.policy=resync", "notification.enabled.channels=sink",
            "notification.sink.topic.name=notices", "provide.transaction.metadata=true");
        await CreateSinkAsync(scene, "avro_flow", "a");
        var rows = await LakeReaders.PythonAsync("pyiceberg", Records + """
            import fastavro, io
            show([fastavro.schemaless_reader(io.BytesIO(payload), json.loads(schema))['after']
                for schema, payload in records(*sys.argv[1:])][:1])
            """, scene.Arguments(Topic));
        Assert.True(JsonNode.DeepEquals(rows[0], JsonNode.Parse("""
            {"id":1,"the_name":"Zoë 😀","total":"-19.90","small":7,"share":10000000000.0,"day":-1,"at":1769860800000001,
            "tags":["a",null],"photo":"00ff"}
            """)), $"{rows[0]}");

        await scene.SqlAsync("ALTER TABLE t ADD note text; UPDATE t SET note = 'new' WHERE id = 2");
        await scene.UntilAsync($"GET /subjects/{Topic}-value/versions", "[1,2]");
        await scene.SqlAsync("ALTER TABLE t ADD owner int NOT NULL DEFAULT 5; ALTER TABLE t ALTER owner DROP DEFAULT; "
            + "UPDATE t SET owner = 5, note = note");
        Assert.Contains("""\"owner\" was added as required""",
            (await scene.UntilAsync("GET /connectors/a/status", "FAILED"))
                .Replace("\\u0022", "\\\"", StringComparison.Ordinal));
        await scene.SendAsync($"PUT /config/{Topic}-value", """{"compatibility":"NONE"}""");
        await scene.SendAsync("POST /connectors/a/restart?includeTasks=true");
        await scene.VerifyAsync("a");
        Assert.Equal(3 + 1 + 3, scene.Read(Topic).Count);

        // A row that is deleted while the slot is lost is found by its key, and only that one gets a tombstone.
        await scene.SendAsync("PUT /connectors/a/stop");
        await scene.UntilAsync(async () => await servers.Postgres.ScalarAsync<long>("avro_flow", "SELECT count("
            + "pg_drop_replication_slot(slot_name)) FROM pg_replication_slots "
            + "WHERE slot_name = 'avro_flow_a' AND NOT active") > 0);
        await scene.SqlAsync("DELETE FROM t WHERE id = 3");
        await scene.SendAsync("PUT /connectors/a/resume");
        await scene.UntilAsync(() => Task.FromResult(scene.Read(Topic).Contains(null)));
        Assert.Contains("2 rows", await scene.Cli.Run("cdc verify a"));
        await UntilCopiedAsync(scene, "avro_flow", "a", 2);
        Assert.Single(scene.Read(Topic), value => value is null);
        Assert.Equal((0, 0), (scene.Read("notices")[0]![0], scene.Read("a.transaction")[0]![0]));
        await scene.ProduceAsync(Topic, scene.Read(Topic)[0]![..^1]);
        await scene.UntilAsync("GET /connectors/copy/dead-letters", "a varint is not terminated");
        await ADeadLetterIsReplayedAsync(scene);
        await CommandsEncodeAndDecodeAsync(scene);
    }

    [Theory]
    [InlineData(Protobuf, "protobuf_flow")]
    [InlineData(JsonSchema, "json_schema_flow", Explicit = true)]
    public async Task OtherFormatsReachASinkUnchanged(string converter, string database)
    {
        await using var scene = await RegistryScene.StartAsync(servers, database);
        await scene.CaptureAsync("p", converter);
        await CreateSinkAsync(scene, database, "p");
        await scene.SqlAsync("ALTER TABLE t ADD note text; INSERT INTO t (id, total, note) VALUES (4, 1, 'new')");
        await scene.UntilAsync("GET /subjects/p.public.t-value/versions", "[1,2]");
        await scene.VerifyAsync("p");
        await UntilCopiedAsync(scene, database, "p", 4);
        Assert.Contains("\"total\":" + (converter == Protobuf ? "\"-19.90\"" : "\"+Do=\""),
            await scene.Cli.Run("consume p.public.t --exit"));
    }

    [Fact(Explicit = true)]
    public async Task JavaDecodesTheEventsAndSparkReadsTheirFiles()
    {
        var lake = Directory.CreateTempSubdirectory("lake-");
        await using (var scene = await RegistryScene.StartAsync(
            servers, "avro_lake", "--set", $"connector.allowed.directories={lake.FullName}"))
        {
            await scene.CaptureAsync("a", Avro);
            await scene.CreateAsync("lake", Avro, "connector.class=io.millrace.connect.file.FileSinkConnector",
                $"topics={Topic}", $"store.url={lake.FullName}", "format.class=ParquetFormat", "flush.size=3");
            await scene.UntilAsync(
                () => Task.FromResult(lake.GetFiles("*.parquet", SearchOption.AllDirectories).Length > 0));
            var rows = await LakeReaders.PythonAsync("spark", Records + """
                from pyspark.sql import SparkSession
                spark = (SparkSession.builder.master('local[1]').config('spark.ui.enabled', 'false')
                    .config('spark.driver.host', '127.0.0.1')
                    .config('spark.driver.bindAddress', '127.0.0.1').getOrCreate())
                avro = spark._jvm.org.apache.avro
                for schema, payload in records(*sys.argv[2:]):
                    reader = avro.generic.GenericDatumReader(avro.Schema.Parser().parse(schema))
                    decoder = avro.io.DecoderFactory.get().binaryDecoder(payload, None)
                    row = reader.read(None, decoder).get('after')
                    assert decoder.isEnd()
                    show([[row.get('id'), row.get('the_name').toString(), row.get('at')]])
                show(spark.read.parquet(sys.argv[1]).where('after.id = 1')
                    .select('op', 'after.total', 'after.day', 'after.at', 'after.tags').collect())
                """, [$"{lake.FullName}/topics/{Topic}", .. scene.Arguments(Topic)]);
            Assert.True(JsonNode.DeepEquals(new JsonArray([.. rows]), JsonNode.Parse("""
                [[1,"Zoë 😀",1769860800000001],[2,"two",null],[3,"three",null],
                ["r","-19.90","1969-12-31","2026-01-31 12:00:00.000001",["a",null]]]
                """)), string.Join('\n', rows));
        }
        lake.Delete(recursive: true);
    }

    [Fact]
    public async Task AnotherRegistryIsReachedWithTlsAndALogin()
    {
        var other = await secured.StartedAsync();

        // The server is shared, and SubjectAccessTests lists all subjects of the topics shop*.
        await other.Admin.Acls.CreateAsync(
            [SecuredServer.Running.Allow("writer", AclOperation.All, "converted")],
            TestContext.Current.CancellationToken);
        var settings = new Dictionary<string, string>
        {
            ["schema.registry.url"] = other.Url,
            ["basic.auth.user.info"] = "writer:writer-secret",
        };
        byte[]? Write(string topic) => Create(Avro, "value", settings).Write(topic, Schema.String, Value.Of("hi"));

        Assert.Throws<IOException>(() => Write("converted"));
        settings["schema.registry.ssl.truststore.location"] = other.Certificates.CaFile;
        Assert.Contains("basic.auth.user.info", Assert.Throws<SubjectException>(() => Write("payroll")).Remedy);
        Assert.Equal("hi", Create(Avro, "value", settings).Read("converted", Write("converted")).Value.Text);
    }

    private async Task ADeadLetterIsReplayedAsync(RegistryScene scene)
    {
        await scene.SqlAsync("ALTER TABLE a_public_t ADD CONSTRAINT not_nine CHECK (id <> 9)");
        await scene.SqlAsync("INSERT INTO t (id, total, owner) VALUES (9, 0.09, 1)");
        await scene.UntilAsync("GET /connectors/copy/dead-letters", "not_nine");
        await scene.SqlAsync("ALTER TABLE a_public_t DROP CONSTRAINT not_nine");
        await scene.SendAsync("POST /connectors/copy/replay");
        Assert.Equal(0.09m,
            await servers.Postgres.ScalarAsync<decimal>("avro_flow", "SELECT total FROM a_public_t WHERE id = 9"));
    }

    private static async Task CommandsEncodeAndDecodeAsync(RegistryScene scene)
    {
        await scene.SendAsync("POST /subjects/orders-value/versions", new JsonObject
        {
            ["schema"] = """
                {"type":"record","name":"Order","fields":[{"name":"id","type":"int"},
                {"name":"total","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}}]}
                """,
        }.ToJsonString());
        var (code, _, errors) = await scene.Cli.Try("{\"id\":1,\"total\":19.9}\r\n\r\n{\"id\":\"x\",\"total\":1}\r\n",
            "produce orders --subject orders-value@1");
        Assert.Equal(2, code);
        Assert.StartsWith("Line 3: the value does not fit its subject: field id: ", errors);
        Assert.Equal("{\"id\":1,\"total\":\"19.90\"}\n",
            await scene.Cli.Run("consume orders --exit --filter value.total>9"));
        await scene.Cli.Run("topic create checked -c confluent.value.schema.validation=true");
        Assert.Contains("such as checked-value", (await scene.Cli.Try("{}\n", "produce checked")).Errors);

        await scene.SendAsync("POST /subjects/two/versions", """
            {"schemaType":"PROTOBUF","schema":"syntax='proto3'; message A { int32 a=1; } message B { string b=1; }"}
            """);
        var (_, _, warning) = await scene.Cli.Try("{\"a\":1}|{\"b\":\"x\"}\n",
            "produce pairs -k | --key-subject two --subject two --message B -X schema.registry.max.retries=3");
        Assert.Equal("schema.registry.max.retries: no effect, it needs schema.registry.url", warning.Trim());
        Assert.Equal("{\"a\":1}\t{\"b\":\"x\"}\n", await scene.Cli.Run("consume pairs --exit"));
    }

    private Task CreateSinkAsync(RegistryScene scene, string database, string source) => scene.CreateAsync("copy", Avro,
        "connector.class=io.debezium.connector.jdbc.JdbcSinkConnector", $"topics={source}.public.t",
        $"connection.url=jdbc:postgresql://127.0.0.1:{servers.Postgres.Port}/{database}",
        "connection.username=postgres", "errors.tolerance=all", "errors.deadletterqueue.topic.name=letters",
        "insert.mode=upsert", "primary.key.mode=record_key", "delete.enabled=true", "schema.evolution=basic");

    /// <summary>Waits until the sink's table equals the source's, and lets the sink verify that too.</summary>
    private async Task UntilCopiedAsync(RegistryScene scene, string database, string source, int rows)
    {
        const string Columns = "total, small, share, day, at, tags, photo, note";
        var copy = $"{source}_public_t";
        await scene.UntilAsync(async () => await servers.Postgres.ScalarAsync<long>(database, "SELECT count(*) FROM "
            + $"information_schema.columns WHERE table_name = '{copy}' AND column_name = 'note'") == 1
            && await servers.Postgres.ScalarAsync<bool>(
                database, $"SELECT count(*) = {rows} AND count(*) = (SELECT count(*) "
            + $"FROM {copy}) FROM (SELECT id, \"the name\", {Columns} FROM t "
            + $"INTERSECT SELECT id, the_name, {Columns} FROM {copy}) s"));
        await scene.VerifyAsync("copy");
    }
}
