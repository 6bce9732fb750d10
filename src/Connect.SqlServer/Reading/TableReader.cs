using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.SqlServer.Catalog;
using Millrace.Connect.SqlServer.Driver;

namespace Millrace.Connect.SqlServer.Reading;

/// <summary>
/// Reads a table in the columns of its capture instance, so that snapshot rows and changes have one schema. A result
/// that waits for its reader keeps its locks, so where the key allows it, each page is a query of its own.
/// </summary>
internal sealed class TableReader : ITableReader
{
    /// <summary>Fewer than a page holds, so that a range of narrow rows is read to its end.</summary>
    private const int RangeRows = 4000;

    private readonly Session _session;
    private readonly CaptureInstance _instance;
    private readonly int[] _key;
    private int[] _places;

    /// <summary>The query for the next page; null if the session's result has it.</summary>
    private TableQuery? _range;
    private DriverResponse _page = new([]);
    private int _next;

    private TableReader(Session session, CaptureInstance instance, TableSchema schema, TableQuery query)
    {
        (_session, _instance, Schema) = (session, instance, schema);
        _key = [.. query.OrderBy.Select(name => IndexOf(instance, name))];
        _places = [.. Enumerable.Range(0, instance.Columns.Count)];
    }

    public TableSchema Schema { get; }

    public static bool CanReadInRanges(CaptureInstance instance, TableQuery query) =>
        instance.HasKeyOrder && query is { Select: null, Limit: null, IsDescending: false }
        && (query.OrderBy.Count == 0 || query.OrderBy.SequenceEqual(instance.Table.Key));

    /// <param name="readsVersions">Whether to run one query under snapshot isolation.</param>
    /// <exception cref="UnreadableTableException">The query fails for this table alone.</exception>
    public static async Task<ITableReader> OpenAsync(Session session, CaptureInstance instance, TableSchema schema,
        TableQuery query, bool readsVersions, CancellationToken cancellation)
    {
        var reader = new TableReader(session, instance, schema, query);
        try
        {
            await (!readsVersions && CanReadInRanges(instance, query)
                ? reader.ReadRangeAsync(query with { OrderBy = instance.Table.Key, Limit = RangeRows }, cancellation)
                : reader.OpenResultAsync(query, readsVersions, cancellation));
            return reader;
        }
        catch (SqlServerException e) when (!e.IsTransient)
        {
            throw new UnreadableTableException("SQL_EXCEPTION", $"cannot read {query.Table.FullName}: {e.Message}",
                "correct the condition, or grant SELECT", e);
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
            if (_range is null)
                (_page, _next) = (await _session.NextPageAsync(cancellation), 0);
            else
                await ReadRangeAsync(_range, cancellation);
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

    private async Task OpenResultAsync(TableQuery query, bool readsVersions, CancellationToken cancellation)
    {
        _page = await _session.OpenResultAsync(
            query.Table.Database!, query.Select ?? Sql(_instance, query), readsVersions, cancellation);
        if (query.Select is null)
            return;
        _places = [.. _instance.Columns.Select(column =>
            _page.Columns!.FindIndex(it => it.Equals(column.SourceName, StringComparison.OrdinalIgnoreCase)))];
        if (Schema.Keys.FirstOrDefault(key => _places[key.Index] < 0) is { } missing)
            throw new UnreadableTableException("SQL_EXCEPTION",
                $"the SELECT for {query.Table.FullName} lacks the key column {missing.Name}", "select it");
    }

    private async Task ReadRangeAsync(TableQuery range, CancellationToken cancellation)
    {
        var page = await _session.PageAsync(range.Table.Database!, Sql(_instance, range), cancellation);
        var rows = page.Rows!;
        (_page, _next) = (page, 0);
        if (!page.HasMore && rows.Count < RangeRows)
            return;

        // Invalid text arrives with replacement characters, and as a bound would select other rows.
        var key = range.OrderBy.Select(name => IndexOf(_instance, name)).ToList();
        var last = rows.FindLastIndex(row => !key.Exists(at => row[at]!.Contains('\uFFFD', StringComparison.Ordinal)));
        if (last < 0)
            throw new UnreadableTableException("SQL_EXCEPTION", $"the keys of {range.Table.FullName} are no valid text",
                "set snapshot.isolation.mode=snapshot, which needs no ranges");
        _page = page with { Rows = rows[..(last + 1)], HasMore = true };
        _range = range with { After = key.ConvertAll(at => rows[last][at]!) };
    }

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
