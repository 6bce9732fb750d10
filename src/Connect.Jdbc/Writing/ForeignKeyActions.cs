using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Changes;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>Records that follow each other in a batch, and what has to run before them.</summary>
internal sealed record BatchPart
{
    public List<SinkRecord> Records { get; init; } = [];

    /// <summary>The rows that the first records delete, whose cascades come first.</summary>
    public List<Row> Deleted { get; } = [];

    /// <summary>The first record's row before and after it, if that changes columns which foreign keys refer to.
    /// </summary>
    public (Row Old, Row New, List<int> Columns)? Changed { get; init; }

    /// <summary>The first record's row, if that is a delete for <see cref="KeyMoves"/>.</summary>
    public Row? OldKey { get; init; }

    public bool HasAction => Deleted.Count > 0 || Changed is not null || OldKey is not null;
}

/// <summary>
/// Finds the changes of whole transactions that foreign keys act on. A changed key arrives as a delete and a create,
/// which a foreign key would refuse or cascade, so it becomes one UPDATE. Owned by one task.
/// </summary>
internal sealed class ForeignKeyActions(Database database, Tables tables)
{
    private readonly Cascades _cascades = new(database, inEffect: false);
    private readonly bool _appliesCascades = database.Settings.AppliesCascades;

    /// <summary>The delete of the last changed key, in the batch that is split and in those that are written.</summary>
    private Row? _moved;
    private Row? _written;

    /// <summary>The record is copied only now, so that a refusal names the one in the batch.</summary>
    public void CommitBatch()
    {
        if (_moved is { } moved && !ReferenceEquals(moved.Record, _written?.Record))
            _moved = _written = moved with { Record = moved.Record.Copy() };
    }

    public void Forget() => _cascades.Forget();

    /// <summary>Returns null if the records need nothing but their own writes.</summary>
    public async Task<List<BatchPart>?> SplitAsync(IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        _moved = _written;
        if (!records.Any(MayNeedAction))
            return null;
        List<BatchPart> parts = [new()];
        var isDeleting = false;
        foreach (var record in records)
        {
            var row = record.IsTombstone || !MayNeedAction(record) ? null : await BindAsync(record, cancellation);
            if (UnchangedValues.BeginsKeyChange(record) && (row is not null || IsTombstoneOfMove(record)))
            {
                _moved = row ?? _moved;
                continue;
            }
            if (row is { } deleted && record.Kind == ChangeKind.Delete && CascadesOf(record))
            {
                if (!isDeleting || parts[^1].Deleted[0].Layout != deleted.Layout)
                    parts.Add(new());
                parts[^1].Deleted.Add(deleted);
                isDeleting = true;
            }
            else if (!record.IsTombstone)
            {
                if (row is { } written && await ChangeOfAsync(written, cancellation) is { } changed)
                    parts.Add(new() { Changed = changed });
                isDeleting = false;
            }
            parts[^1].Records.Add(record);
        }
        return parts;
    }

    public async Task ApplyAsync(BatchPart part, CancellationToken cancellation)
    {
        if (part.Deleted is [var first, ..])
            await _cascades.ApplyAsync(
                first.Layout.Table, part.Deleted.Select(database.Dialect.HasKey), null, cancellation);
        if (part.Changed is not var (old, now, columns))
            return;
        var stored = old.Layout.Keys.Count > 0 ? old : old with { Record = KeylessRows.OldRowOf(old.Record) };
        var (table, condition) = (now.Layout.Table, database.Dialect.HasKey(stored));
        if (CascadesOf(now.Record))
            await _cascades.ApplyAsync(table, [condition], TextsOf(columns), cancellation);
        if (old.Record != now.Record)
            await database.QueryAsync(
                _cascades.Update(table, TextsOf(Enumerable.Range(0, now.Layout.Keys.Count)), condition), cancellation);

        Dictionary<string, string?> TextsOf(IEnumerable<int> indexes) =>
            indexes.ToDictionary(index => now.Layout.Columns[index].Name, now.TextAt);
    }

    private bool MayNeedAction(SinkRecord record) => record.Operation switch
    {
        "c" => _moved?.Record is { } delete && UnchangedValues.EndsKeyChange(record, delete),
        "u" => _appliesCascades,
        "d" => _appliesCascades || UnchangedValues.BeginsKeyChange(record),
        _ => IsTombstoneOfMove(record),
    };

    /// <summary>A source's session that has turned foreign keys off has no cascades.</summary>
    private bool CascadesOf(SinkRecord record) =>
        _appliesCascades && record.Raw.Header(ChangeReader.UncheckedHeader) is null;

    private bool IsTombstoneOfMove(SinkRecord record) =>
        record.IsTombstone && _moved?.Record is { } moved && moved.Topic == record.Topic && moved.Key == record.Key
        && UnchangedValues.BeginsKeyChange(record);

    /// <summary>Returns null if no foreign key can act on a record's row.</summary>
    private async ValueTask<Row?> BindAsync(SinkRecord record, CancellationToken cancellation)
    {
        var operation = BatchPlanner.OperationOf(database.Settings, record);
        if (operation == Operation.Delete && RecordField.IsKeyless(database.Settings, record))
            (record, operation) = (KeylessRows.OldRowOf(record), Operation.DeleteOnce);
        if (operation is null or Operation.Insert
            || await tables.BindAsync(record, operation.Value, cancellation) is not { } layout)
            return null;
        var isActedOn = layout.Table.Reactions.Any(reaction => reaction.IsForeignKey)
            || (_appliesCascades && (await _cascades.ReferringToAsync(layout.Table.Name, cancellation)).Count > 0);
        return isActedOn ? new Row(record, layout) : null;
    }

    /// <summary>Returns null if a written row keeps its key and every column that a cascade refers to.</summary>
    private async ValueTask<(Row, Row, List<int>)?> ChangeOfAsync(Row row, CancellationToken cancellation)
    {
        var isMoved = row.Record.Operation == "c";
        var old = isMoved ? _moved!.Value : row;
        if (row.Record.Kind == ChangeKind.Delete)
            return null;
        List<int>? changed = isMoved ? [] : null;
        var keys = _appliesCascades ? await _cascades.ReferringToAsync(row.Layout.Table.Name, cancellation) : [];
        foreach (var key in keys)
        {
            foreach (var (_, parent) in key.Columns)
            {
                var at = Array.FindIndex(row.Layout.Columns, column => column.Name == parent);
                var name = at < 0 ? null : row.Layout.Fields[at].Name;
                if (name is null || old.Record.Before is not { } before || changed?.Contains(at) == true)
                    continue;
                var isKey = at < row.Layout.Keys.Count;
                var was = (isKey ? RecordField.VerbatimOf(old.Record, name) : null) ?? before[name];
                if (was != row.Record.Row![name])
                    (changed ??= []).Add(at);
            }
        }
        return changed is null ? null : (old, row, changed);
    }
}
