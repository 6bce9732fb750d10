using System.Text.Json.Nodes;
using Millrace.Admin;
using Millrace.Admin.Topics;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Registry.Operations;
using Millrace.Registry.Rest;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Lookup;
using Millrace.Testing;
using Millrace.Testing.Registry;
using static Millrace.Unit.Registry.TestRegistry;
using Kafka = Confluent.Kafka;

namespace Millrace.Unit.Registry;

/// <summary>The rules that the recorded exchanges do not reach, and bad input.</summary>
public sealed class RegistryRulesTests : IAsyncLifetime
{
    private MillraceBroker _broker = null!;
    private TestRegistry _registry = null!;

    public async ValueTask InitializeAsync()
    {
        _broker = await MillraceBroker.StartAsync();
        _registry = new TestRegistry(_broker);
    }

    public ValueTask DisposeAsync()
    {
        _registry.Dispose();
        return _broker.DisposeAsync();
    }

    [Fact]
    public async Task BadInputIsRefusedWithItsCode()
    {
        (string Request, string Body, int Code)[] cases =
        [
            ("POST /subjects/a/versions", "[]", 400), ("POST /subjects/a/versions", "null", 400),
            ("POST /subjects/a/versions", """{"schema":{"type":"int"}}""", 400),
            ("POST /subjects/a/versions", """{"schema":"\ud800"}""", 400),
            ("POST /subjects/a/versions", With(Body("A"), "references", "[7]"), 400),
            ("POST /subjects/a/versions", With(Body("A"), "metadata", """{"tags":{"a":1}}"""), 400),
            ("POST /subjects/a/versions", With(Body("A"), "id", "1e99"), 400),
            ("POST /subjects/a/versions", With(Body("A"), "version", "2"), 42201),
            ("POST /subjects/a/versions", With(Body("A"), "schemaTagsToAdd", "[{}]"), 42201),
            ("POST /subjects/a/versions", new string('[', 100_000), 400),
            ("POST /subjects/a/versions", new string(' ', RegistryApi.MaxBodyBytes + 1), 42209),
            ("POST /subjects/a/versions", "{}", 42201), ("POST /subjects/:.ctx:/versions", Body("A"), 42208),
            ($"POST /subjects/{new string('s', 2000)}/versions", Body("A"), 42208),
            ("PUT /config/a", """{"normalize":"maybe"}""", 400), ("GET /subjects?limit=many", "", 400),
            ("PUT /config/a", """{"compatibilityPolicy":"LOGICAL"}""", 42203),
        ];
        foreach (var (index, (request, body, code)) in cases.Index())
            Assert.Equal((index, code), (index, await _registry.Error(request, body)));
        Assert.Contains(
            "the field schema must be a string", await _registry.Text("POST /subjects/a/versions", cases[2].Body));
        Assert.Equal(1, await _registry.Register("a", $"\uFEFF{Body("A")}\r\n"));
    }

    [Fact]
    public async Task LevelsSelectTheVersionsToCompareWith()
    {
        var optional = Body("A", "x").Replace(@"int\u0022", @"int\u0022,\u0022default\u0022:0");
        await _registry.Register("a", Body("A"));
        await _registry.Register("a", optional);
        await _registry.Send("PUT /config", """{"compatibility":"BACKWARD_TRANSITIVE"}""");
        Assert.Contains("{oldSchemaVersion: 1}", await _registry.Text("POST /subjects/a/versions", Body("A", "x")));
        await _registry.Send("DELETE /subjects/a/versions/1");
        Assert.Equal(3, await _registry.Register("a", Body("A", "x")));

        await _registry.Send("PUT /config/a", """{"compatibilityGroup":"major"}""");
        const string Major = """{"properties":{"major":"2"}}""";
        Assert.Equal(4, await _registry.Register("a", With(Body("A", "y"), "metadata", Major)));
        Assert.Equal(40901, await _registry.Error("POST /subjects/a/versions", Body("A", "z")));
    }

    [Fact]
    public async Task ModesProtectWhatIsStored()
    {
        await _registry.Register("a", Body("A"));
        await _registry.Send("PUT /mode/a?force=true", """{"mode":"IMPORT"}""");
        Assert.Equal(42205,
            await _registry.Error("POST /subjects/a/versions", With(With(Body("B"), "id", "9"), "version", "1")));
        await _registry.Register("a", With(Body("B"), "id", $"{int.MaxValue}"));
        Assert.Contains("used up the ids", await _registry.Text("POST /subjects/b/versions", Body("C")));

        await _registry.Send("PUT /mode/b", """{"mode":"READWRITE"}""");
        await _registry.Send("PUT /mode", """{"mode":"READONLY_OVERRIDE"}""");
        Assert.Contains("read-only mode", await _registry.Text("POST /subjects/b/versions", Body("A")));
        using var fixedMode = new TestRegistry(_broker, options => options with { IsModeMutable = false });
        Assert.Equal(42205, await fixedMode.Error("DELETE /mode"));
    }

    [Fact]
    public async Task RulesAreReportedAsWithoutEffect()
    {
        await _registry.Register("a", With(Body("A"), "ruleSet", """{"domainRules":[{"type":"ENCRYPT"}]}"""));
        Assert.Contains("does not apply ruleSet", Assert.Single(_registry.Warnings));
    }

    [Fact]
    public async Task TheHttpClientResolvesReferencesWithinAContextAndTriesEachUrl()
    {
        var cancellation = TestContext.Current.CancellationToken;
        await using var server = await MillraceRegistry.StartAsync(_broker);
        await using var lostBroker = await MillraceBroker.StartAsync();
        await using var failing = await MillraceRegistry.StartAsync(lostBroker);
        lostBroker.Every(ApiKey.CreateTopics).FailsWith(ErrorCode.UnknownServerError);
        using var client = SchemaRegistries.Open(
            new Dictionary<string, string> { [SchemaRegistries.Url] = $"{failing.Url}, {server.Url}/" })!;
        var money = new SchemaText("AVRO", """{"type":"fixed","name":"Money","size":8}""", []);
        var order = new SchemaText("AVRO", """["null","Money"]""", [new("Money", "money", ISchemaRegistry.Latest)]);
        await client.RegisterAsync(":.eu:money", money, normalize: false, cancellation);
        var stored = await client.RegisterAsync(":.eu:a/b", order, normalize: false, cancellation);

        var found = (await client.GetByIdAsync(stored.Id, "a/b", cancellation))!;
        Assert.Equal(new SubjectReference("Money", "money", 1), Assert.Single(found.Schema.References));
        Assert.Equal(money.Text, (await client.ResolveAsync(found, cancellation))["Money"]);
        Assert.Equal(order.Text, (await client.GetByGuidAsync(stored.Guid!.Value, cancellation))!.Schema.Text);
        Assert.True(await client.HasIdAsync(":.eu:a/b", stored.Id, cancellation));
        Assert.Null(await client.GetByIdAsync(stored.Id, null, cancellation));
        var refusal = await Assert.ThrowsAsync<RegistryException>(
            () => client.RegisterAsync(":.eu:a/b", money, normalize: false, cancellation));
        Assert.Equal((RegistryException.Incompatible, false), (refusal.Code, refusal.IsRetriable));
    }

    [Fact]
    public async Task ASinkReadsAnIdInTheContextOfItsTopicsSubject()
    {
        Assert.Equal(1, await _registry.Register("here-value", Body("A", "x")));
        Assert.Equal(1, await _registry.Register(":.eu:there-value", Body("A", "y")));
        var plugin = ConverterPlugins.Named("avro")!;
        var defaults = plugin.Options("value", new Dictionary<string, string>()).Values;
        var converter = plugin.Create(new ConverterOptions("value", defaults)
        {
            OpenRegistry = _ => new LocalRegistry(new RegistrySession(_registry.Store, RegistryAccess.All)),
        });
        Assert.Equal("""{"x":7} {"y":7} {"x":7}""", string.Join(' ',
            "here there copy".Split(' ').Select(topic => converter.Read(topic, [0, 0, 0, 0, 1, 14]).Value)));
    }

    [Fact]
    public async Task TheTestBrokerValidatesWhileItHasARegistry()
    {
        var cancellation = TestContext.Current.CancellationToken;
        using var cluster = new KafkaCluster(_broker.BootstrapServers);
        var configs = new Dictionary<string, string> { ["confluent.value.schema.validation"] = "true" };
        await cluster.Topics.CreateAsync(new NewTopic("t", 1) { Configs = configs }, cancellation: cancellation);
        await _registry.Register("t-value", Body("A", "x"));
        using var producer = new Kafka.ProducerBuilder<Kafka.Null, byte[]>(
            new Kafka.ProducerConfig { BootstrapServers = _broker.BootstrapServers, LingerMs = 0 }).Build();
        Assert.False(await IsStoredAsync(14));
        await using (await MillraceRegistry.StartAsync(_broker))
            Assert.Equal((true, false), (await IsStoredAsync(14), await IsStoredAsync(0x80)));
        Assert.False(await IsStoredAsync(14));

        async Task<bool> IsStoredAsync(byte payload)
        {
            try
            {
                await producer.ProduceAsync("t", new() { Value = [0, 0, 0, 0, 1, payload] }, cancellation);
                return true;
            }
            catch (Kafka.KafkaException refused) when (refused.Error.Code == Kafka.ErrorCode.InvalidRecord)
            {
                return false;
            }
        }
    }

    private static string With(string body, string name, string json)
    {
        var whole = JsonNode.Parse(body)!;
        whole[name] = JsonNode.Parse(json);
        return whole.ToJsonString();
    }
}
