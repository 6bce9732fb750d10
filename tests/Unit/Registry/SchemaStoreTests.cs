using System.Text;
using System.Text.Json;
using Millrace.Admin;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Registry.Storage;
using Millrace.Testing;
using static Millrace.Unit.Registry.TestRegistry;

namespace Millrace.Unit.Registry;

/// <summary>The topic as the registry's only state: competing writers, failures, compaction and foreign records.
/// </summary>
public sealed class SchemaStoreTests : IAsyncLifetime
{
    private MillraceBroker _broker = null!;

    public async ValueTask InitializeAsync() => _broker = await MillraceBroker.StartAsync();

    public ValueTask DisposeAsync() => _broker.DisposeAsync();

    [Fact]
    public async Task ReadsAndRefusalsCreateNoTopic()
    {
        using var registry = new TestRegistry(_broker);
        Assert.Equal("[]", await registry.Text("GET /subjects"));
        Assert.Equal(40403, await registry.Error("GET /schemas/ids/1"));
        Assert.Equal(42201, await registry.Error("POST /subjects/a/versions", """{"schema":"nonsense"}"""));
        using var cluster = new KafkaCluster(_broker.BootstrapServers);
        Assert.Empty(await cluster.Topics.ListAsync(cancellation: TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task CompetingRegistriesShareNoIdAndSeeEachOthersSchemasAtOnce()
    {
        var registries = Enumerable.Range(0, 3).Select(_ => new TestRegistry(_broker)).ToList();
        var ids = await Task.WhenAll(Enumerable.Range(0, 30).Select(async number =>
        {
            var id = await registries[number % 3].Register($"s{number}", Body($"R{number}"));
            var seen = await registries[(number + 1) % 3].Send($"GET /schemas/ids/{id}");
            Assert.Contains($"\"R{number}\"", $"{seen["schema"]}");
            return id;
        }));
        Assert.Equal(Enumerable.Range(1, 30), ids.Order());
        registries.ForEach(registry => registry.Dispose());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task AWriteBetweenDecisionAndCommitMakesTheRegistryDecideAgain(bool isByRegistry)
    {
        using var slow = new TestRegistry(_broker);
        using var other = new TestRegistry(_broker);
        slow.Store.Writer.BeforeWrite = () =>
        {
            slow.Store.Writer.BeforeWrite = null;
            return isByRegistry ? other.Register("a", Body("A")) : Append(_broker, Stored("a", 1, 1, "\"int\""));
        };
        Assert.Equal(2, await slow.Register("b", Body("B")));
        Assert.Equal(2, (await ReadTopic(_broker)).Count);
        Assert.Equal("""["a"]""", await other.Text("GET /schemas/ids/1/subjects"));
    }

    [Theory]
    [InlineData("Produce")]
    [InlineData("EndTxn")]
    [InlineData("refused")]
    public async Task ADeletionTakesEffectOnceWhateverHappensToItsRequests(string fault)
    {
        using var registry = new TestRegistry(_broker);
        await registry.Register("a", Body("A", "x"));
        await registry.Register("a", Body("A"));
        if (fault == "refused")
            _broker.Next(ApiKey.EndTxn).FailsWith(ErrorCode.ProducerFenced);
        else
            _broker.Next(Enum.Parse<ApiKey>(fault)).LosesItsAnswer();

        // The producer then fails although its transaction is committed.
        if (fault == "EndTxn")
            _broker.Next(ApiKey.InitProducerId).FailsWith(ErrorCode.ProducerFenced);
        Assert.Equal("2", await registry.Text("DELETE /subjects/a/versions/latest"));
        Assert.Equal("[1]", await registry.Text("GET /subjects/a/versions"));
    }

    [Fact]
    public async Task CompactionRevivesNoVersionAndFreesNoId()
    {
        using var registry = new TestRegistry(_broker);
        await registry.Register("a", Body("A", "x"));
        await registry.Register("a", Body("A"));
        await registry.Send("DELETE /subjects/a");
        await registry.Send("PUT /mode/a", """{"mode":"IMPORT"}""");
        await registry.Register("a", """{"schema":"\"int\"","id":7,"version":1}""");
        await registry.Send("DELETE /subjects/a");
        Assert.Equal(8, await registry.Register("b", Body("B")));
        await registry.Send("DELETE /subjects/b");
        await registry.Send("DELETE /subjects/b?permanent=true");

        await CompactAsync();
        Assert.Equal("[]", await registry.Text("GET /subjects"));
        Assert.Equal("[1]", await registry.Text("GET /subjects/a/versions?deleted=true"));
        Assert.Equal(9, await registry.Register("c", Body("C")));
    }

    [Fact]
    public async Task ARegistryThatWasIdleWhileATombstoneExpiredServesNoDeletedVersion()
    {
        await using var broker = await MillraceBroker.StartAsync(new()
        {
            Settings =
            {
                ["log.cleaner.backoff.ms"] = "10", ["log.cleaner.delete.retention.ms"] = "0", ["log.roll.ms"] = "1",
                ["log.cleaner.min.cleanable.ratio"] = "0",
            },
        });
        using var busy = new TestRegistry(broker);
        using var idle = new TestRegistry(broker, options => options with { ReloadAfter = TimeSpan.Zero });
        await busy.Register("gone", Body("A"));
        Assert.Equal("[1]", await idle.Text("GET /subjects/gone/versions"));
        await busy.Send("DELETE /subjects/gone/versions/1");
        await busy.Send("DELETE /subjects/gone/versions/1?permanent=true");
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        deadline.CancelAfter(TimeSpan.FromMinutes(2));
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(20));
        while ((await ReadTopic(broker)).Exists(record => record.Key.Contains("gone", StringComparison.Ordinal))
            && await pace.WaitForNextTickAsync(deadline.Token))
            await busy.Send("PUT /config", "{}"); // Only closed segments are compacted.

        Assert.Equal(40401, await idle.Error("GET /subjects/gone/versions"));
    }

    [Fact]
    public async Task ASubjectsLevelGoesWithItsLastVersion()
    {
        using var registry = new TestRegistry(_broker);
        await registry.Register("a", Body("A", "x"));
        await registry.Register("a", Body("A"));
        await registry.Send("PUT /config/a", """{"compatibility":"NONE"}""");
        foreach (var (version, error) in new (int, int?)[] { (1, null), (2, 40408) })
        {
            await registry.Send($"DELETE /subjects/a/versions/{version}");
            await registry.Send($"DELETE /subjects/a/versions/{version}?permanent=true");
            Assert.Equal(error, await registry.Error("GET /config/a"));
        }
    }

    [Fact]
    public async Task NoSpellingOfASubjectReplacesItsVersions()
    {
        using var registry = new TestRegistry(_broker);
        await registry.Register("a", Body("A", "x"));
        await registry.Register(":.::.:a", Body("A"));
        Assert.Equal("[1,2]", await registry.Text("GET /subjects/a/versions"));
    }

    [Fact]
    public async Task RecordsOfOlderRegistriesAreServedAndCanBeDeletedForGood()
    {
        const string Spaced = """{ "type": "record", "name": "not-a-name", "fields": [] }""";
        await CreateTopic(_broker);
        await Append(_broker, ("garbage", "x"), ("""{"keytype":"ASSOC","magic":0}""", "{}"),
            ("""{"subject":"old","version":1,"magic":0,"keytype":"SCHEMA"}""", Stored("old", 1, 41, Spaced).Value),
            Stored("twin", 1, 41, "\"long\""));
        using var registry = new TestRegistry(_broker);
        Assert.Equal(Spaced, $"{(await registry.Send("GET /schemas/ids/41"))["schema"]}");
        Assert.Equal(41, await registry.Register("old", JsonSerializer.Serialize(new { schema = Spaced })));
        Assert.Collection(registry.Warnings, first => Assert.Contains("offset 0 of _schemas", first),
            second => Assert.Contains("id 41 belongs to another schema", second));

        await registry.Send("DELETE /subjects/old/versions/1");
        await registry.Send("DELETE /subjects/old/versions/1?permanent=true");
        await CompactAsync();
        Assert.Equal(40401, await registry.Error("GET /subjects/old/versions?deleted=true"));
    }

    [Fact]
    public async Task NothingIsWrittenToATopicThatWouldLoseIt()
    {
        await CreateTopic(_broker, "delete");
        using var registry = new TestRegistry(_broker);
        Assert.Contains("Set cleanup.policy=compact", await registry.Text("POST /subjects/a/versions", Body("A")));
        await _broker.ResetAsync();
        await _broker.CreateTopicAsync(Topic, partitions: 2);
        Assert.Contains("has 2 partitions", await registry.Text("GET /subjects"));
    }

    [Fact]
    public async Task KnownIdsAreServedWhileKafkaIsUnavailable()
    {
        using (var first = new TestRegistry(_broker))
            await first.Register("a", Body("A"));
        using var registry = new TestRegistry(_broker);
        await registry.Send("GET /subjects");
        _broker.Every(ApiKey.ListOffsets).FailsWith(ErrorCode.UnknownServerError);
        Assert.Null(await registry.Error("GET /schemas/ids/1"));
        Assert.Equal(50001, await registry.Error("GET /schemas/ids/2"));
    }

    [Theory]
    [InlineData("""{"id":1,"schema":"a\"b\\\n\t\/é","deleted":true}""", "a\"b\\\n\t/é")]
    [InlineData("""{"id":1,"schema":"\u0022","deleted":true}""", null)]
    [InlineData("""{"metadata":{"a":"b","schema":"c"},"schema":"d"}""", null)]
    [InlineData("""{"id":1,"schema":"unfinished\""", null)]
    public void OnlyPlainSchemaFieldsAreCutOut(string value, string? expected)
    {
        var text = SchemaField.TryCut(Encoding.UTF8.GetBytes(value), out var others);
        Assert.Equal(expected, text is null ? null : Encoding.UTF8.GetString(text));
        Assert.Equal(
            expected is null ? value : """{"id":1,"schema":"","deleted":true}""", Encoding.UTF8.GetString(others));
    }

    private static (string Key, string? Value) Stored(string subject, int version, int id, string schema) =>
        (JsonSerializer.Serialize(new { keytype = "SCHEMA", subject, version, magic = 1 }),
            JsonSerializer.Serialize(new { subject, version, id, schema, deleted = false }));

    /// <summary>Replaces the topic with its compacted records, which makes every registry load it again.</summary>
    private async Task CompactAsync()
    {
        var records = await ReadTopic(_broker);
        await _broker.ResetAsync();
        await CreateTopic(_broker);
        await Append(_broker, Compacted(records));
    }
}
