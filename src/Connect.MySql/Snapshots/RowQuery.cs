using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Types;

namespace Millrace.Connect.MySql.Snapshots;

/// <summary>
/// Writes the SELECT for a range of a table. The server compares all keys, in each column's own collation.
/// </summary>
internal sealed class RowQuery
{
    private readonly DeclaredTable _table;
    private readonly RowLayout _layout;
    private readonly TableQuery _query;
    private readonly Server _server;

    /// <exception cref="FormatException">The table lacks a column of the order.</exception>
    public RowQuery(DeclaredTable table, RowLayout layout, TableQuery query, Server server)
    {
        (_table, _layout, _query, _server) = (table, layout, query, server);
        Order = [.. query.OrderBy.Select(name => table.IndexOf(name) is var index and >= 0
            ? index : throw new FormatException($"it has no column {name}"))];
    }

    /// <summary>The positions of the columns that order the rows.</summary>
    public int[] Order { get; }

    public static bool HasUserFilter(TableQuery query) => query is { Filter: not null, IsCopy: false };

    public static string Derived(string select) => $"({select.TrimEnd().TrimEnd(';')}\n) AS chosen";

    public string Select(string columns)
    {
        // MySQL reads a TIMESTAMP of a merged subquery through local time, which has one hour twice in a year.
        var isMaterialized = _query.Select is not null && !_server.IsMariaDb && _server.Client.IsNamedZone
            && _table.Columns.Any(column => column.Type == "timestamp");
        var sql = new StringBuilder($"SELECT {(isMaterialized ? "/*+ NO_MERGE(chosen) */ " : "")}{columns} FROM ")
            .Append(_query.Select is { } select ? Derived(select) : _table.Name.Quoted());
        if (Condition() is { Length: > 0 } condition)
            sql.Append(" WHERE ").Append(condition);
        if (Order.Length > 0)
        {
            sql.Append(" ORDER BY ").AppendJoin(", ", Order.Select(column =>
                $"{(_query.Select is null ? _table.Name.Quoted() : "chosen")}.{NameOf(column)}"
                + (_query.IsDescending ? " DESC" : "")));
        }
        return _query.Limit is { } limit ? $"{sql} LIMIT {limit}" : sql.ToString();
    }

    /// <summary>The bounds and the filter; empty for all rows.</summary>
    public string Condition()
    {
        string?[] conditions =
        [
            _query.After is null ? null : Compare(_query.After, ">", ">"),
            _query.After is [var first, ..] && IsLocal(Order[0]) && !IsZero(first) // lets the server use the index
                ? $"{NameOf(Order[0])} > {Literal(Order[0], first)} - INTERVAL 1 DAY" : null,
            _query.UpTo is null ? null : Compare(_query.UpTo, "<", "<="),
            _query.Filter is null ? null : _query.Filter + "\n",
        ];
        return string.Join(" AND ", conditions.OfType<string>().Select(it => $"({it})"));
    }

    /// <summary>A key as text: hexadecimal for binary columns.</summary>
    public IReadOnlyList<string> KeyOf(Row row) =>
    [
        .. Order.Select(column => row.Kind(column) != ValueKind.Text
            ? throw new UnreadableTableException("SQL_EXCEPTION", $"{_table.Name} has a NULL in {NameOf(column)}",
                "choose a surrogate key that is NOT NULL")
            : IsBinary(column) ? Convert.ToHexString(row.Text(column)) : Encoding.UTF8.GetString(row.Text(column))),
    ];

    private bool IsBinary(int column) =>
        _table.Columns[column].Type is "binary" or "varbinary" or "bit" or "tinyblob" or "blob" or "mediumblob"
            or "longblob";

    private static bool IsZero(string date) => date.StartsWith("0000", StringComparison.Ordinal);

    /// <summary>Whether a key is in UTC while the session, which runs a user's condition, has another zone.</summary>
    private bool IsLocal(int column) => HasUserFilter(_query) && _table.Columns[column].Type == "timestamp"
        && _server.Client.TimeZone != ClientSettings.Utc;

    private string Literal(int column, string key) =>
        _layout.Literal(column, IsBinary(column) ? Convert.FromHexString(key) : Encoding.UTF8.GetBytes(key));

    private string NameOf(int column) => TableName.Quote(_table.Columns[column].Name);

    /// <summary>Compares column by column, because the servers use no index for (a, b) &gt; (x, y).</summary>
    private string Compare(IReadOnlyList<string> key, string leading, string last)
    {
        if (key.Count != Order.Length)
            throw new FormatException("its key has changed");
        var condition = "";
        for (var i = Order.Length - 1; i >= 0; i--)
        {
            var (name, column) = (NameOf(Order[i]), Order[i]);
            var value = Literal(column, key[i]);
            if (IsLocal(column))
            {
                name = $"UNIX_TIMESTAMP({name})";
                value = IsZero(key[i]) ? "0" : $"TIMESTAMPDIFF(MICROSECOND, '1970-01-01', {value}) * 0.000001";
            }
            condition = condition.Length == 0 ? $"{name} {last} {value}"
                : $"{name} {leading} {value} OR ({name} = {value} AND ({condition}))";
        }
        return condition;
    }
}
