using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Config;
using Millrace.Connect.Http.BigQuery;
using Millrace.Connect.Http.Snowflake;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;

namespace Millrace.Integration.Sinks.Warehouses;

/// <summary>A stand-in, or the real service, which cannot be killed. Both are read by SQL through the sink's client.
/// </summary>
internal abstract class WarehouseTarget(Dictionary<string, string> properties, FakeCloud? fake) : SinkTarget
{
    protected static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    protected IReadOnlyList<string> Topics { get; private set; } = [];

    protected Dictionary<string, string> Properties => properties;

    /// <summary>Reads the connector's properties from the JSON file that a variable names, or skips the test.</summary>
    public static Dictionary<string, string> Live(string variable)
    {
        var file = Environment.GetEnvironmentVariable(variable);
        Assert.SkipWhen(string.IsNullOrEmpty(file), $"no credentials for the real service: {variable} is not set");
        return JsonSerializer.Deserialize<Dictionary<string, string>>(File.ReadAllText(file!))!;
    }

    public override Task<Dictionary<string, string>> ConfigureAsync(IReadOnlyList<string> topics)
    {
        Topics = topics;
        return Task.FromResult(properties);
    }

    public override async Task KillAsync() => await (fake?.DisposeAsync() ?? ValueTask.CompletedTask);

    public override Task RestartAsync() => fake?.StartAsync() ?? Task.CompletedTask;

    public override async ValueTask DisposeAsync()
    {
        foreach (var topic in fake is null ? Topics : [])
            await DropAsync(topic);
        await KillAsync();
    }

    protected static IEnumerable<TargetRow> RowOf(JsonNode? row) => row is not JsonObject fields ? []
        : [new TargetRow(fields.ToDictionary(field => field.Key, field => field.Value?.ToString()))];

    protected ConnectorConfig ConfigOf(ISink sink) => new SinkPlugin(sink).Validate(
        new Dictionary<string, string>(properties) { ["name"] = "reader", ["topics"] = "any" });

    protected abstract Task DropAsync(string topic);
}

internal sealed class BigQueryTarget(Delivery delivery, Dictionary<string, string> properties, FakeCloud? fake = null)
    : WarehouseTarget(properties, fake)
{
    public override Delivery Delivery => delivery;

    public override string FoldedTwin => "twin-a";

    /// <summary>A name that BigQuery allows as it is.</summary>
    public override string OddField => delivery == Delivery.Keyed ? "o'd -- <é> #" : "order";

    private BigQuerySettings Settings => field ??= new BigQuerySettings(ConfigOf(new BigQuerySink()));

    /// <summary>The first table exists, with a column that refuses long names. The sink extends it.</summary>
    public override async Task<Dictionary<string, string>> ConfigureAsync(IReadOnlyList<string> topics)
    {
        foreach (var flag in (string[])["sanitizeTopics", "allowNewBigQueryFields"])
            Properties[flag] = "true";
        Properties["upsertEnabled"] = Properties["deleteEnabled"] = delivery == Delivery.Keyed ? "true" : "false";
        (Properties["kafkaKeyFieldName"], Properties["mergeIntervalMs"]) = ("kafka_key", "100");
        const string Name = """{"name":"name","type":"STRING","maxLength":"100"}""";
        var fields = delivery != Delivery.Keyed ? $$"""{"name":"after","type":"RECORD","fields":[{{Name}}]}"""
            : Name + """,{"name":"kafka_key","type":"RECORD","fields":[{"name":"id","type":"STRING"}]}""";
        using var api = new BigQueryApi(Settings.Config);
        await api.CreateAsync(Settings.TableOf(topics[0]),
            new JsonObject { ["schema"] = JsonNode.Parse($$"""{"fields":[{{fields}}]}""") }, Cancellation);
        return await base.ConfigureAsync(topics);
    }

    public override async Task<IReadOnlyList<TargetRow>> ReadAsync(string topic) =>
    [
        .. (await QueryAsync("SELECT TO_JSON_STRING(t) FROM {0} AS t", topic)).Select(row => JsonNode.Parse(row[0]!)!)
            .SelectMany(row => RowOf(delivery == Delivery.Keyed ? row : row["after"] ?? row["before"])),
    ];

    public override ContractRow Poisoned(ContractRow row) => row with { Name = new string('n', 101) };

    public override Task RemoveAsync(string topic, string id) =>
        QueryAsync($"DELETE FROM {{0}} WHERE id = '{id}'", topic);

    protected override Task DropAsync(string topic) => QueryAsync("DROP TABLE IF EXISTS {0}", topic);

    private async Task<List<string?[]>> QueryAsync(string sql, string topic)
    {
        using var api = new BigQueryApi(Settings.Config);
        return await api.QueryAsync(
            new Script()
                .Add(sql.Replace("{0}", $"`{Settings.TableOf(topic)}`", StringComparison.Ordinal)), Cancellation);
    }
}

internal sealed class SnowflakeTarget(Dictionary<string, string> properties, FakeCloud? fake = null)
    : WarehouseTarget(properties, fake)
{
    public override Delivery Delivery => Delivery.AppendOnly;

    private SnowflakeSettings Settings => field ??= new SnowflakeSettings(ConfigOf(new SnowflakeSink(isClassic: true)));

    public override async Task<IReadOnlyList<TargetRow>> ReadAsync(string topic) =>
    [
        .. (await QueryAsync("SELECT TO_JSON(RECORD_CONTENT) FROM", topic) ?? [])
            .Select(row => JsonNode.Parse(row[0]!)!)
            .SelectMany(row => RowOf(row["after"] ?? row["before"])),
    ];

    protected override Task DropAsync(string topic) => QueryAsync("DROP TABLE", topic);

    private async Task<List<string?[]>?> QueryAsync(string verb, string topic)
    {
        using var api = new SnowflakeApi(Settings);
        return await api.SqlAsync($"{verb} {Settings.Qualified(Settings.TableOf(topic))}", Cancellation);
    }
}
