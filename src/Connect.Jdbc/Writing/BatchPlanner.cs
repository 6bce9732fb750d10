using System.Runtime.InteropServices;
using Millrace.Base;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>
/// Turns a batch into as few steps as possible that have the effect of its records in order. If the regrouping
/// violates a unique index, the runtime halves the batch, which at worst leads back to the records' own order. Tables
/// with foreign keys or triggers get that order from the start, because a cascade or a trigger violates nothing.
/// </summary>
internal sealed class BatchPlanner(Database database, Tables tables, Action<Notice> log)
{
    private readonly JdbcSettings _settings = database.Settings;
    private readonly HashSet<ChangeKind> _reported = [];
    private readonly Tombstones? _tombstones = Tombstones.For(database.Settings, log);
    private readonly UnchangedValues _unchanged = new(database);
    private readonly HashSet<int> _keyHashes = [];

    /// <summary>The tables as the last plan has seen them, even if it was not completed.</summary>
    public HashSet<Table> Used { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>Whether upserts are planned as inserts.</summary>
    public bool HasOnlyNewRows { get; set; }

    /// <summary>What a record does in the target; null if the settings leave it out.</summary>
    public static Operation? OperationOf(JdbcSettings settings, SinkRecord record) => record.Kind switch
    {
        ChangeKind.Skip => null,
        ChangeKind.Truncate => settings.Truncates ? Operation.Truncate : null,

        // The tombstone after a delete event has neither a row nor a source.
        ChangeKind.Delete when settings.Deletes => record.IsTombstone
            && (settings.Keys == KeyMode.RecordValue || (settings.Names.UsesSource && record.Source is null))
            ? null : Operation.Delete,

        // Without deletes, a flattened row with __deleted is written like any other: a soft delete.
        ChangeKind.Delete when record.Row is null || record.Operation is not null => null,
        _ => settings.Mode switch
        {
            InsertMode.Insert => Operation.Insert,
            InsertMode.Update => Operation.Update,
            _ => Operation.Upsert,
        },
    };

    /// <param name="isRowByRow">Whether each change of a table with several unique keys gets its own steps.</param>
    public async Task<List<Step>> PlanAsync(
        IReadOnlyList<SinkRecord> records, bool isRowByRow, CancellationToken cancellation)
    {
        var byTable = new OrderedDictionary<TableName, List<Change>>();
        var (last, changes) = (default(Table), new List<Change>());
        KeylessRows? keyless = null;
        _unchanged.BeginBatch();
        Used.Clear();
        for (var place = 0; place < records.Count; place++)
        {
            var record = _tombstones?.Located(records[place]) ?? records[place];
            var applied = OperationOf(_settings, record);
            if (applied is null)
                ReportSkipped(record);

            if (applied is not null && RecordField.IsKeyless(_settings, record))
            {
                await (keyless ??= new KeylessRows(tables, Used)).AddAsync(record, cancellation);
                continue;
            }

            // A delete that is skipped still says which row has the values of a changed key.
            if (applied is null && !BeginsKeyChange(record))
                continue;
            var operation = HasOnlyNewRows && applied == Operation.Upsert ? Operation.Insert
                : applied ?? Operation.Delete;
            if (await tables.BindAsync(record, operation, cancellation) is not { } layout
                || (operation == Operation.Delete && CannotHaveKey(layout, record)))
                continue;
            if (_settings.Keys == KeyMode.RecordValue && record.IsOfDeletedRow
                && applied is not (null or Operation.Insert))
                Fillers.RefuseAsKey(record, layout.Keys.Select(key => key.Name));
            if (_settings.FollowsTransactions && applied is not null && !record.IsTombstone)
                RefuseKeyChange(record, layout.Table);
            if (!ReferenceEquals(layout.Table, last) && !byTable.TryGetValue(layout.Table.Name, out changes))
                byTable[layout.Table.Name] = changes = new(byTable.Count == 0 ? records.Count : 0);
            if (!ReferenceEquals(layout.Table, last))
                Used.Add(last = layout.Table);
            changes.Add(new Change(operation, new Row(record, layout), place, IsSkipped: applied is null));
        }
        if (!Used.All(tables.IsLatest)) // a later record has changed the table of an earlier one
            return await PlanAsync(records, isRowByRow, cancellation);
        var steps = new List<Step>();
        var ordered = new List<Change>();
        foreach (var run in byTable.Values.SelectMany(Runs))
        {
            var keepsOrder = run[0].Row.Layout.Table.Reactions.Count > 0;
            var isSeparate = isRowByRow && run[0].Row.Layout.Table.UniqueKeys.Count > 1;
            var completed = run[0].Operation is Operation.Insert or Operation.Truncate || AreIndependent(run) ? run
                : await CompleteAsync(run, keepsOrder || isSeparate, cancellation);
            if (keepsOrder)
                ordered.AddRange(completed);
            else if (isSeparate)
                completed.ForEach(change => AddSteps([change], steps));
            else
                AddSteps(completed, steps);
        }
        foreach (var run in OrderedChanges.Runs(ordered))
            AddSteps(run, steps);
        steps.AddRange(keyless?.Steps() ?? []);
        return steps;
    }

    /// <summary>Called when the steps of the last plan are committed.</summary>
    public void CommitBatch() => _unchanged.CommitBatch();

    /// <summary>
    /// The delete of a changed key could cascade to rows that stay. <see cref="ForeignKeyActions"/> takes it out,
    /// unless a transform has flattened it. Then only <see cref="KeyMoves"/> makes it safe.
    /// </summary>
    private void RefuseKeyChange(SinkRecord record, Table table)
    {
        if (UnchangedValues.BeginsKeyChange(record) && !database.MovesKeys
            && table.Reactions.FirstOrDefault(it => it.IsForeignKey) is { } key)
            throw new SinkRecordException($"a row's primary key changes, which {key.Name} would see as a delete",
                record: record)
            {
                Remedy = $"{database.ReactionsRemedy},",
            };
    }

    /// <summary>A source's dates can be zero or invalid. A row filter passes the deletes of such rows too.</summary>
    private bool CannotHaveKey(Layout layout, SinkRecord delete)
    {
        for (var i = 0; !database.Dialect.HasInvalidDates && i < layout.Keys.Count; i++)
        {
            if (layout.Columns[i].Logical.IsTemporal
                && layout.Keys[i].Read(delete).Verbatim is [_, _, _, _, '-', _, _, '-', ..])
                return true;
        }
        return false;
    }

    private bool BeginsKeyChange(SinkRecord record) => UnchangedValues.BeginsKeyChange(record)
        && _settings.Mode == InsertMode.Upsert && !record.Key.IsNull
        && (!record.IsTombstone || (_settings.Keys != KeyMode.RecordValue && !_settings.Names.UsesSource));

    /// <summary>Splits a table's changes into parts within which only the last change of a key matters.</summary>
    private IEnumerable<List<Change>> Runs(List<Change> changes)
    {
        var start = 0;
        for (var i = 1; i < changes.Count && _settings.Mode != InsertMode.Upsert; i++)
        {
            if (changes[i].Operation == changes[start].Operation)
                continue;
            yield return changes[start..i];
            start = i;
        }
        yield return start == 0 ? changes : changes[start..];
    }

    /// <summary>
    /// Whether each change is a whole row with a key of its own, so that <see cref="CompleteAsync"/> would return them
    /// as they are. Keys that only share a hash are left to it too.
    /// </summary>
    private bool AreIndependent(List<Change> changes)
    {
        if (_unchanged.IsKeyChanging)
            return false;
        _keyHashes.Clear();
        foreach (var (operation, (record, layout), _, _) in changes)
        {
            if (operation == Operation.Delete || record.HasUnchangedFields
                || !_keyHashes.Add(RecordField.KeyOf(layout.Keys, record).GetHashCode()))
                return false;
        }
        return true;
    }

    /// <summary>
    /// Fills in unchanged TOAST values from earlier changes, and returns all changes or the last of each key. A delete
    /// before that stays, because a row that is created again must not inherit columns that its record does not have.
    /// </summary>
    private async Task<List<Change>> CompleteAsync(List<Change> changes, bool keepsAll, CancellationToken cancellation)
    {
        List<Change>? all = keepsAll ? [] : null;
        var (writes, deletes) = (new Dictionary<Value, Change>(changes.Count), new Dictionary<Value, Change>());
        foreach (var change in changes)
        {
            var (record, layout) = change.Row;
            var key = RecordField.KeyOf(layout.Keys, record);
            if (change.Operation == Operation.Delete)
            {
                if (BeginsKeyChange(record))
                    await _unchanged.RememberAsync(change.Row, writes.TryGetValue(key, out var old) ? old.Row : null,
                        isStored: !deletes.ContainsKey(key), cancellation);
                if (change.IsSkipped)
                    continue;
                writes.Remove(key);
                deletes.TryAdd(key, change);
                all?.Add(change);
                continue;
            }
            var row = _unchanged.Complete(change.Row);
            ref var last = ref CollectionsMarshal.GetValueRefOrAddDefault(writes, key, out var isRepeated);
            if (row.Kept is null && isRepeated)
                row = new Row(row.Record.After(last.Row.Record), layout) { Kept = last.Row.Kept };
            last = change with { Row = row };
            all?.Add(last);
        }
        var partial = writes.Where(
            write => write.Value.Operation == Operation.Upsert && write.Value.Row.FirstUnknown >= 0).ToList();
        foreach (var (_, change) in partial.Where(write => deletes.ContainsKey(write.Key)))
            throw UnchangedValues.Refusal(change.Row);
        await _unchanged.RequireAsync(partial.Select(write => write.Value.Row), cancellation);
        return all ?? [.. deletes.Values, .. writes.Values];
    }

    /// <summary>Groups changes by operation and columns. Deletes come first.</summary>
    private void AddSteps(List<Change> changes, List<Step> steps)
    {
        var groups = new OrderedDictionary<(Operation, string), Step>();
        var (recent, checkedLayout, canUpsert) = (default(Step), default(Layout), false);
        foreach (var (operation, row, _, _) in changes)
        {
            if (operation is not (Operation.Upsert or Operation.Update))
            {
                Add(operation, row);
                continue;
            }
            if (row.Layout != checkedLayout)
                (checkedLayout, canUpsert) = (row.Layout, database.CanUpsert(
                    row.Layout.Table, [.. row.Layout.Columns.Take(row.Layout.Keys.Count).Select(key => key.Name)]));
            var available = row.Layout.Available(row.Record);
            if (operation == Operation.Upsert && canUpsert && available == row.Layout)
            {
                Add(operation, row);
                continue;
            }
            var isWhole = row.FirstUnknown < 0;
            Add(Operation.Update, isWhole ? row : row with { Layout = available });
            if (operation == Operation.Upsert && isWhole)
                Add(Operation.InsertMissing, row);
        }
        steps.AddRange(groups.Values.Where(step => step.Operation != Operation.Update || step.Assigned.Any())
            .OrderBy(step => step.Operation switch { Operation.Delete => 0, Operation.Update => 1, _ => 2 }));
        steps.AddRange(groups.Values.Where(MayRenumber).Select(step => step with { Operation = Operation.Renumber }));

        void Add(Operation operation, Row row)
        {
            if ((recent?.Operation != operation || recent.Layout != row.Layout)
                && !groups.TryGetValue((operation, row.Layout.Signature), out recent))
                groups[(operation, row.Layout.Signature)] = recent =
                    new Step(operation, row.Layout, new(groups.Count == 0 ? changes.Count : 0));
            recent.Rows.Add(row);
        }
    }

    /// <summary>Only a copy takes its identities from the source, and no foreign key may see the row's delete.
    /// </summary>
    private bool MayRenumber(Step step) => _settings.FollowsMigrations && database.RenumbersRows
        && step is { Operation: Operation.Update or Operation.Upsert, Table.Reactions.Count: 0 }
        && step.Columns.Skip(step.Layout.Keys.Count).Any(column => column.IsIdentity);

    private void ReportSkipped(SinkRecord record)
    {
        if (record.Kind == ChangeKind.Skip || (record.Kind == ChangeKind.Delete && _settings.Deletes)
            || !_reported.Add(record.Kind))
            return;
        var kind = record.Kind == ChangeKind.Delete ? "delete" : "truncate";
        log($"Skipped a {kind} at {record.Id.As("record")}, and will skip all others, because {kind}.enabled is false");
    }
}
