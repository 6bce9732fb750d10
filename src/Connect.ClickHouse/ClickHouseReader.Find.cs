using System.Runtime.CompilerServices;
using Millrace.Connect.ClickHouse.Writing;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Data;

namespace Millrace.Connect.ClickHouse;

internal sealed partial class ClickHouseReader : IRowFinder
{
    public async IAsyncEnumerable<IReadOnlyDictionary<string, StoredValue>> FindRowsAsync(
        IReadOnlyList<SinkRecord> lookups, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var searched = session.Settings.KeyOf(lookups[0]);
        if (await FindAsync(lookups[0].Topic, cancellation) is not { } table
            || searched.Any(column => table.IndexOf(column) < 0))
            yield break;
        var encoder = new RowEncoder(table, searched, session.Settings);
        var columns = SelectionsOf(
            table, (lookups[0].Row?.Schema.Fields ?? []).ToLookup(it => it.Name, it => it.Schema));
        var query = $"SELECT {string.Join(", ", columns.Select(column => column.Expression))} FROM {Current(table)} "
            + $"WHERE {encoder.HasKeyIn(lookups.Select(it => encoder.KeyOf(it)))} "
            + $"ORDER BY {table.Entry.SortingKey} {AsJson}EachRow";
        var places = PlacesOf(columns);
        await foreach (var line in session.LinesAsync(query, cancellation))
            yield return new SelectedRow(places, Value.OfJson(line).Items);
    }
}
