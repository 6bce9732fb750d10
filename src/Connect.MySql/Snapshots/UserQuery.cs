using System.Text.RegularExpressions;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Servers;
using Millrace.Connect.MySql.Sessions;
using Millrace.Connect.MySql.Sessions.Io;
using Millrace.Connect.MySql.Types;

namespace Millrace.Connect.MySql.Snapshots;

/// <summary>Matches the result of a user's SELECT with the columns of the table that it stands for.</summary>
/// <param name="server">The server.</param>
/// <param name="session">A session with the settings of a client.</param>
/// <param name="schema">The table's schema.</param>
internal sealed partial class UserQuery(Server server, ServerConnection session, TableSchema schema)
{
    /// <summary>Returns the query to run, and the layout of its rows.</summary>
    /// <exception cref="FormatException">The result lacks a key column, or a column has an unusable type.</exception>
    public async Task<(TableQuery Query, RowLayout Layout)> PrepareAsync(
        TableQuery query, RowLayout layout, CancellationToken cancellation)
    {
        var wanted = schema.Columns.Concat(schema.Keys).DistinctBy(column => column.Index).ToList();
        var select = query.Select!;
        var results = await DescribeAsync(select, cancellation);
        if (Missing(wanted) is { Count: > 0 } invisible && Star().Match(select) is { Success: true } star)
        {
            var widened = select.Insert(star.Length, string.Concat(invisible.Select(it => $", {TableName.Quote(it)}")));
            try
            {
                results = await DescribeAsync(widened, cancellation);
                select = widened;
            }
            catch (MySqlServerException e) when (e.Code is 1052 or 1054 or 1143 or 1222)
            {
                // The star stands for the columns of a view, a join or a union, which lacks these.
            }
        }
        if (Missing(schema.Keys) is { Count: > 0 } keys)
            throw new FormatException($"its query does not return the key column {NameList.Of(keys)}");
        if (Missing(wanted) is { Count: > 0 } absent)
            server.Context.Findings.Add(Incomplete(query.Table, absent), server.Context.Log);

        var charsets = await server.CharsetsAsync(cancellation);
        var readers = new Dictionary<int, ResultReader>();
        foreach (var column in wanted.Where(column => results.ContainsKey(column.Name)))
            readers[column.Index] = await ResultReader.OfAsync(
                layout.ReaderOf(column.Index), results[column.Name], charsets, cancellation);
        return (query with { Select = select }, layout.WithSelected(readers.ContainsKey, readers));

        List<string> Missing(IEnumerable<TableColumn> columns) =>
            [.. columns.Select(column => column.Name).Where(name => !results.ContainsKey(name))];
    }

    private static Finding Incomplete(SourceTable table, List<string> columns) => new("snapshot_lacks_columns",
        $"the snapshot's query for {table.FullName} does not return {NameList.Of(columns)}, so its rows have null or "
        + "the default there", "add them to the query, or to column.exclude.list")
    {
        Severity = Severity.Hint,
    };

    /// <summary>A star leaves out invisible columns, such as a generated primary key.</summary>
    [GeneratedRegex(@"^\s*SELECT\s*(\S+\.)?\*(?=\s*(FROM\b|,))", RegexOptions.IgnoreCase)]
    private static partial Regex Star();

    private async Task<Dictionary<string, ResultColumn>> DescribeAsync(string select, CancellationToken cancellation)
    {
        var (columns, _) =
            await session.QueryWithColumnsAsync($"SELECT * FROM {RowQuery.Derived(select)} LIMIT 0", cancellation);
        return columns.ToDictionary(column => column.Name, DeclaredTable.Names);
    }
}
