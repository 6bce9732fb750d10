using System.Text;
using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Connect.Io;
using Millrace.Schemas.Changes;
using static Millrace.Connect.Cdc.Verification.TopicState;

namespace Millrace.Connect.Cdc.Verification;

/// <summary>
/// Folds the records of one topic into the rows that they lead to. A change event names its transaction, so it is known
/// exactly whether a query saw it. A flattened record, a tombstone or a snapshot record does not: if one arrives while
/// the tables are scanned, the table may hold the row's version before it or after it. Owned by one task.
/// </summary>
/// <param name="server">The connector's topic.prefix.</param>
/// <param name="tables">The tables whose records the topic has.</param>
/// <param name="start">The transaction snapshot from before the topic was read.</param>
internal sealed class TopicRows(
    string server, IReadOnlyList<ComparedTable> tables, IVisibleTransactions start, DigestStore store)
{
    private const string ConnectorHeader = "__debezium.context.connectorLogicalName";

    /// <summary>The shape after an update that has only the changed fields: the row exists, with any values.</summary>
    private const int UnknownRow = int.MaxValue;

    private readonly TopicState _state = new(start, store);
    private readonly Dictionary<UInt128, List<RowVersion>> _undated = [];
    private readonly RecordLayout _layout = tables[0].Layout;
    private readonly Dictionary<(string, string), int> _indexes =
        tables.Index().ToDictionary(t => (t.Item.Schema.Schema, t.Item.Schema.Table), t => t.Index);

    private readonly RowDigests _digests = new(
        tables.SelectMany(t => t.Layout.Fields), tables.SelectMany(t => t.Schema.Columns));

    /// <summary>Set when the topic is read as far as the start; the scans follow.</summary>
    public bool IsScanning { get; set; }

    public void Apply(ReadRecord record)
    {
        try
        {
            Apply(record, record.Key, record.Value);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            // Another producer has written a value that is not JSON; it replaces the row of that key.
            if (record.Key is { } key)
                Apply(RowDigests.Of(key), RowVersion.None);
        }
    }

    /// <summary>Describes how a row that a query saw differs from the topic; null if it matches.</summary>
    public string? Compare(ReadOnlySpan<byte> key, ReadOnlySpan<byte> row, IVisibleTransactions seen)
    {
        var digest = RowDigests.Of(key);
        if (_state.WasFound(digest))
            return "is the key of more than one row";
        var found = _state.At(digest, seen);
        return Matches(found, row) || HasArrived(digest, row) ? null
            : found.Exists ? "differs" : "is in the table and not in the topic";
    }

    /// <summary>
    /// Whether a record that names no transaction has brought this version of a row during the scans.
    /// </summary>
    public bool HasArrived(UInt128 key, ReadOnlySpan<byte> row)
    {
        foreach (var version in _undated.GetValueOrDefault(key) ?? [])
        {
            if (Matches(version, row))
                return true;
        }

        return false;
    }

    /// <summary>Discards old row versions, given that later queries see at least <paramref name="seen"/>.</summary>
    public void Forget(IVisibleTransactions seen) => _state.Forget(seen);

    /// <summary>The rows that no scan has found, although they have not changed since the start.</summary>
    public IEnumerable<RowVersion> Leftovers()
    {
        foreach (var changed in _undated.Keys)
            _state.At(changed, start);
        return _state.NotFound(start);
    }

    private bool Matches(in RowVersion version, ReadOnlySpan<byte> row) =>
        version.Shape == UnknownRow || (version.Exists && _digests.OfRow(row, version.Shape) == version.Digest);

    private void Apply(ReadRecord record, byte[]? key, byte[]? value)
    {
        var version = RowVersion.None;
        if (value is not null && _layout.IsFlat)
        {
            if (record.Header(ConnectorHeader) is not { } name
                || Encoding.UTF8.GetString(ChangeEvent.PayloadOf(name)).Trim('"') == server)
                version = VersionOf(_layout.RowOf(value)) with { Table = -1 };
        }
        else if (value is not null)
        {
            var change = ChangeEvent.Parse(value);
            var after = ChangeEvent.AfterOf(value);
            var table = TableOf(change);
            if (change.Operation == ChangeOperation.Truncate && table is not null)
                _state.Truncate(change.Transaction, table.Value);
            if (table is not null) // Otherwise another table's row takes the key from ours.
                version = VersionOf(after) with { Table = table.Value };
            if (table is not null && change.Operation == ChangeOperation.Update && after.IsEmpty
                && tables[0].Schema.HasOwnEnvelope)
                version = version with { Shape = UnknownRow };
            version = version with { Transaction = change.Operation == ChangeOperation.Read ? 0 : change.Transaction };
        }
        if (key is not null)
            Apply(RowDigests.Of(ChangeEvent.PayloadOf(key)),
                version with { Partition = record.Partition, Offset = record.Offset });
    }

    private void Apply(UInt128 key, RowVersion version)
    {
        if (!IsScanning || version.Transaction != 0)
            _state.Apply(key, version);
        else if (!_undated.TryAdd(key, [version]))
            _undated[key].Add(version);
    }

    private RowVersion VersionOf(ReadOnlySpan<byte> row) =>
        row is [(byte)'{' or (byte)'"', ..] && _digests.OfEvent(row) is var (digest, shape)
            ? new RowVersion(digest, shape, 0) : RowVersion.None;

    /// <summary>The index of the event's table; -1 if the event does not name it; null if it is not compared.</summary>
    private int? TableOf(in ChangeEvent change) => change.Source("name") is { } name && name != server ? null
        : change.Table is not var (schema, table) ? -1
        : _indexes.TryGetValue((schema, table), out var index) ? index : null;
}
