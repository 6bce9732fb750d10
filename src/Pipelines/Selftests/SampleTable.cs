using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Selftests;

/// <summary>
/// A source's table in memory. Each edit returns its change, of which the capture's own code makes the events. The
/// first column identifies a row. Owned by one task.
/// </summary>
internal sealed class SampleTable(ISampleSource source, ConnectorConfig capture, TableDefinition definition)
{
    /// <summary>The source's text of each value that is not null, by key and by the column's id.</summary>
    private readonly Dictionary<string, Dictionary<int, string?>> _rows = [];

    private readonly HashSet<string> _removed = [];
    private TableSchema? _schema;

    public TableDefinition Definition { get; private set; } = definition;

    public JournalTable Names => Schema.InJournal;

    public int Count => _rows.Count;

    /// <summary>The names of dropped and renamed columns, under which no row may have a value.</summary>
    public HashSet<string> FormerColumns { get; } = [];

    public IEnumerable<RowChange> Rows => _rows.Values.Select(row => ChangeOf(Operation.Read, after: row));

    /// <summary>A row for each key that changes have removed.</summary>
    public IEnumerable<RowChange> Removed => _removed.Except(_rows.Keys)
        .Select(key => ChangeOf(Operation.Read, after: new() { [KeyId] = key }));

    public DescribedTable Described => SnapshotEvents.Describe(
        new ViewTable(Names, Count), Schema, new Migration(source.Product, null, Definition));

    private TableSchema Schema => _schema ??= source.SchemaOf(Definition, capture);

    private int KeyId => Definition.Columns[0].Id;

    /// <param name="values">Those of the columns after the key. The remaining columns are null.</param>
    public RowChange Insert(string key, params string?[] values)
    {
        _rows[key] = Definition.Columns.Select(column => column.Id).Zip(values.Prepend(key)).ToDictionary();
        return ChangeOf(Operation.Create, after: _rows[key]);
    }

    /// <param name="omitted">A column whose unchanged value the change lacks.</param>
    public RowChange Update(string key, string column, string? value, string? omitted = null)
    {
        var before = _rows[key];
        var after = new Dictionary<int, string?>(before)
        {
            [Definition.Columns.First(it => it.Name == column).Id] = value,
        };
        var newKey = after[KeyId] ?? key;
        Delete(key);
        _rows[newKey] = after;
        return ChangeOf(Operation.Update, after, newKey != key || Definition.Key.Count == 0 ? before : null, omitted);
    }

    public RowChange Delete(string key)
    {
        _removed.Add(key);
        _rows.Remove(key, out var before);
        return ChangeOf(Operation.Delete, before: before);
    }

    /// <summary>Removes a row as if the source never had it, so that no known key leads to its copy.</summary>
    public void Forget(string key)
    {
        _rows.Remove(key);
        _removed.Remove(key);
    }

    public RowChange Truncate()
    {
        _removed.UnionWith(_rows.Keys);
        _rows.Clear();
        return ChangeOf(Operation.Truncate);
    }

    /// <param name="after">Null drops the table.</param>
    public Migration MigrationTo(TableDefinition? after) => new(source.Product, Definition, after);

    public void Apply(Migration migration)
    {
        if (migration.After is not { } after)
        {
            Truncate();
            return;
        }
        FormerColumns.UnionWith(Definition.Columns.Select(it => it.Name).Where(name => after.Find(name) is null));
        foreach (var column in migration.Added)
        {
            foreach (var row in _rows.Values)
                row[column.Id] = column.Fill;
        }
        (Definition, _schema) = (after.Remembered(), null);
    }

    /// <summary>The changes as a journal has them, without offsets.</summary>
    public async Task<List<ChangeEntry>> EventsOfAsync(IEnumerable<RowChange> changes, CancellationToken cancellation)
    {
        var block = source.NewSourceBlock(capture);
        var written = new SnapshotEvents(capture, Names, Schema, () => block, _ => { });
        var publisher = NewPublisher();
        var events = new List<ChangeEntry>();
        foreach (var change in changes)
        {
            var position = new SourcePosition
            {
                CommitMicros = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1000,
                Snapshot = change.Operation == Operation.Read ? "true" : null,
            };
            await publisher.PublishUncountedAsync(Schema, change, position, cancellation);
            if (written.IsFull) // A large event keeps its publisher's buffer.
                publisher = NewPublisher();
            events.AddRange(written.Take().Where(entry => !entry.Record.ValueBytes.IsNull)
                .Select(entry => entry with { Migration = change.Migration }));
        }
        return events;

        ChangePublisher NewPublisher() =>
            new(capture, capture.Name, block, written, written, _ => { }) { WritesRows = true };
    }

    private RowChange ChangeOf(Operation operation, Dictionary<int, string?>? after = null,
        Dictionary<int, string?>? before = null, string? omitted = null)
    {
        var change = new RowChange { Operation = operation };
        if (after is not null)
            Fill(change.After, after, omitted);
        if (before is null)
            return change;
        var hasKey = Definition.Key.Count > 0;
        change.BeforeKind = hasKey ? BeforeKind.Key : BeforeKind.Full;
        Fill(change.Before, hasKey ? new() { [KeyId] = before[KeyId] } : before, omitted: null);
        return change;
    }

    private void Fill(Row row, Dictionary<int, string?> values, string? omitted)
    {
        row.Clear();
        foreach (var column in Definition.Columns)
        {
            if (column.Name == omitted)
                row.Add(ValueKind.Unchanged);
            else if (values.GetValueOrDefault(column.Id) is { } text)
                row.Append(Encoding.UTF8.GetBytes(text));
            else
                row.Add(ValueKind.Null);
        }
    }
}
