using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Millrace.Base;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Http.Search;

/// <summary>
/// Writes documents with their records' offsets as external versions, so that an older record never replaces a newer
/// one. <see cref="DeletedIndex"/> does the same for deleted documents: it is read before each write, for replays, and
/// after it, for a task that was frozen in between.
/// </summary>
internal sealed class SearchTask(SearchSettings settings, SearchClient client, SinkContext context) : ISinkTask
{
    private static readonly TimeSpan AliasCheckInterval = TimeSpan.FromSeconds(10);
    private readonly Dictionary<string, (DeletedIndex Deleted, string Topic)> _indices = [];
    private readonly Dictionary<string, IndexMapping> _mappings = [];
    private readonly HashSet<(string Index, string Topic)> _checked = [];
    private readonly Dictionary<string, long> _aliasCheckedAt = [];
    private readonly Dictionary<string, DocumentShape> _shapes = [];
    private readonly BulkRequest _bulk = new(client);
    private readonly int _bulkBytes = settings.Config[SearchProperties.BulkSizeBytes];

    public bool SweepsKeys => true;

    public async Task<string?> TableIdAsync(string topic, CancellationToken cancellation) =>
        (await client.UuidsAsync(settings.IndexOf(topic), cancellation)).Min(StringComparer.Ordinal);

    public SinkTargetName TargetOf(string topic, Struct? source) =>
        new(settings.IndexOf(topic), settings.GivenIndexOf(topic))
        {
            Address = string.Join(',', settings.Nodes),
            AppliesTruncates = settings.HasKeys(topic),
        };

    public async Task WriteAsync(SinkBatch batch, CancellationToken cancellation)
    {
        _bulk.Clear();
        _bulk.Conflicts = batch.Conflicts;
        foreach (var topic in batch.Records.Where(record => !settings.Skips(record))
            .GroupBy(record => (Index: settings.IndexOf(record.Topic), record.Partition.Topic)))
        {
            var (index, deleted) = (topic.Key.Index, await OpenAsync(topic.Key.Index, topic.Key.Topic, cancellation));
            await CheckOriginAsync(index, deleted, topic.First(), cancellation);
            if (topic.First() is { Kind: ChangeKind.Truncate } truncate)
            {
                await TruncateAsync(index, deleted, truncate, batch.Copied, cancellation);
                continue;
            }
            foreach (var record in topic)
                batch.Copied?.Add(Encoding.UTF8.GetBytes(settings.IdOf(record)));
            foreach (var changes in Rounds(topic))
                await WriteAsync(index, deleted, changes, cancellation);
        }
    }

    public ValueTask DisposeAsync()
    {
        client.Dispose();
        return default;
    }

    private async Task<DeletedIndex> OpenAsync(string index, string topic, CancellationToken cancellation)
    {
        if (!_indices.TryGetValue(index, out var known))
        {
            var uuid = await client.EnsureAsync(index, null, cancellation);
            _indices[index] = known =
                (new DeletedIndex(client, settings.Config[SearchProperties.DeletedIndex], uuid), topic);
            _mappings[index] = new IndexMapping(client, index, context);
            _shapes[index] = new DocumentShape(client, index);
        }
        if (settings.HasKeys(topic))
            await CheckAliasAsync(index, cancellation);
        return known.Topic == topic || !settings.Merges ? known.Deleted : throw new ConnectorException(
            $"topics {known.Topic} and {topic} would be merged in index {index}, but their offsets are not comparable",
            "give each topic an index of its own");
    }

    /// <summary>An alias may roll over at any time.</summary>
    private async Task CheckAliasAsync(string index, CancellationToken cancellation)
    {
        if (_aliasCheckedAt.TryGetValue(index, out var at) && Stopwatch.GetElapsedTime(at) < AliasCheckInterval)
            return;
        _aliasCheckedAt[index] = Stopwatch.GetTimestamp();
        if (await client.UuidsAsync(index, cancellation) is { Count: > 1 and var count })
            context.Found?.Invoke(SearchSink.AliasFinding(index, count));
    }

    private async Task CheckOriginAsync(
        string index, DeletedIndex deleted, SinkRecord record, CancellationToken cancellation)
    {
        var topic = record.Partition.Topic;
        if (context.Origins is not { } origins || !_checked.Add((index, topic)))
            return;
        var stored = await deleted.ReadOriginAsync(topic, cancellation);
        if (!settings.HasKeys(record.Topic))
            origins.RequireForIds(topic, stored, $"index {index}");
        origins.RequireForVersions(topic, stored, $"index {index}");
        try
        {
            if (stored != origins.Of(topic))
                await deleted.WriteOriginAsync(topic, origins.Of(topic), cancellation);
        }
        catch (ConnectorException refusal)
        {
            // A sink without deletes needs no other write to that index.
            context.Log($"the sink may not notice that another cluster writes index {index.As("index")}, because it "
                + $"cannot write deleted.index: {refusal.Problem.As("reason")}");
        }
    }

    /// <summary>Returns lists in which each document occurs once: one list of last changes, unless they are merged.
    /// </summary>
    private List<List<DocumentChange>> Rounds(IEnumerable<SinkRecord> records)
    {
        List<List<DocumentChange>> rounds = [[]];
        var (places, merges) = (new Dictionary<string, (int Round, int At)>(), settings.Merges);
        foreach (var record in records)
        {
            var id = settings.IdOf(record);
            if (!SearchSettings.IsId(id))
            {
                if (record.Kind == ChangeKind.Upsert)
                    throw new SinkRecordException("the key must have 1 to 512 bytes to be an id", null, record);
                continue;
            }
            var isKnown = places.TryGetValue(id, out var place);
            if (isKnown && !merges)
            {
                rounds[0][place.At] = new(record.After(rounds[0][place.At].Record), id);
                continue;
            }
            var round = isKnown ? place.Round + 1 : 0;
            if (round == rounds.Count)
                rounds.Add([]);
            places[id] = (round, rounds[round].Count);
            rounds[round].Add(new(record, id));
        }
        return rounds;
    }

    private async Task WriteAsync(
        string index, DeletedIndex deleted, List<DocumentChange> changes, CancellationToken cancellation)
    {
        var deletes = changes.FindAll(change => change.Record.Kind == ChangeKind.Delete);
        var upserts = changes.FindAll(change => change.Record.Kind == ChangeKind.Upsert);
        var outdated = new HashSet<string>();
        foreach (var (change, version) in await deleted.OutdatedAsync(upserts, cancellation))
        {
            outdated.Add(change.Id);
            _bulk.Conflicts.Add((change.Record, version));
        }
        upserts.RemoveAll(change => outdated.Contains(change.Id));
        _shapes[index].BeginBatch();
        for (var i = 0; i < upserts.Count; i++)
            upserts[i] = await _shapes[index].AdaptAsync(upserts[i], cancellation);
        foreach (var (record, _) in upserts.Where(change => settings.MapsSchemas(change.Record.Topic)))
            await _mappings[index].PrepareAsync(record, cancellation);
        await deleted.MarkAsync(deletes, cancellation);
        var stored = await ReadStoredAsync(index, upserts, cancellation);
        var filter = new SourceFilter(client, index);
        foreach (var (record, id) in upserts)
        {
            if (!stored.TryGetValue(id, out var members) || !settings.HasKeys(record.Topic))
                continue;
            await filter.CheckAsync(record, members, cancellation);
            if (settings.Merges)
                await filter.CheckMergeAsync(record, cancellation);
        }
        var merges = settings.Merges;
        foreach (var (record, id) in deletes.Concat(upserts))
        {
            _bulk.Add(record.Kind == ChangeKind.Delete, index, id, record.Version, record);
            if (record.Kind == ChangeKind.Upsert)
            {
                if (!stored.ContainsKey(id) && settings.HasKeys(record.Topic))
                    Documents.RefuseIfPartial(record);
                Documents.Write(record, _bulk.Lines, stored.GetValueOrDefault(id), merges);
                _bulk.EndLine();
            }
            if (_bulk.Lines.Length >= _bulkBytes)
                await _bulk.SendAsync(cancellation);
        }
        await _bulk.SendAsync(cancellation);

        // A task that has lost its partitions may be cancelled, and it is the one that must clean up.
        foreach (var ((record, id), _) in await deleted.OutdatedAsync(upserts, CancellationToken.None))
            _bulk.Add(deletes: true, index, id, record.Version, null);
        await _bulk.SendAsync(CancellationToken.None);
    }

    private async Task<Dictionary<string, Dictionary<string, Value>>> ReadStoredAsync(
        string index, List<DocumentChange> upserts, CancellationToken cancellation)
    {
        var ids = (settings.Merges ? upserts : upserts.FindAll(change => Documents.IsPartial(change.Record)))
            .ConvertAll(change => change.Id);
        return ids.Zip(await client.GetAsync(index, ids, cancellation, withVectors: true))
            .Where(pair => pair.Second is not null)
            .ToDictionary(pair => pair.First, pair => pair.Second!.Members ?? throw new ConnectorException(
                $"index {index} keeps no _source, so its documents cannot be changed in part",
                "enable _source, or use write.method=insert and REPLICA IDENTITY FULL"));
    }

    /// <summary>Deletes the documents of a snapshot that was taken before any later record was written.</summary>
    private async Task TruncateAsync(
        string index, DeletedIndex deleted, SinkRecord truncate, CopiedKeys? kept, CancellationToken cancellation)
    {
        if (!settings.OwnsIndex(truncate.Topic))
            throw new SinkRecordException($"a truncate would empty {index}, which topics share", null, truncate);
        var path = Uri.EscapeDataString(index);
        await client.QueryAsync($"{path}/_refresh", null, cancellation);
        var page = await client.QueryAsync($"{path}/_search?scroll=2m&allow_partial_search_results=false",
            new { size = 5000, version = true, _source = false, sort = "_doc" }, cancellation);
        var isComplete = await deleted.IsCompleteAsync(truncate, cancellation);
        while (!isComplete && page.GetProperty("hits").GetProperty("hits") is var hits && hits.GetArrayLength() > 0)
        {
            foreach (var hit in hits.EnumerateArray().Where(IsRemoved))
                _bulk.Add(deletes: true, hit.GetProperty("_index").GetString()!, hit.GetProperty("_id").GetString()!,
                    hit.GetProperty("_version").GetInt64() + 1, null, orEqual: false);
            await _bulk.SendAsync(cancellation);
            page = await client.QueryAsync(
                "_search/scroll", new { scroll = "2m", scroll_id = page.GetProperty("_scroll_id") }, cancellation);
        }
        await deleted.MarkAsync([new(truncate, "")], cancellation);

        // A later version is from a task that has replaced this one, and has copied a later view.
        bool IsRemoved(JsonElement hit) => kept is null || (hit.GetProperty("_version").GetInt64() < truncate.Version
            && kept.IsExtra(Encoding.UTF8.GetBytes($"{hit.GetProperty("_id")}")));
    }
}
