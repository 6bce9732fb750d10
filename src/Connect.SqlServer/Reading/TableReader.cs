using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.SqlServer.Catalog;
using Millrace.Connect.SqlServer.Driver;

namespace Millrace.Connect.SqlServer.Reading;

/// <summary>
/// Reads a table in the columns of its capture instance, so that snapshot rows and changes have one schema.
/// </summary>
internal sealed class TableReader : ITableReader
{
    private readonly Session _session;
    private readonly int[] _key;
    private readonly int[] _places;
    private DriverResponse _page;
    private int _next;

    private TableReader(Session session, TableSchema schema, int[] key, int[] places, DriverResponse page) =>
        (_session, Schema, _key, _places, _page) = (session, schema, key, places, page);

    public TableSchema Schema { get; }

    /// <exception cref="UnreadableTableException">The query fails for this table alone.</exception>
    public static async Task<ITableReader> OpenAsync(Session session, CaptureInstance? instance,
        InstanceSchemas schemas, TableQuery query, CancellationToken cancellation)
    {
        var name = query.Table.FullName;
        if (instance is null)
            throw new UnreadableTableException(
                "UNKNOWN_SCHEMA", $"{name} has no capture instance", "enable CDC for it");
        try
        {
            var page =
                await session.PageAsync(query.Table.Database!, query.Select ?? Sql(instance, query), cancellation);
            int[] places = [.. instance.Columns.Select((column, index) => query.Select is null ? index
                : page.Columns!.FindIndex(it => it.Equals(column.SourceName, StringComparison.OrdinalIgnoreCase)))];
            var schema = schemas.Of(instance);
            if (schema.Keys.FirstOrDefault(key => places[key.Index] < 0) is { } missing)
                throw new UnreadableTableException(
                    "SQL_EXCEPTION", $"the SELECT for {name} lacks the key column {missing.Name}", "select it");
            int[] order = [.. query.OrderBy.Select(key => IndexOf(instance, key))];
            return new TableReader(session, schema, order, places, page);
        }
        catch (SqlServerException e) when (!e.IsTransient)
        {
            throw new UnreadableTableException(
                "SQL_EXCEPTION", $"cannot read {name}: {e.Message}", "correct the condition, or grant SELECT", e);
        }
    }

    /// <summary>Selects every so-manyth key of a table.</summary>
    public static string BoundsSql(CaptureInstance instance, long step)
    {
        var key = instance.Table.Key.Select(name => instance.Columns[IndexOf(instance, name)]).ToList();
        var selected = key.Select((column, i) => $"{column.Selected(column.SourceName!)} AS k{i}");
        return $"SELECT {string.Join(", ", key.Select((_, i) => $"k{i}"))} FROM (SELECT {string.Join(", ", selected)}, "
            + $"ROW_NUMBER() OVER (ORDER BY {string.Join(", ", key.Select(c => TSql.Name(c.SourceName!)))}) AS n "
            + $"FROM {TSql.Name(instance.Table.Schema, instance.Table.Name)}) AS numbered "
            + $"WHERE n % {step} = 0 ORDER BY n";
    }

    public async ValueTask<bool> ReadAsync(Row row, CancellationToken cancellation)
    {
        while (_next == _page.Rows!.Count)
        {
            if (!_page.HasMore)
                return false;
            (_page, _next) = (await _session.NextPageAsync(cancellation), 0);
        }

        var values = _page.Rows[_next++];
        row.Clear();
        foreach (var place in _places)
            InstanceSchemas.Append(row, place < 0 ? null : values[place]);
        return true;
    }

    public IReadOnlyList<string> KeyOf(Row row) => [.. _key.Select(index => Encoding.UTF8.GetString(row.Text(index)))];

    /// <summary>The session's next request abandons the rest of the result.</summary>
    public ValueTask DisposeAsync() => default;

    private static int IndexOf(CaptureInstance instance, string column) =>
        instance.Columns.ToList().FindIndex(it => it.Name == column && it.SourceName is not null) is >= 0 and var index
            ? index : throw new UnreadableTableException("NO_PRIMARY_KEY",
                $"capture instance {instance.Name} lacks the key column {column}", "create one that has it");

    /// <summary>The bounds and the filter of a query; empty for all rows.</summary>
    public static string Condition(CaptureInstance instance, TableQuery query)
    {
        var key = query.OrderBy.Select(name => instance.Columns[IndexOf(instance, name)]).ToList();
        var names = key.ConvertAll(column => TSql.Name(column.SourceName!));
        string?[] conditions =
        [
            Bound(query.After, ">"), Bound(query.UpTo, "<="), query.Filter is null ? null : $"({query.Filter}\n)",
        ];
        return string.Join(" AND ", conditions.OfType<string>());

        string? Bound(IReadOnlyList<string>? values, string comparison) => values is null ? null
            : TSql.Compare(names, [.. key.Zip(values, (column, value) => column.Literal(value))], comparison);
    }

    private static string Sql(CaptureInstance instance, TableQuery query)
    {
        var names = query.OrderBy.Select(name => TSql.Name(instance.Columns[IndexOf(instance, name)].SourceName!));
        return $"SELECT {(query.Limit is { } limit ? $"TOP ({limit}) " : "")}"
            + string.Join(", ", instance.Columns.Select(c => c.SourceName is null ? "NULL" : c.Selected(c.SourceName)))
            + $" FROM {TSql.Name(instance.Table.Schema, instance.Table.Name)}"
            + Clause(" WHERE ", Condition(instance, query))
            + Clause(" ORDER BY ", string.Join(", ", names.Select(name => query.IsDescending ? $"{name} DESC" : name)))
            + " OPTION (RECOMPILE)"; // A plan for one chunk's literals would only fill the server's cache.

        static string Clause(string keyword, string text) => text.Length > 0 ? keyword + text : "";
    }
}
