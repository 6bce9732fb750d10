namespace Millrace.Connect.Sinks;

/// <summary>How a row that lacks an unchanged value has got its key.</summary>
/// <param name="Version">That of the record that creates the row under this key.</param>
/// <param name="ReplacesRow">Whether the key has had another row earlier in the batch.</param>
/// <param name="Origin">Null if the batch lacks the delete of the former key.</param>
internal sealed record RowMove<TId>(long Version, bool ReplacesRow, RowOrigin<TId>? Origin);

/// <summary>Where a row was stored before the batch.</summary>
/// <param name="DeletedAt">The version of the record that deletes it there.</param>
internal sealed record RowOrigin<TId>(TId Id, long DeletedAt);

/// <summary>
/// Follows the rows of one batch to find their unchanged values: in their earlier records, or else in the target. A
/// change of the key is a delete and then a create, so the values of such a row are stored under its former key.
/// </summary>
/// <typeparam name="TId">What identifies a row in the target.</typeparam>
internal sealed class BatchRows<TId> where TId : notnull
{
    private readonly OrderedDictionary<TId, SinkRecord> _latest = [];
    private readonly Dictionary<TId, RowMove<TId>> _moves = [];
    private DeletedRow? _deleted;

    /// <summary>Each row's last record, as <see cref="Add"/> has returned it.</summary>
    public IEnumerable<KeyValuePair<TId, SinkRecord>> Latest => _latest;

    /// <summary>The former ids of the rows that have moved.</summary>
    public IEnumerable<TId> Origins =>
        _moves.Values.Select(move => move.Origin).OfType<RowOrigin<TId>>().Select(origin => origin.Id);

    /// <summary>Null if the row's unchanged values are stored under its own id.</summary>
    public RowMove<TId>? MoveOf(TId id) => _moves.GetValueOrDefault(id);

    /// <summary>Returns the record with the unchanged values that its row's earlier records have.</summary>
    public SinkRecord Add(TId id, SinkRecord record)
    {
        _latest.TryGetValue(id, out var previous);
        if (record.Kind == ChangeKind.Delete)
        {
            _moves.Remove(id, out var move);
            var followsDelete = previous?.Kind == ChangeKind.Delete;
            if (!followsDelete && HeaderOf(record, "__debezium.newkey") is not null)
                _deleted = new DeletedRow(record, previous, move is null ? new(id, record.Version) : move.Origin);
            return _latest[id] = record;
        }
        if (record.HasUnchangedFields && HeaderOf(record, "__debezium.oldkey") is { } oldKey)
        {
            var former = _deleted is { Delete: var delete } && delete.Partition == record.Partition
                && delete.Key.Text == oldKey ? _deleted : null;
            _moves[id] = new RowMove<TId>(record.Version, ReplacesRow: previous is not null, former?.Origin);
            previous = former?.Last;
        }
        _deleted = null;
        return _latest[id] = previous is null ? record : record.After(previous);
    }

    private static string? HeaderOf(SinkRecord record, string name) =>
        record.Headers.LastOrDefault(header => header.Name == name)?.Value.Text;

    /// <param name="Last">The row's record before the delete; null if the batch has none.</param>
    private sealed record DeletedRow(SinkRecord Delete, SinkRecord? Last, RowOrigin<TId>? Origin);
}
