using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Client;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>
/// The offsets that a connector keeps in BigQuery, one row for each partition, and one with each topic's origin.
/// 1. A task that starts writes a new random owner into its rows, which fences the earlier task.
/// 2. A transaction requires the owner and replaces it, so it takes effect once even if its request is repeated.
/// 3. Two tasks that start at once can each insert a row. Then neither owns the partition until it starts again.
/// </summary>
internal sealed class OffsetTable(BigQueryApi api, TableName name) : IOriginStore
{
    private const string Schema = """
        {"fields":[{"name":"source","type":"STRING"},{"name":"owner","type":"STRING"},
        {"name":"next_offset","type":"INTEGER"}]}
        """;

    private static readonly Column Columns = new(JsonNode.Parse(Schema));
    private string _owner = "";

    /// <summary>Takes the partitions over, and returns their offsets.</summary>
    public async Task<Dictionary<TopicPartition, long>> AcquireAsync(
        IReadOnlyList<TopicPartition> partitions, CancellationToken cancellation)
    {
        var script = await StoreAsync(partitions.Select(id => (id, (long?)null)), keeps: true, cancellation);
        script.Add($"SELECT source, MAX(next_offset) FROM {Script.Quote(name)} GROUP BY source");
        var stored = (await api.QueryAsync(script, cancellation)).Where(row => row is [not null, not null])
            .ToDictionary(row => row[0]!, row => long.Parse(row[1]!, CultureInfo.InvariantCulture));
        return partitions.Where(id => stored.ContainsKey($"{id}")).ToDictionary(id => id, id => stored[$"{id}"]);
    }

    public async Task SetAsync(IReadOnlyDictionary<TopicPartition, long?> offsets, CancellationToken cancellation) =>
        await api.QueryAsync(
            await StoreAsync(offsets.Select(pair => (pair.Key, pair.Value)), keeps: false, cancellation), cancellation);

    public Script RequireOwner(Script script, IEnumerable<TopicPartition> partitions) =>
        script.RequireOwner(name, string.Join(',', partitions), _owner);

    /// <summary>Runs statements in one transaction with the offsets of all of the task's partitions.</summary>
    public async Task CommitAsync(
        IReadOnlyList<(TopicPartition Id, long? Next)> offsets, Action<Script> write, CancellationToken cancellation)
    {
        var (script, owner) = (new Script().Add("BEGIN TRANSACTION"), $"{Guid.NewGuid()}");
        if (offsets.Count > 0)
            RequireOwner(script, offsets.Select(offset => offset.Id))
                .Merge(name, Columns, "source", Rows(offsets, owner, keeps: false));
        write(script);
        await api.QueryAsync(script.Add("COMMIT TRANSACTION"), cancellation);
        _owner = owner;
    }

    public async Task<Dictionary<string, string>> ReadOriginsAsync(
        IReadOnlyList<string> topics, CancellationToken cancellation)
    {
        if (await api.TableAsync(name, cancellation) is null)
            return [];
        var script = new Script().Add($"SELECT source, MAX(owner) FROM {Script.Quote(name)} GROUP BY source");
        var stored = (await api.QueryAsync(script, cancellation)).Where(row => row is [not null, not null])
            .ToDictionary(row => row[0]!, row => row[1]!);
        return topics.Where(topic => stored.ContainsKey(OriginRow(topic)))
            .ToDictionary(topic => topic, topic => stored[OriginRow(topic)]);
    }

    public async Task WriteOriginAsync(string topic, string origin, CancellationToken cancellation)
    {
        var row = new JsonArray("u", "", new JsonArray(OriginRow(topic), origin, null));
        await api.QueryAsync(
            new Script().Merge(name, Columns, "source", [JsonSerializer.SerializeToUtf8Bytes(row)]), cancellation);
    }

    /// <summary>No partition's name has a space.</summary>
    private static string OriginRow(string topic) => $"{topic} origin";

    private static IEnumerable<byte[]> Rows(
        IEnumerable<(TopicPartition Id, long? Next)> offsets, string owner, bool keeps) =>
        offsets.Select(offset => JsonSerializer.SerializeToUtf8Bytes(new JsonArray("u", keeps ? "001" : "",
            new JsonArray($"{offset.Id}", owner, offset.Next?.ToString(CultureInfo.InvariantCulture)))));

    private async Task<Script> StoreAsync(
        IEnumerable<(TopicPartition Id, long? Next)> offsets, bool keeps, CancellationToken cancellation)
    {
        var table = await api.TableAsync(name, cancellation)
            ?? await api.CreateAsync(name, new JsonObject { ["schema"] = JsonNode.Parse(Schema) }, cancellation);

        // A new table inherits its dataset's default expiration.
        if (table["expirationTime"] is not null)
            await api.ClearExpirationAsync(name, cancellation);
        return new Script().Merge(name, Columns, "source", Rows(offsets, _owner = $"{Guid.NewGuid()}", keeps));
    }
}
