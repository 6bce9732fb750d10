using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Sources;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Postgres.Snapshots;

/// <summary>
/// A running search for topic keys without a row, plus the keys published meanwhile, which must not be deleted. Owned
/// by the streaming task.
/// </summary>
internal sealed class Sweep(Task<SweptKeys> search)
{
    private readonly HashSet<(string Topic, UInt128 Key)> _changed = [];
    private readonly HashSet<uint> _transactions = [];
    private readonly JsonOutput _key = new();

    public Task<SweptKeys> Search { get; } = search;

    /// <summary>Transactions that the search's queries did not see. The search fills it.</summary>
    public HashSet<uint> Running { get; init; } = [];

    /// <summary>Maps topics and keys through the transforms. A separate instance from the search's.</summary>
    public RecordPipeline? Pipeline { get; init; }

    public void Changed(TableSchema table, RowChange change, uint transaction)
    {
        _transactions.Add(transaction);
        if (change.Operation is Operation.Delete or Operation.Truncate)
            return;
        _key.Clear();
        table.WriteKeyPayload(change.After, BeforeKind.None, change.Before, _key);
        var record = Pipeline?.Locate(table.Topic, new Payload(table.KeySchema, _key.Since(0)), out _)
            ?? new SourceRecord(table.Topic, _key.Since(0), default);
        _changed.Add((record.Topic, SweptKeys.Digest(record.Key)));
    }

    /// <summary>The keys to delete, as tombstones; null if the search did not see what was published before it.
    /// </summary>
    public IEnumerable<SourceRecord>? Keys(SweptKeys found, PublishedTransactions published) =>
        Running.Any(t => !_transactions.Contains(t) && published.MayHold(t)) ? null
            : found.Keys.Where(key => !_changed.Contains((found.Topic, key.Digest)))
                .Select(key => new SourceRecord(found.Topic, key.Key, default) { Partition = key.Partition });
}
