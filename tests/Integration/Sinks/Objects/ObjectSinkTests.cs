using System.Text;
using Millrace.Client;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Objects.Layout;
using Millrace.Connect.Sinks;
using Millrace.ObjectStores;

namespace Millrace.Integration.Sinks.Objects;

public sealed class ObjectSinkTests : IAsyncDisposable
{
    private readonly LocalFiles _files = new();

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("file")]
    [InlineData("s3")]
    [InlineData("azure")]
    [InlineData("gcs")]
    public async Task AStoreKeepsOffsetsAndFencesTheEarlierTask(string kind)
    {
        await using var server = await ObjectServer.StartAsync(kind);
        ISink plugin = kind == "s3" ? new S3Sink() : kind == "azure" ? new AzureBlobSink()
            : kind == "gcs" ? new GcsSink() : new FileSink();
        (server as FakeGcs)?.LimitsNextReplace = true;
        await FenceAsync(new DirectSink(plugin, server.Properties, "flush.size=2"));
        Assert.Equal(
            [
                "partition=0/t+0+0000000000.json 0 1", "partition=0/t+0+0000000002.json 2",
                "partition=0/t+0+0000000003.json 3 4",
            ],
            await ListAsync(server));

        var place = kind == "s3" ? "s3.bucket.name=absent" : kind == "azure" ? "azblob.container.name=absent"
            : kind == "gcs" ? "gcs.bucket.name=absent" : $"store.url={server.Properties["store.url"]}/absent";
        await Assert.ThrowsAsync<ConnectorException>(new DirectSink(plugin, server.Properties, place).PreflightAsync);
    }

    /// <summary>Writes below a new prefix of a real bucket, and leaves those few objects there.</summary>
    [Fact(Explicit = true)]
    public async Task TheRealGoogleCloudStorageKeepsOffsetsAndFences()
    {
        var (bucket, key) = (Environment.GetEnvironmentVariable("MILLRACE_GCS_BUCKET"),
            Environment.GetEnvironmentVariable("MILLRACE_GCS_KEY_FILE"));
        Assert.SkipWhen(bucket is null || key is null, "no credentials for Google Cloud Storage are given");
        var prefix = $"millrace-test-{Guid.NewGuid():N}";
        await FenceAsync(new DirectSink(new GcsSink(), [], "connector.class=GcsSinkConnector", "flush.size=2",
            $"gcs.bucket.name={bucket}", $"gcs.credentials.path={key}", $"topics.dir={prefix}"));
        using var store = await GcsStore.OpenAsync(
            bucket, "", await GoogleKey.ReadAsync(key, Cancellation), new SinkStoreContext(new()), Cancellation);
        var last = await store.ReadAsync($"{prefix}/t/partition=0/t+0+0000000003.json", Cancellation);
        Assert.Equal("3\n4\n"u8.ToArray(), last?.Content);
    }

    [Theory]
    [InlineData("file.delim=+", "partition=0/t+0+0000000000.json 0 1", "partition=0/t+0+0000000002.json 2 3")]
    [InlineData("file.delim=-", "partition=0/t-0-0000000000.json 0 1", "partition=0/t-0-0000000002.json 2 3")]
    public async Task AnInterruptedUploadIsRepeatedWithItsBoundaries(string property, params string[] expected)
    {
        var obstacle = Directory.CreateDirectory($"{_files.Root}/topics/t/partition=0/t+0+0000000002.json");
        await Assert.ThrowsAnyAsync<Exception>(() => Sink("flush.size=2").RunAsync(0, "0", "1", "2", "3"));
        obstacle.Delete();
        await File.WriteAllTextAsync(obstacle.FullName, "2\n3\n", Cancellation);

        await Sink("flush.size=3", property).RunAsync(0, "0", "1", "2", "3");
        Assert.Equal(expected, await ListAsync(_files));
    }

    [Fact]
    public async Task AResetOverwritesNothing()
    {
        await Sink().RunAsync(0, "1");
        await using (var task = (await Sink().OpenAsync()).Task)
            await task.SetOffsetsAsync(new Dictionary<TopicPartition, long?> { [DirectSink.Partition] = null },
                Cancellation);
        await Sink().RunAsync(0, "2");
        Assert.Equal(["partition=0/t+0+0000000000+r1.json 2", "partition=0/t+0+0000000000.json 1"],
            await ListAsync(_files));
    }

    [Theory]
    [InlineData(true, "connector lake has written")]
    [InlineData(false, "another connector has written")]
    public async Task ARenamedConnectorStopsAndOverwritesNothingAfterAReset(bool hasOrigin, string problem)
    {
        await Sink().RunAsync(0, "1");
        if (hasOrigin)
        {
            await using var task = (await Sink().OpenAsync()).Task;
            await task.Origins!.WriteOriginAsync("t", "any", Cancellation);
        }
        var renamed = Sink("name=other");

        var refusal = await Assert.ThrowsAsync<ConnectorException>(() => renamed.RunAsync(0, "2"));

        Assert.StartsWith(problem, refusal.Problem, StringComparison.Ordinal);
        await renamed.ResetAsync();
        await renamed.RunAsync(0, "2");
        Assert.Equal(["partition=0/t+0+0000000000+r1.json 2", "partition=0/t+0+0000000000.json 1"],
            await ListAsync(_files));
    }

    [Fact]
    public void KeysAreStoredOnlyAsJson()
    {
        const string Avro = "keys.format.class=io.confluent.connect.s3.format.avro.AvroFormat";
        Assert.Empty(Sink(Avro).Config.Ignored);
        var refusal = Assert.Throws<ConfigException>(() => Sink(Avro, "store.kafka.keys=true"));
        Assert.Equal("keys.format.class", refusal.Key);
        Assert.Contains("keys.format.class", $"{Assert.Single(Sink("store.kafka.keys=true").Config.Ignored)}",
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task ValuesStayDataInPaths()
    {
        var sink = Sink("partitioner.class=io.confluent.connect.storage.partitioner.FieldPartitioner",
            "partition.field.name=a.b", "behavior.on.null.values=write");
        await sink.RunAsync(0, """{"a":{"b":"../../x/.."}}""", """{"a":null}""", """{"c":1}""", "\"key\"\t");
        Assert.Equal([(2, "a.b")], sink.Rejected);
        Assert.Equal(
            [
                """a.b=..%2F..%2Fx%2F.%2E/t+0+0000000000.json {"a":{"b":"../../x/.."}}""",
                """a.b=__HIVE_DEFAULT_PARTITION__/t+0+0000000001.json {"a":null}""",
                "tombstone/t+0+0000000003.keys.json \"key\"",
            ],
            await ListAsync(_files));
    }

    [Fact]
    public async Task TimeDirectoriesFollowTheFieldAndTheCalendarYear()
    {
        await Sink("partitioner.class=HourlyPartitioner", "timestamp.extractor=RecordField", "timestamp.field=at")
            .RunAsync(0, """{"at":"2024-12-31T23:59:59+01:00"}""", """{"at":0}""");
        Assert.Equal(["year=1970/month=01/day=01/hour=00", "year=2024/month=12/day=31/hour=22"],
            (await ListAsync(_files)).Select(line => line.Split("/t+")[0]));
    }

    [Theory]
    [InlineData("1700000000000", "year=2023/month=11/day=14/hour=22")]
    [InlineData("20240301", "year=1970/month=01/day=01/hour=05")]
    [InlineData("-1", "year=1969/month=12/day=31/hour=23")]
    public async Task ATimeFieldOfDigitsCountsMilliseconds(string digits, string directory)
    {
        await Sink("partitioner.class=HourlyPartitioner", "timestamp.extractor=RecordField")
            .RunAsync(0, $$"""{"timestamp":"{{digits}}"}""");
        Assert.Equal(directory, Assert.Single(await ListAsync(_files)).Split("/t+")[0]);
    }

    [Fact]
    public async Task FilesStayInAllowedDirectories()
    {
        var outside = _files.Scratch.CreateSubdirectory("lake-beside");
        Assert.Equal("topics.dir", Assert.Throws<ConfigException>(() => Sink("topics.dir=../x")).Key);
        foreach (var wrong in (string[])[outside.FullName, $"{_files.Root}/../lake-beside"])
            await Assert.ThrowsAsync<ConnectorException>(Sink($"store.url={wrong}").PreflightAsync);
        Directory.CreateSymbolicLink($"{_files.Root}/topics", outside.FullName);
        await Assert.ThrowsAsync<ConnectorException>(() => Sink().RunAsync(0, "1"));
        Assert.Empty(outside.GetFileSystemInfos());
    }

    [Fact]
    public async Task AvroAndParquetKeepEveryType()
    {
        foreach (var format in (string[])["Avro", "Parquet"])
            await Sink($"format.class={format}Format", $"topics.dir={format}", "value.converter.schemas.enable=true")
                .RunAsync(0, AllTypes.Records);
        AllTypes.AreIn(await LakeReaders.ReadAsync(await _files.DownloadAsync("Avro/t")), """{"k":7}""");
        var file = (await _files.DownloadAsync("Parquet/t")).Single();
        AllTypes.AreIn(await LakeReaders.DuckDbAsync($"""
            SELECT to_json(t) FROM (FROM '{file}' SELECT * REPLACE (lower(hex(raw)) AS raw, price::text AS price,
                wide::text AS wide, strftime(instant::timestamp, '%Y-%m-%d %H:%M:%S.%f+00:00') AS instant)) t
            """), """{"k":7}""");
    }

    [Fact]
    public async Task JsonWithoutSchemasGetsColumnsAndANewObjectForANewType()
    {
        string[] records = ["""{"a":null}""", """{"b":[1],"a":1}""", """{"a":1.5}""", """{"a":9007199254740993}"""];
        var sink = Sink("format.class=ParquetFormat", "parquet.codec=zstd");
        await sink.RunAsync(0, [.. records, """{"a":[1,"x"]}"""]);
        var rows = new List<string>();
        foreach (var file in await _files.DownloadAsync("topics/t"))
            rows.Add(string.Concat((await LakeReaders.ReadAsync([file])).Select(row => row.ToJsonString())));
        Assert.Equal(["""{"a":null,"b":null}{"a":1,"b":[1]}""", records[2], records[3]], rows);
        Assert.Equal([(4, "a")], sink.Rejected);
    }

    [Fact]
    public async Task GuessedColumnsFitAllValuesOfARecordAndWaitForTheFirstValue()
    {
        await Sink("format.class=ParquetFormat", "topics.dir=json").RunAsync(0,
            """{"at":[13,52.5],"in":[{"x":1},{"x":1.5}],"e":{}}""", """{"at":[1],"e":{"n":1}}""");
        await Sink(["format.class=ParquetFormat", "topics.dir=bson", .. AllTypes.Documents]).RunAsync(0,
            AllTypes.Document("""{"paid":null,"total":null}"""), AllTypes.Document("""{"total":12}"""),
            AllTypes.Document("""{"total":9,"paid":{"$date":0}}"""));

        Assert.Equal(
            [
                """{"at":[13.0,52.5],"in":[{"x":1.0},{"x":1.5}],"e":{"n":null}}""",
                """{"at":[1.0],"in":null,"e":{"n":1}}""",
            ],
            await RowsAsync("json/t", "t"));
        Assert.Equal(["""[12,"1970"]"""], await RowsAsync("bson/t", "json_array(max(total), year(max(paid))::text)"));
    }

    [Fact]
    public async Task ATimeThatItsColumnDoesNotHoldIsRefusedUnlessThatLossIsAllowed()
    {
        string[] records =
        [
            .. ((string[])["t:MicroTime=90000000000", "t:MicroTime=-3600000000", "t:NanoTimestamp=1001",
                "t:MicroTimestamp=9223372036825200000"]).Select(field => AllTypes.Typed(field)),
        ];
        var strict = Sink("format.class=ParquetFormat", "value.converter.schemas.enable=true");
        await strict.RunAsync(0, records);
        Assert.Equal([(0, "t"), (1, "t"), (2, "t"), (3, "t")], strict.Rejected);
        Assert.All(strict.Reasons, reason => Assert.Contains("use a transform", reason, StringComparison.Ordinal));

        var lossy = Sink("format.class=ParquetFormat", "value.converter.schemas.enable=true",
            "conversion.losses.allowed=rounding,infinity");
        await lossy.RunAsync(4, records);
        Assert.Equal([(4, "t"), (5, "t")], lossy.Rejected);
        Assert.Equal(["1", "9223372036825200000"], await RowsAsync("topics/t", "epoch_us(t.t)", files: 2));
    }

    [Fact]
    public async Task IsoTimesGetTimeColumnsExceptInATopicThatTheReleaseBegan()
    {
        using var store = new FileStore(_files.Root, new SinkStoreContext(new()));
        await store.ReplaceAsync("old/_millrace/lake/t+0", """{"next":0}"""u8.ToArray(), null, Cancellation);
        foreach (var (directory, type) in ((string, string)[])[("old", "VARCHAR"), ("new", "TIMESTAMP")])
        {
            await Sink("format.class=ParquetFormat", "value.converter.schemas.enable=true", $"topics.dir={directory}")
                .RunAsync(0, AllTypes.Typed("v:IsoTimestamp=\"2024-03-01T01:00:00Z\""));
            Assert.Equal([$"\"{type}\""], await RowsAsync($"{directory}/t", "typeof(v)"));
        }
    }

    [Fact]
    public async Task NoFormatHasThePlaceholderOfAnUnchangedValue()
    {
        string[] events = [Update("null"), Update($"\"{ContractRow.Unavailable}\"")];
        await Sink().RunAsync(0, events);
        await Sink("format.class=ParquetFormat", "topics.dir=columns").RunAsync(0, events);

        Assert.Equal(["""{"id":1,"body":null}""", """{"id":1}"""],
            (await LakeReaders.ReadAsync(await _files.DownloadAsync("topics/t")))
                .Select(e => e["after"]!.ToJsonString()));
        Assert.Equal(["[null,null]", """[null,["body"]]"""],
            await RowsAsync("columns/t", "json_array(after.body, __unchanged::json)"));

        static string Update(string body) =>
            $$"""{"after":{"id":1,"body":{{body}} },"source":{"db":"d"},"op":"u"}""";
    }

    [Fact(Explicit = true)]
    public async Task SparkReadsParquetAndJsonWithTheirPartitions()
    {
        foreach (var format in (string[])["Json", "Parquet"])
            await Sink($"format.class={format}Format", $"topics.dir={format}", "partitioner.class=FieldPartitioner",
                "partition.field.name=in.city").RunAsync(0, """{"n":9007199254740993,"in":{"city":"a/b c"}}""");
        await Sink("format.class=ParquetFormat", "value.converter.schemas.enable=true", "transforms=t",
            "transforms.t.type=org.apache.kafka.connect.transforms.ReplaceField$Value", "transforms.t.exclude=time")
            .RunAsync(0, AllTypes.Records);
        var rows = await LakeReaders.PythonAsync("spark", """
            from pyspark.sql import SparkSession
            spark = (SparkSession.builder.master('local[1]').config('spark.ui.enabled', 'false')
                .config('spark.driver.host', '127.0.0.1').config('spark.driver.bindAddress', '127.0.0.1').getOrCreate())
            for format in 'Json', 'Parquet':
                rows = spark.read.load(f'{sys.argv[1]}/{format}/t', format).collect()
                show([row['n'], row['in.city']] for row in rows)
            show(spark.read.parquet(sys.argv[1] + '/topics/t').where('id = 1')
                .select('price', 'wide', 'day', 'local', 'instant', 'items', 'map').collect())
            """, [_files.Root]);
        Assert.Equal(
            [
                """[9007199254740993,"a/b c"]""", """[9007199254740993,"a/b c"]""",
                """["-1.23","-0.00123","1969-12-31","2023-11-14 22:13:20.000001","2023-11-14 22:13:20.500000","""
                    + """[[["\u00E9",null]],null,[[]]],{"k":7}]""",
            ],
            rows.Select(row => row.ToJsonString()));
    }

    public ValueTask DisposeAsync() => _files.DisposeAsync();

    internal static async Task FenceAsync(DirectSink sink)
    {
        Assert.Empty(await sink.PreflightAsync());
        await sink.RunAsync(0, "0", "1", "2");
        var (earlier, offset) = await sink.OpenAsync();
        await using (earlier)
        {
            Assert.Equal(3, offset);
            await sink.WriteAsync(earlier, 3, "3");
            await sink.RunAsync(3, "3", "4");
            await Assert.ThrowsAsync<SinkUnavailableException>(() => earlier.FlushAsync(isFinal: true, Cancellation));
        }
    }

    /// <summary>Each object of the topic: its key below the topic's directory, and its lines.</summary>
    private static ValueTask<List<string>> ListAsync(ObjectServer server) => server.ReadAsync("topics/t/")
        .Select(o => $"{o.Key["topics/t/".Length..]} {Encoding.UTF8.GetString(o.Content).TrimEnd().Replace('\n', ' ')}")
        .ToListAsync(Cancellation);

    /// <summary>An expression for each row of the Parquet files, as JSON from DuckDB.</summary>
    private async Task<IEnumerable<string>> RowsAsync(string prefix, string expression, int files = 1)
    {
        var paths = await _files.DownloadAsync(prefix);
        Assert.Equal(files, paths.Count);
        var rows = await LakeReaders.DuckDbAsync(
            $"SELECT to_json({expression}) FROM read_parquet(['{string.Join("','", paths)}']) t");
        return rows.Select(row => row.ToJsonString());
    }

    private DirectSink Sink(params string[] properties) => new(new FileSink(), _files.Properties, properties);
}
