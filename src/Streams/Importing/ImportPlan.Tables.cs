using System.Text.RegularExpressions;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Importing;

// A table here lacks its generated columns and the rows of its heirs. A view that completes it stands in for it.
internal sealed partial class ImportPlan
{
    /// <summary>By their names, why some generated columns are missing.</summary>
    private readonly Dictionary<string, string> _missingColumns = [];

    /// <summary>The name here of a table that a statement reads.</summary>
    private async Task<string> NameOfAsync(DatabaseObject table, string statement, List<Name> uses)
    {
        var entry = EntryOf(table);
        var stored = Catalog.RelationOf(entry).Columns.Select(it => it.Name).ToList();
        var generated = (await database.GeneratedColumnsAsync(table)).ExceptBy(stored, it => it.Key).ToList();
        var heirs = await database.HeirsAsync(table);
        var mayRead = generated.Exists(it => MayRead(it.Key));
        var money = (entry.Table?.Columns ?? []).Where(it => it.Type is "money" or "money[]" && MayRead(it.Name));
        foreach (var column in money)
            Notices.Add($"{table.Quoted}.{column.Name} is numeric here, without money's rounding and currency symbol");
        var hasOnly = uses.Exists(it => it.IsOnly);
        if (hasOnly && await database.IsPartitionedAsync(table))
            throw SqlException.Unsupported($"ONLY before the partitioned {table}");
        if (!mayRead && (heirs.Count == 0 || uses.TrueForAll(it => it.IsOnly)))
            return entry.Name;
        if (hasOnly && heirs.Count > 0)
            throw SqlException.Unsupported($"ONLY {table.Quoted} beside its inherited rows or generated columns");
        var name = table.Name + CompletedTables.Suffix;
        var view = table with { Name = name, Quoted = $"{SqlType.Quote(table.Schema)}.{SqlType.Quote(name)}" };
        if (!_visited.Add(view))
            return view.Key;
        var columns = heirs.Count == 0 ? ["*"] : stored.ConvertAll(SqlType.Quote);
        var parts = heirs.Prepend(table).Select(it => SqlType.Quote(EntryOf(it).Name)).ToList();
        foreach (var (column, expression) in generated)
        {
            var item = $"{expression} AS {SqlType.Quote(column)}";
            if (await ObstacleToAsync(Selecting([item])) is { } obstacle)
                Notices.Add(_missingColumns[column] =
                    $"generated column {table.Quoted}.{column} cannot be computed here: {obstacle}");
            else
                columns.Add(item);
        }
        Add(await ResolveAsync(Selecting(columns)));
        return view.Key;

        bool MayRead(string column) =>
            Regex.IsMatch(statement, $@"\.\*|\b{Regex.Escape(column)}\b", RegexOptions.IgnoreCase);

        ObjectDefinition Selecting(List<string> items) => new(StatementOf(view, isMaterialized: false,
            string.Join(" UNION ALL ", parts.Select(part => $"SELECT {string.Join(", ", items)} FROM {part}"))));
    }

    private async Task<string?> ObstacleToAsync(ObjectDefinition view)
    {
        var depth = _open.Count;
        try
        {
            var statement = await ResolveAsync(view);
            Define(statement, EntryOf(statement));
            return null;
        }
        catch (SqlException e) when (e.State != SqlState.ConnectionFailure)
        {
            while (_open.Count > depth)
                _visited.Remove(_open.Pop());
            return e.Message;
        }
    }

    private CatalogEntry EntryOf(DatabaseObject table) =>
        before.TablesOf(source.Name).FirstOrDefault(it => it.CapturedTable == $"{table.Schema}.{table.Name}")
        ?? throw new SqlException(SqlState.UndefinedTable, $"source \"{source.Name}\" does not have {table}")
        {
            Hint = "Add it with ALTER SOURCE ... SET (tables = '...'), which takes the whole new list. A source has no "
                + "foreign or unlogged tables, and no single partitions.",
        };
}
