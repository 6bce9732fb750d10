using System.Security.Cryptography;
using System.Text;
using Millrace.Client;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Http.Search;

/// <summary>A record and the id of its document.</summary>
internal readonly record struct DocumentChange(SinkRecord Record, string Id);

/// <summary>
/// Remembers the deletes of one index, which the server forgets after index.gc_deletes or a restart. Each marker is an
/// empty document whose version is that of the delete. Markers belong to the index's UUID, so a new index has none.
/// 1. A document's marker is durable before the document is deleted.
/// 2. A partition's marker is at least as high as all its others, so newer records need no further look-up.
/// 3. One more document for each topic has its origin, which is checked before the topic's first write.
/// </summary>
internal sealed class DeletedIndex(SearchClient client, string name, string uuid)
{
    private const string OriginField = "origin";

    /// <summary>A cluster in three zones may require three copies, and a serverless one takes no such settings.
    /// </summary>
    private static readonly object[] Settings =
    [
        new { number_of_shards = 1, auto_expand_replicas = "0-1", hidden = true },
        new { number_of_shards = 1, auto_expand_replicas = "0-2", hidden = true },
        new { number_of_shards = 1, hidden = true },
        new { },
    ];

    private bool _exists;

    /// <summary>Marks deletes, or a truncate that is complete.</summary>
    public Task MarkAsync(IReadOnlyList<DocumentChange> deletes, CancellationToken cancellation) =>
        deletes.Count == 0 ? Task.CompletedTask : WriteAsync(deletes.GroupBy(change => change.Record.Partition)
            .Select(partition => (PartitionId(partition.Key), partition.Max(change => change.Record.Version)))
            .Concat(deletes.Select(change => (IdOf(change), change.Record.Version))), cancellation);

    /// <summary>Marks a copy of the whole table, which outdates all earlier records as a truncate does.</summary>
    public Task MarkLoadAsync(TopicPartition partition, long version, CancellationToken cancellation) =>
        WriteAsync([(PartitionId(partition), version), (TruncateId(partition), version)], cancellation);

    /// <summary>The origin of the topic that the index was written from; null if none is stored.</summary>
    public async Task<string?> ReadOriginAsync(string topic, CancellationToken cancellation)
    {
        var found = await client.GetAsync(name, [OriginId(topic)], cancellation);
        return found[0]?.Members?.GetValueOrDefault(OriginField).Text;
    }

    public async Task WriteOriginAsync(string topic, string origin, CancellationToken cancellation)
    {
        await EnsureAsync(cancellation);
        var path = $"{Uri.EscapeDataString(name)}/_doc/{Uri.EscapeDataString(OriginId(topic))}";
        await client.SendAsync(
            HttpMethod.Put, path, new Dictionary<string, string> { [OriginField] = origin }, cancellation);
    }

    public async Task<bool> IsCompleteAsync(SinkRecord truncate, CancellationToken cancellation) =>
        (await client.GetAsync(name, [TruncateId(truncate.Partition)], cancellation))[0]?.Version >= truncate.Version;

    /// <summary>Returns the upserts that a later delete or truncate has removed, each with its version.</summary>
    public async Task<List<(DocumentChange Change, long Version)>> OutdatedAsync(
        IEnumerable<DocumentChange> upserts, CancellationToken cancellation)
    {
        var outdated = new List<(DocumentChange, long)>();
        var partitions = upserts.GroupBy(change => change.Record.Partition).Select(group => group.ToList()).ToList();
        var markers = await client.GetAsync(name, partitions.SelectMany(
            all => new[] { PartitionId(all[0].Record.Partition), TruncateId(all[0].Record.Partition) }), cancellation);
        for (var i = 0; i < partitions.Count; i++)
        {
            var (highest, truncated) = (markers[2 * i]?.Version, markers[2 * i + 1]?.Version);
            var older = partitions[i].FindAll(change => change.Record.Version < highest);
            var own = await client.GetAsync(name, older.Select(IdOf), cancellation);
            outdated.AddRange(older
                .Select((change, at) => (Change: change, Version: Math.Max(truncated ?? 0, own[at]?.Version ?? 0)))
                .Where(removed => removed.Change.Record.Version < removed.Version));
        }
        return outdated;
    }

    public async Task EnsureAsync(CancellationToken cancellation)
    {
        for (var attempt = 0; !_exists; attempt++)
        {
            try
            {
                var definition = new { settings = Settings[attempt], mappings = new { enabled = false } };
                await client.EnsureAsync(name, definition, cancellation);
                _exists = true;
            }
            catch (ConnectorException) when (attempt < Settings.Length - 1)
            {
                // If the refusal has another cause, the last attempt reports it.
            }
        }
    }

    /// <summary>All markers are in one shard, which applies the actions of a request in order.</summary>
    private async Task WriteAsync(IEnumerable<(string Id, long Version)> markers, CancellationToken cancellation)
    {
        await EnsureAsync(cancellation);
        var bulk = new BulkRequest(client);
        foreach (var (id, version) in markers)
        {
            bulk.Add(deletes: false, name, id, version, null);
            bulk.Lines.Raw("{}\n"u8);
        }
        await bulk.SendAsync(cancellation);
    }

    private string OriginId(string topic) => $"{uuid}+{topic}+origin";

    private string PartitionId(TopicPartition partition) => $"{uuid}/{partition}";

    private string TruncateId(TopicPartition partition) => $"{PartitionId(partition)}/truncate";

    /// <summary>The hash keeps the id short, and leaves no trace of a deleted key in clear.</summary>
    private string IdOf(DocumentChange change) => change.Record.Kind == ChangeKind.Truncate
        ? TruncateId(change.Record.Partition)
        : Convert.ToBase64String(
            SHA256.HashData(Encoding.UTF8.GetBytes($"{uuid}/{change.Record.Partition.Topic}/{change.Id}")), 0, 18);
}
