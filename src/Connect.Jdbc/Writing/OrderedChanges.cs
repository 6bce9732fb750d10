using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>What one record does to a table.</summary>
/// <param name="Place">The record's place in its batch.</param>
/// <param name="IsSkipped">Whether it is a delete that only tells of a changed key.</param>
internal readonly record struct Change(Operation Operation, Row Row, int Place, bool IsSkipped);

/// <summary>Keeps the records' own order for tables whose foreign keys or triggers see each change.</summary>
internal static class OrderedChanges
{
    /// <summary>Splits the changes into runs that may each be one statement.</summary>
    public static IEnumerable<List<Change>> Runs(IEnumerable<Change> changes)
    {
        List<Change> run = [];
        var keys = new HashSet<Value>();
        foreach (var change in changes.OrderBy(change => change.Place))
        {
            var key = RecordField.KeyOf(change.Row.Layout.Keys, change.Row.Record);
            var isRepeated = change.Operation != Operation.Insert && keys.Contains(key);
            if (run is [.., var last])
            {
                var isAlike = last.Operation == change.Operation && last.Row.Layout.Table == change.Row.Layout.Table;
                if (isAlike && isRepeated && change.Operation == Operation.Delete)
                    continue; // the tombstone after a delete event
                if (!isAlike || isRepeated || last.Row.Layout != change.Row.Layout || IsAlone(last) || IsAlone(change))
                {
                    yield return run;
                    run = [];
                    keys.Clear();
                }
            }
            run.Add(change);
            keys.Add(key);
        }
        if (run.Count > 0)
            yield return run;
    }

    /// <summary>A statement inserts its rows in order, but updates and deletes them in the order of its plan.</summary>
    private static bool IsAlone(Change change) => change.Operation != Operation.Insert
        && change.Row.Record.Operation is not ("c" or "r")
        && change.Row.Layout.Table.Reactions.Any(reaction => reaction.SeesEachRow);
}
