using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Http.Search;

/// <summary>
/// Writes documents with their records' offsets as external versions, so that an older record never replaces a newer
/// one. <see cref="DeletedIndex"/> does the same for deleted documents: it is read before each write, for replays, and
/// after it, for a task that was frozen in between.
/// </summary>
internal sealed class IndexWriter(
    SearchSettings settings, SearchClient client, SinkContext context, string index, string uuid, BulkRequest bulk)
{
    private readonly IndexMapping _mapping = new(client, index, context);
    private readonly DocumentShape _shape = new(client, index);
    private readonly int _bulkBytes = settings.Config[SearchProperties.BulkSizeBytes];

    public DeletedIndex Deleted { get; } = new(client, settings.Config[SearchProperties.DeletedIndex], uuid);

    /// <param name="conflicts">See <see cref="SinkBatch.Conflicts"/>.</param>
    public async Task WriteAsync(
        IEnumerable<SinkRecord> records, IList<(SinkRecord, long)> conflicts, CancellationToken cancellation)
    {
        bulk.Clear();
        bulk.Conflicts = conflicts;
        var rows = new BatchRows<string>();
        foreach (var changes in Rounds(records, rows))
            await WriteAsync(changes, rows, cancellation);
    }

    /// <summary>Deletes the documents of a snapshot that was taken before any later record was written.</summary>
    public async Task TruncateAsync(SinkRecord truncate, CancellationToken cancellation)
    {
        if (!settings.OwnsIndex(truncate.Topic))
            throw new SinkRecordException($"a truncate would empty {index}, which topics share", null, truncate);
        await foreach (var hits in client.ScanAsync(index, cancellation))
        {
            if (await Deleted.IsCompleteAsync(truncate, cancellation))
                break;
            await bulk.DeleteAsync(hits, cancellation);
        }
        await Deleted.MarkAsync([new(truncate, "")], cancellation);
    }

    /// <summary>Returns lists in which each document occurs once: one list of last changes, unless they are merged.
    /// </summary>
    private List<List<DocumentChange>> Rounds(IEnumerable<SinkRecord> records, BatchRows<string> rows)
    {
        List<List<DocumentChange>> rounds = [[]];
        var (lastRounds, merges) = (new Dictionary<string, int>(), settings.Merges);
        foreach (var record in records)
        {
            var id = settings.IdOf(record);
            if (!SearchSettings.IsId(id))
            {
                if (record.Kind == ChangeKind.Upsert)
                    throw new SinkRecordException("the key must have 1 to 512 bytes to be an id", null, record);
                continue;
            }
            if (!merges)
            {
                rows.Add(id, record);
                continue;
            }
            var round = lastRounds[id] = lastRounds.GetValueOrDefault(id, -1) + 1;
            if (round == rounds.Count)
                rounds.Add([]);
            rounds[round].Add(new(record, id));
        }
        return merges ? rounds : [[.. rows.Latest.Select(row => new DocumentChange(row.Value, row.Key))]];
    }

    private async Task WriteAsync(List<DocumentChange> changes, BatchRows<string> rows, CancellationToken cancellation)
    {
        var deletes = changes.FindAll(change => change.Record.Kind == ChangeKind.Delete);
        var upserts = changes.FindAll(change => change.Record.Kind == ChangeKind.Upsert);
        var outdated = new HashSet<string>();
        foreach (var (change, version) in await Deleted.OutdatedAsync(upserts, cancellation))
        {
            outdated.Add(change.Id);
            bulk.Conflicts.Add((change.Record, version));
        }
        upserts.RemoveAll(change => outdated.Contains(change.Id));
        _shape.BeginBatch();
        for (var i = 0; i < upserts.Count; i++)
        {
            var (record, id) = upserts[i] = await _shape.AdaptAsync(upserts[i], cancellation);
            if (settings.MapsSchemas(record.Topic))
                upserts[i] = new(await _mapping.PrepareAsync(record, cancellation), id);
        }
        await Deleted.MarkAsync(deletes, cancellation);
        var stored = await ReadStoredAsync(upserts, rows, cancellation);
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
            bulk.Add(record.Kind == ChangeKind.Delete, index, id, record.Version, record);
            if (record.Kind == ChangeKind.Upsert)
            {
                if (!stored.ContainsKey(id) && settings.HasKeys(record.Topic))
                    Documents.RefuseIfPartial(record);
                Documents.Write(record, bulk.Lines, stored.GetValueOrDefault(id), merges);
                bulk.EndLine();
            }
            if (bulk.Lines.Length >= _bulkBytes)
                await bulk.SendAsync(cancellation);
        }
        await bulk.SendAsync(cancellation);

        // A task that has lost its partitions may be cancelled, and it is the one that must clean up.
        foreach (var ((record, id), _) in await Deleted.OutdatedAsync(upserts, CancellationToken.None))
            bulk.Add(deletes: true, index, id, record.Version, null);
        await bulk.SendAsync(CancellationToken.None);
    }

    private async Task<Dictionary<string, Dictionary<string, Value>>> ReadStoredAsync(
        List<DocumentChange> upserts, BatchRows<string> rows, CancellationToken cancellation)
    {
        var ids = (settings.Merges ? upserts : upserts.FindAll(change => Documents.IsPartial(change.Record)))
            .ConvertAll(change => change.Id);
        var wanted = ids.Union(rows.Origins).ToList();
        var found = wanted.Zip(await client.GetAsync(index, wanted, cancellation, withVectors: true)).ToDictionary();
        return ids.Zip(ids.Select(DocumentOf))
            .Where(pair => pair.Second is not null)
            .ToDictionary(pair => pair.First, pair => pair.Second!.Members ?? throw new ConnectorException(
                $"index {index} keeps no _source, so its documents cannot be changed in part",
                "enable _source, or use write.method=insert and REPLICA IDENTITY FULL"));

        // Records may be sent again, so only the versions show which row a document is of.
        StoredDocument? DocumentOf(string id) => rows.MoveOf(id) switch
        {
            { Origin: { } origin } when found[origin.Id]?.Version < origin.DeletedAt => found[origin.Id],
            { ReplacesRow: true } move when found[id]?.Version < move.Version => null,
            _ => found[id],
        };
    }
}
