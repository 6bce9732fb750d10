using System.Text.Json.Nodes;
using Millrace.Integration.Sinks.Warehouses;

namespace Millrace.Integration.Exactness;

/// <summary>
/// The stand-ins of BigQuery and Snowflake as targets. They keep what was sent, so they show that this text is the
/// source's value, and not what the services make of it.
/// </summary>
internal sealed class WarehouseStandIns : IAsyncDisposable
{
    private FakeBigQuery? _bigQuery;
    private FakeSnowflake? _snowflake;

    public async Task<ValueTarget> BigQueryAsync()
    {
        var fake = _bigQuery ??= await StartAsync(new FakeBigQuery());
        var properties = new Dictionary<string, string>(fake.Properties)
        {
            ["sanitizeTopics"] = "true",
            ["allowNewBigQueryFields"] = "true",
            ["upsertEnabled"] = "true",
            ["kafkaKeyFieldName"] = "k",
            ["mergeIntervalMs"] = "100",
        };
        return new("bigquery", properties, Read) { IsVerifiable = false };

        Task<List<Cell>> Read(string topic)
        {
            lock (fake.Gate)
            {
                var table = fake.Sql.Tables.GetValueOrDefault(topic.Replace('.', '_'));
                return Task.FromResult(LakeTargets.CellsOf(table?.Rows.Select(WithMap) ?? []));
            }
        }
    }

    public async Task<ValueTarget> SnowflakeAsync()
    {
        var fake = _snowflake ??= await StartAsync(new FakeSnowflake());
        var properties = new Dictionary<string, string>(fake.Properties)
        {
            ["connector.class"] = "com.snowflake.kafka.connector.SnowflakeStreamingSinkConnector",
        };
        return new("snowflake", properties, Read)
        {
            Flattening = ["transforms=row", "transforms.row.type=io.debezium.transforms.ExtractNewRecordState"],
            IsVerifiable = false,
        };

        Task<List<Cell>> Read(string topic)
        {
            lock (fake.Gate)
                return Task.FromResult(LakeTargets.CellsOf(fake.Tables.GetValueOrDefault(topic)?.Rows ?? []));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (_bigQuery?.DisposeAsync() ?? default);
        await (_snowflake?.DisposeAsync() ?? default);
    }

    private static async Task<T> StartAsync<T>(T fake) where T : FakeCloud
    {
        await fake.StartAsync();
        return fake;
    }

    /// <summary>BigQuery has a map as an array of its entries.</summary>
    private static JsonNode WithMap(JsonObject row)
    {
        var copy = row.DeepClone();
        if (row["v"] is JsonArray entries && entries.FirstOrDefault() is JsonObject first && first.ContainsKey("key"))
            copy["v"] = new JsonObject(
                entries.Select(entry => KeyValuePair.Create($"{entry!["key"]}", entry["value"]?.DeepClone())));
        return copy;
    }
}
