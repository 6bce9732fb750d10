using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>
/// Reports each column that a source has added or renamed. The source sends no event for the rows that exist, and a
/// field's default is only the present one, so those rows may differ until they are sent again. Owned by one task.
/// </summary>
internal sealed class NewColumns(Action<Finding> found)
{
    private const int MaxRemembered = 10_000;

    /// <summary>The columns for which a topic's records have had no field.</summary>
    private readonly HashSet<(TableName Table, string Topic, string Column)> _absent = [];
    private readonly HashSet<(TableName Table, string Column)> _reported = [];

    public void Added(TableName table, string column)
    {
        if (_reported.Count < MaxRemembered && _reported.Add((table, column)))
            found(new Finding("column_added", $"column {column} of table {table} is new in the source, so its value in "
                + "older rows may differ from the source's", "take an incremental snapshot of the source table")
            { Severity = Severity.Hint });
    }

    /// <summary>Notices a field for a column that the table has already, as after a drop and an add.</summary>
    public void Bound(Table table, SinkRecord record, IEnumerable<Column> written)
    {
        if (record.Row is not { Schema.IsInferred: false })
            return;
        var names = written.Select(column => column.Name).ToHashSet();
        foreach (var column in table.Columns)
        {
            var place = (table.Name, record.Topic, column.Name);
            if (!names.Contains(column.Name) && _absent.Count < MaxRemembered)
                _absent.Add(place);
            else if (_absent.Remove(place))
                Added(table.Name, column.Name);
        }
    }
}
