using System.Text.Json;
using Millrace.Client;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Definitions;

namespace Millrace.Connect.Http.Search;

/// <summary>
/// A pipeline's offsets, as one document for each table in deleted.index. They show a cluster from the past.
/// 1. An offset is written after its documents.
/// 2. A write requires the document that the task has last seen, so it hides no loss and undoes no later task.
/// </summary>
internal sealed class SearchOffsets(SearchClient client, SinkContext context)
{
    private const string Conflict = "version_conflict_engine_exception";
    private readonly string _index = context.Config[SearchProperties.DeletedIndex];
    private readonly Dictionary<TopicPartition, Seen> _seen = [];

    public async Task<IReadOnlyDictionary<TopicPartition, long>> ReadAsync(CancellationToken cancellation)
    {
        await new DeletedIndex(client, _index, "").EnsureAsync(cancellation);
        foreach (var (partition, stored) in await FindAsync(cancellation))
            _seen[partition] = stored;
        return _seen.ToDictionary(it => it.Key, it => it.Value.Offset);
    }

    public async Task<bool> AreKeptAsync(CancellationToken cancellation) => await FindAsync(cancellation) is var stored
        && _seen.All(it => stored.GetValueOrDefault(it.Key)?.Offset >= it.Value.Offset);

    public async Task WriteAsync(SinkRange range, CancellationToken cancellation)
    {
        var condition = _seen.GetValueOrDefault(range.Partition)?.Condition ?? "op_type=create";
        var response = await client.SendAsync(HttpMethod.Put,
            $"{_index}/_doc/{Uri.EscapeDataString(IdOf(range.Partition))}?{condition}", new { offset = range.To },
            cancellation, Conflict);
        _seen[range.Partition] = SearchClient.TypeOf(response) is null ? Seen.Of(range.To, response)
            : throw new SinkUnavailableException("the search server has another offset than this task has written");
    }

    public Task RemoveAsync(IEnumerable<TopicPartition> partitions, CancellationToken cancellation) =>
        client.BulkAsync(partitions.SelectMany(id => JsonSerializer.SerializeToUtf8Bytes(
            new { delete = new { _index, _id = IdOf(id) } }).Append((byte)'\n')).ToArray(), cancellation);

    /// <summary>Pipelines of two servers may have one name, but then they have different prefixes.</summary>
    private string IdOf(TopicPartition partition) =>
        $"{context.Name}+{context.Config.Given.GetValueOrDefault(TargetProperties.RoutedName)?.Split('$')[0]}"
        + $"+{partition}+offset";

    private async Task<Dictionary<TopicPartition, Seen>> FindAsync(CancellationToken cancellation)
    {
        var found = new Dictionary<TopicPartition, Seen>();
        var documents = await client.GetAsync(_index, context.Partitions.Select(IdOf), cancellation);
        foreach (var (partition, document) in context.Partitions.Zip(documents))
        {
            if (document?.Members is { } members)
                found[partition] = Seen.Of(members["offset"].AsInt64, document.Response);
        }
        return found;
    }

    private sealed record Seen(long Offset, string Condition)
    {
        public static Seen Of(long offset, JsonElement document) => new(offset,
            $"if_primary_term={document.GetProperty("_primary_term")}&if_seq_no={document.GetProperty("_seq_no")}");
    }
}
