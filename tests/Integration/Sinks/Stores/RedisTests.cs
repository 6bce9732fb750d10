using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Redis;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Types;
using static Millrace.Integration.Sinks.Stores.StoreRig;

namespace Millrace.Integration.Sinks.Stores;

public sealed class RedisTests
{
    private const string Toast = ContractRow.Unavailable;

    [Theory]
    [InlineData("redis.keyspace=o", """{"id":9007199254740993}""", "o:9007199254740993")]
    [InlineData("redis.keyspace=", "\"plain\"", "plain")]
    [InlineData("redis.key=o", """{"a":"x:y","b":null,"c":"\\N"}""", @"o:x\:y:\N:\\N")]
    [InlineData("redis.keyspace=u:{${key.b}}/${key.a}", """{"a":"${topic}","b":2}""", "u:{2}/${topic}")]
    public async Task MakesKeysFromTheTemplate(string property, string key, string expected)
    {
        await using var rig = new StoreRig(new RedisSink(RedisFlavor.Redis), [], "redis.command=hset", property);
        Assert.Equal(expected,
            System.Text.Encoding.UTF8.GetString(new RedisSettings(rig.Config).Keys.KeyOf(rig.Record(key, "{}"))));
    }

    [Theory]
    [InlineData("${topic}", false, "a.b:*")]
    [InlineData("c[1]*", true, @"c\[1\]\*:*")]
    [InlineData("shared", false, null)]
    [InlineData("${topic}.${key}", false, null)]
    [InlineData("", true, null)]
    public void TruncatesOnlyKeysThatAreTheTopics(string keyspace, bool hasOneTopic, string? pattern) =>
        Assert.Equal(pattern, new KeyTemplate(keyspace, ":", hasOneTopic).PatternOf("a.b"));

    [Theory]
    [InlineData("redis.type=STREAM", "redis.keyspace")]
    [InlineData("redis.type=ZSET")]
    [InlineData("redis.type=SET")]
    [InlineData("redis.keyspace=${value.id}")]
    [InlineData("redis.uri=redis://127.0.0.1/first")]
    [InlineData("redis.uri=rediss://127.0.0.1?verifyPeer=NONE")]
    [InlineData("redis.key.ttl=-2")]
    public void RefusesWhatItCannotDo(string property, string? key = null) => Assert.Equal(
        key ?? property.Split('=')[0],
        Assert.Throws<ConfigException>(() => new StoreRig(new RedisSink(RedisFlavor.Confluent), [], property)).Key);

    [Fact]
    public async Task KeepsStringsWithTheirToastValuesAndInvalidates()
    {
        await using var redis = await StoreTarget.StartAsync(new RedisTarget(type: "STRING"));
        await using var rig = Rig(redis, "redis.keyspace=k", "redis.key.ttl=3600");
        var task = await rig.OpenAsync();
        await WriteAsync(task,
            rig.Record("1", """{"n":1,"big":[9007199254740993,0.10]}"""), rig.Record("2", "\"text\""));
        await WriteAsync(task,
            rig.Record("1", $$"""{"n":2,"big":"{{Toast}}"}"""), rig.Record("3", $$"""{"n":2,"big":"{{Toast}}"}"""));
        Assert.Equal(["""{"n":2,"big":[9007199254740993,0.10]}""", "text", null],
            (await redis.Database.StringGetAsync(["k:1", "k:2", "k:3"])).Select(value => (string?)value));
        Assert.InRange((await redis.Database.KeyTimeToLiveAsync("k:1"))!.Value.TotalSeconds, 3000, 3600);
        await Assert.ThrowsAsync<SinkRecordException>(() => WriteAsync(task, rig.Record(null, "{}")));

        await using var lasting = Rig(redis, "redis.keyspace=lasting");
        var moved = lasting.Record("4",
            $$"""{"before":null,"after":{"big":"{{Toast}}"},"source":{"db":"d"},"op":"c"}""");
        var writer = await lasting.OpenAsync();
        Assert.Equal("big", (await Assert.ThrowsAsync<SinkRecordException>(() => WriteAsync(writer, moved))).Field);

        await using var invalidation = Rig(redis, "redis.keyspace=k", "redis.type=DEL");
        await WriteAsync(await invalidation.OpenAsync(), invalidation.Record("1", """{"n":3}"""));
        Assert.Equal([null, "text"], (await redis.Database.StringGetAsync(["k:1", "k:2"])).Select(v => (string?)v));
    }

    [Fact]
    public async Task AppendsEachRecordToAStreamOnceAndTakesTheTtlFromAHeader()
    {
        await using var redis = await StoreTarget.StartAsync(new RedisTarget(type: "STREAM"));
        await using var rig = Rig(redis, "redis.key.ttl=0", $"redis.uri=redis://127.0.0.1:{redis.Port}/3?database=0");
        Assert.Empty(await rig.FindingsAsync());
        var (frozen, task) = (await rig.OpenAsync(), await rig.OpenAsync());
        SinkRecord[] records =
        [
            rig.Record(null, """{"n":1,"none":null,"tags":["a"]}"""), rig.Record("1", null),
            rig.Record("1", $$"""{"n":2,"big":"{{Toast}}"}"""), rig.Truncate(),
        ];
        await WriteAsync(task, records);
        await WriteAsync(frozen, records);
        Assert.Equal(["n: 1, tags: [\"a\"]", "n: 2, __unchanged: [\"big\"]", "source: {\"table\":\"t\"}, op: t"],
            (await redis.Database.StreamRangeAsync(rig.Topic)).Select(entry => string.Join(", ", entry.Values)));
        Assert.Null(await redis.Database.KeyTimeToLiveAsync(rig.Topic));

        foreach (var type in (string[])["HASH", "STRING"])
        {
            await using var cache = Rig(redis, $"redis.type={type}", "redis.key.ttl=90000");
            var writer = await cache.OpenAsync();
            SinkRecord Expiring(string key, string ttl) =>
                cache.Record(key, """{"n":1}""") with { Headers = [RecordHeader.Text("redis.key.ttl", ttl)] };
            await WriteAsync(writer, Expiring("1", "9000"), cache.Record("2", """{"n":2}"""), Expiring("3", "0"));
            foreach (var (key, seconds) in ((int, int)[])[(1, 9000), (2, 90_000), (3, 90_000)])
                Assert.InRange((await redis.Database.KeyTimeToLiveAsync($"{cache.Topic}:{key}"))!.Value.TotalSeconds,
                    seconds - 3000, seconds);
            await Assert.ThrowsAsync<SinkRecordException>(() => WriteAsync(writer, Expiring("4", "soon")));
        }
    }

    [Fact]
    public async Task RefusesJsonThatRedisWouldChange()
    {
        await using var rig = new StoreRig(new RedisSink(RedisFlavor.Redis), [], "redis.type=JSON");
        var script = new WriteScript("offsets", new RedisSettings(rig.Config));

        script.Set("k", rig.Record("1", """{"n":9007199254740993,"price":[0.10]}"""), null);
        Assert.Equal("price", Assert.Throws<ConversionException>(
            () => script.Set("k", rig.Record("1", """{"price":{"net":0.12345678901234567891}}"""), null)).Field);
        Assert.Throws<SinkRecordException>(() => script.Set("k", rig.Record("1", "\"text\""), null));
    }

    [Fact]
    public async Task AnEarlierTaskChangesNothingAndLostWritesAreNoticed()
    {
        await using var redis = await StoreTarget.StartAsync(new RedisTarget());
        await using var rig = Rig(redis);
        var (frozen, successor) = (await rig.OpenAsync(), await rig.OpenAsync());
        var (create, truncate) = (rig.Record("1", """{"n":1}"""), rig.Truncate());
        await WriteAsync(successor, create);
        await WriteAsync(successor, truncate);
        await WriteAsync(successor, rig.Record("2", """{"n":2}"""));
        await WriteAsync(frozen, create);
        await WriteAsync(frozen, truncate);
        Assert.Equal("2", Assert.Single(await redis.ReadAsync(rig.Topic)).Fields["n"]);
        await WriteAsync(frozen, create);
        Assert.Equal("2", Assert.Single(await redis.ReadAsync(rig.Topic)).Fields["n"]);

        await redis.Database.HashSetAsync($"millrace:offsets:{rig.Topic}", $"{rig.Partition}", WriteScript.Text(1));
        await Assert.ThrowsAsync<SinkUnavailableException>(() => WriteAsync(successor, rig.Record("3", """{"n":3}""")));
        Assert.Equal(1, (await (await rig.OpenAsync()).StoredOffsetsAsync(Cancellation))[rig.Partition]);
    }

    [Fact]
    public async Task AFlushBetweenTwoBatchesIsLogged()
    {
        await using var redis = await StoreTarget.StartAsync(new RedisTarget());
        await using var rig = Rig(redis);
        var task = await rig.OpenAsync();
        await WriteAsync(task, rig.Record("1", """{"n":1}"""));
        await WriteAsync(task, rig.Record("2", """{"n":2}"""));
        Assert.Empty(rig.Logged);

        await redis.Server.FlushAllDatabasesAsync();
        await WriteAsync(task, rig.Record("3", """{"n":3}"""));
        await WriteAsync(task, rig.Record("4", """{"n":4}"""));

        Assert.Contains("may lack the keys from before offset 2", Assert.Single(rig.Logged), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ThePreflightNamesWhatIsWrong()
    {
        await using var redis = await StoreTarget.StartAsync(new RedisTarget());
        await using var fine = Rig(redis);
        Assert.Empty(await fine.FindingsAsync());
        await using var json = Rig(redis, "redis.type=JSON");
        Assert.Equal(["redis_json"], await json.FindingsAsync());
        await redis.Server.ExecuteAsync("ACL", "SETUSER", "reader", "on", ">p@ss", "~*", "&*", "+@all", "-hset");
        await redis.Server.ConfigSetAsync("maxmemory-policy", "allkeys-lru");
        await using var reader = Rig(redis, $"redis.uri=redis://reader:p%40ss@127.0.0.1:{redis.Port}/2");
        Assert.Equal(["redis_permissions", "redis_eviction"], await reader.FindingsAsync());
        await using var cluster = Rig(redis, "redis.cluster=true");
        Assert.Equal("set redis.cluster=false",
            (await Assert.ThrowsAsync<ConnectorException>(cluster.FindingsAsync)).Remedy);
        await using var stranger = Rig(redis, "redis.username=reader", "redis.password=wrong");
        await Assert.ThrowsAsync<ConnectorException>(stranger.FindingsAsync);
    }

    private static StoreRig Rig(RedisTarget redis, params string[] more) =>
        new(new RedisSink(RedisFlavor.Redis), redis.Properties, more);
}
