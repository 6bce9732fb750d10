using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>
/// Plans one batch's changes of tables without a key. Such a table is a multiset: a change removes its old row once,
/// and adds its new row. So only the balance of each row matters, and not the order. Single use.
/// </summary>
/// <param name="used">Receives the tables.</param>
internal sealed class KeylessRows(Tables tables, HashSet<Table> used)
{
    private readonly List<Row> _removed = [];
    private readonly List<Row> _added = [];

    /// <summary>Returns an update or a delete with its old row as the row.</summary>
    public static SinkRecord OldRowOf(SinkRecord record) => record.Before is not { } old
        ? throw new SinkRecordException("the change lacks its old row", null, record, new MissingRowException())
        : record with
        {
            Row = ChangeReader.MarkVerbatim(Value.Of(old), record.Raw.Header(ChangeReader.OldVerbatimHeader)).Struct,
        };

    public async ValueTask AddAsync(SinkRecord record, CancellationToken cancellation)
    {
        var old = record.Operation is "u" or "d" ? OldRowOf(record) : null;
        if (await tables.BindAsync(old ?? record, Operation.Insert, cancellation) is not { } layout)
            return;
        used.Add(layout.Table);
        if (old is not null)
            _removed.Add(new Row(old, layout));
        if (record.Kind != ChangeKind.Delete)
            _added.Add(new Row(record, layout));
    }

    /// <summary>The deletes come first, so that no unique index sees an old row beside a new one.</summary>
    public IEnumerable<Step> Steps()
    {
        if (_removed.Count == 0 || _added.Count == 0)
            return [.. StepsOf(Operation.DeleteOnce, _removed), .. StepsOf(Operation.Insert, _added)];
        var (removed, added) = (_removed.ToLookup(IdentityOf), _added.ToLookup(IdentityOf));
        return
        [
            .. StepsOf(Operation.DeleteOnce, removed.SelectMany(same => same.Skip(added[same.Key].Count()))),
            .. StepsOf(Operation.Insert, added.SelectMany(same => same.Skip(removed[same.Key].Count()))),
        ];
    }

    private static (Config.TableName, Value) IdentityOf(Row row) =>
        (row.Layout.Table.Name, RecordField.KeyOf(row.Layout.Fields, row.Record));

    private static IEnumerable<Step> StepsOf(Operation operation, IEnumerable<Row> rows) =>
        rows.GroupBy(row => row.Layout).Select(alike => new Step(operation, alike.Key, [.. alike]));
}
