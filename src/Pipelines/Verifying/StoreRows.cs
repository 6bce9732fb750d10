using Millrace.Connect.Copying;
using Millrace.Connect.Io;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Pipelines.Rules.Cascades;
using Millrace.Pipelines.Rules.Casts;
using Millrace.Pipelines.Rules.Keyless;
using Millrace.Pipelines.Rules.Plans;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Verifying;

/// <summary>
/// Lets a comparison read a target with casts, row ids and cascades. Among equal rows without a key, the source's nth
/// is compared with the target's nth. It disposes of the reader. Owned by one task.
/// </summary>
internal sealed class StoreRows : ISinkReader
{
    private readonly ISinkReader _reader;
    private readonly IRowFinder? _finder;
    private readonly DigestMap<long> _counts;
    private readonly Dictionary<string, TableConversions> _casts = [];
    private readonly Dictionary<string, RowIds> _keyless = [];

    /// <summary>For a child's topic, the tables whose deletes reach it; null if they are not all known.</summary>
    private readonly Dictionary<string, HashSet<string>?> _ancestors = [];

    /// <param name="finder">Null if the target has no row ids.</param>
    public StoreRows(ISinkReader reader, IRowFinder? finder, TablePlans plans, TableRecords records,
        IReadOnlyCollection<DescribedTable> tables)
    {
        _reader = reader;
        _finder = finder;
        _counts = Digests.NewMap<long>();
        var byName = tables.ToDictionary(it => it.Table.Names.FullName);
        foreach (var table in tables)
        {
            var topic = records.RoutedTopicOf(table.Table.Names);
            var plan = plans.Of(table);
            if (plan.Casts is { } casts)
                _casts[topic] = casts;
            if (plan.HasRowIds)
                _keyless[topic] = new RowIds(table.Table.Names);
            if (plans.Options.FollowCascades == true && CascadeLink.AllOf(table).Any(link => link.ActsOnDelete()))
                _ancestors[topic] = AncestorsOf(table, byName);
        }
    }

    /// <summary>Has the counts of equal rows. It is disposed of with this reader.</summary>
    public DigestStore Digests { get; } = new();

    public bool RowsMove => _reader.RowsMove;

    /// <summary>The topics in which a change concerns rows that it does not name.</summary>
    public IEnumerable<string> TopicsChangedBy(JournalTable table, SinkRecord change)
    {
        if (_keyless.ContainsKey(change.Topic))
            yield return change.Topic;
        if (change.Kind != ChangeKind.Delete)
            yield break;
        foreach (var child in _ancestors.Where(it => it.Value?.Contains(table.FullName) != false))
            yield return child.Key;
    }

    public SinkRecord Identify(SinkRecord scanned)
    {
        if (!_keyless.ContainsKey(scanned.Topic) || Converted(scanned).Row is not { } row)
            return scanned;
        var hash = RowIds.HashOf(row);
        var digest = DigestStore.DigestOf(scanned.Topic + hash);
        var number = (_counts.Find(digest) ?? 0) + 1;
        _counts.Set(digest, number);
        return scanned with { Key = Value.OfItems([Value.Of(hash), Value.Of(number)]) };
    }

    public Value KeyOf(SinkRecord record) => _reader.KeyOf(record);

    public string? ShownKeyOf(SinkRecord record) => _reader.ShownKeyOf(record);

    public bool LeavesRow(SinkRecord record) => _reader.LeavesRow(record);

    public IEnumerable<ExpectedField> FieldsOf(SinkRecord record) => _reader.FieldsOf(Converted(record));

    public async Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
        IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        if (records.Count == 0 || _finder is null || !_keyless.TryGetValue(records[0].Topic, out var ids))
            return await _reader.ReadAsync([.. records.Select(Converted)], cancellation);
        var places = records.Index().ToDictionary(it => it.Item.Key, it => it.Index);
        var seen = records.Select(it => it.Key.Items[0].ToString()).Distinct().ToDictionary(hash => hash, _ => 0L);
        var lookups = ids.LookupsOf(seen.Keys, Converted(records[0]).Row?.Schema.Fields ?? [], records[0].Topic);
        var found = new IReadOnlyDictionary<string, StoredValue>?[records.Count];
        await foreach (var row in _finder.FindRowsAsync([.. lookups], cancellation))
        {
            var hash = row[RowIds.Hash].Text;
            if (places.TryGetValue(Value.OfItems([Value.Of(hash), Value.Of(++seen[hash])]), out var at))
                found[at] = row;
        }
        return found;
    }

    public Task<long?> CountAsync(string topic, CancellationToken cancellation) =>
        _reader.CountAsync(topic, cancellation);

    public IAsyncEnumerable<string>? KeysAsync(string topic, CancellationToken cancellation) =>
        _keyless.ContainsKey(topic) ? null : _reader.KeysAsync(topic, cancellation);

    public Task<IReadOnlyList<string>> MissingColumnsAsync(
        string topic, IReadOnlyList<string> fields, CancellationToken cancellation) =>
        _reader.MissingColumnsAsync(topic, fields, cancellation);

    public ValueTask DisposeAsync()
    {
        Digests.Dispose();
        return _reader.DisposeAsync();
    }

    private static HashSet<string>? AncestorsOf(DescribedTable child, Dictionary<string, DescribedTable> tables)
    {
        var found = new HashSet<string>();
        var due = new Stack<DescribedTable>();
        due.Push(child);
        while (due.TryPop(out var table))
        {
            foreach (var link in CascadeLink.AllOf(table).Where(it => it.ActsOnDelete()))
            {
                if (!tables.TryGetValue(link.Parent.FullName, out var parent))
                    return null;
                if (found.Add(link.Parent.FullName))
                    due.Push(parent);
            }
        }
        return found;
    }

    private SinkRecord Converted(SinkRecord record) =>
        record.Row is { } row && _casts.TryGetValue(record.Topic, out var casts)
            ? record with { Row = casts.Expected(row) } : record;
}
