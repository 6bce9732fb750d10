using Millrace.Streams.Catalogs;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Importing;

/// <summary>An imported view, function or completed table, and its comparison with the database's.</summary>
internal sealed class ImportedObject
{
    private readonly Catalog _catalog;
    private readonly CreateStatement _statement;
    private readonly ObjectKind _kind;

    /// <summary>The tables that it reads itself, by their names in its text.</summary>
    private readonly Dictionary<string, CatalogEntry> _tables = [];

    public ImportedObject(CatalogEntry entry, Catalog catalog)
    {
        Entry = entry;
        _catalog = catalog;
        _statement = (CreateStatement)Parser.Parse(entry.Sql, name =>
        {
            if (TableOf(catalog.Find(entry.Bindings?.GetValueOrDefault(name.Written) ?? $"{name}")) is { } table)
                _tables[name.Written] = table;
            return null;
        });

        // The text has the database's name, whatever the object is called here.
        Schema = _statement.Name.Schema ?? SchemaNames.Public;
        Name = _statement is CreateFunction function ? function.BareName : _statement.Name.Text;
        _kind = _statement is CreateFunction ? ObjectKind.Function : ObjectKind.View;
        if (TableOf(entry)?.CapturedTable!.Split('.', 2) is [var schema, var completed])
        {
            _kind = ObjectKind.Table;
            Schema = schema;
            Name = completed;
        }
    }

    public CatalogEntry Entry { get; }

    public string Schema { get; }

    public string Name { get; }

    /// <summary>PostgreSQL looks up the names in a quoted body at each call, so it does not follow a renamed table.
    /// </summary>
    private bool FollowsRenamedTable => _statement is CreateFunction { IsQuoted: true }
        && _tables.Any(it => it.Value.Table?.FormerName is not null
            && !$".{it.Value.CapturedTable}".EndsWith($".{it.Key}", StringComparison.Ordinal));

    public string VersionIn(List<DatabaseObject> all) =>
        FollowsRenamedTable ? "" : string.Join(", ", OriginalsIn(all).Select(it => it.Version));

    /// <summary>Returns null if the database has the definition that was imported.</summary>
    public async Task<string?> DifferenceAsync(List<DatabaseObject> all, DatabaseObjects database)
    {
        var originals = OriginalsIn(all);
        foreach (var original in originals)
        {
            if (!FollowsRenamedTable && await EqualsAsync(original, database))
                return null;
        }
        var subject = $"{_kind.Keywords().ToLowerInvariant()} {Schema}.{Name}";
        return originals is [] ? $"the database no longer has {subject}"
            : $"the database has changed {subject} since the import";
    }

    private List<DatabaseObject> OriginalsIn(List<DatabaseObject> all) =>
        all.FindAll(it => it.Kind == _kind && it.Schema == Schema && it.Name == Name);

    private CatalogEntry? TableOf(CatalogEntry? used) => used is not null && CompletedTables.IsOne(used)
        ? used.NamedRelations().Select(_catalog.Find).FirstOrDefault(it => it?.CapturedTable is not null)
        : used?.CapturedTable is null ? null : used;

    private async Task<bool> EqualsAsync(DatabaseObject original, DatabaseObjects database)
    {
        var stored = new SourceText(Entry.Sql);
        var qualified = _tables.Where(it => it.Key.Contains('.'));
        var comparison = new TextComparison(
            stored, qualified.ToDictionary(it => it.Key, it => it.Value.CapturedTable!), RenamedColumns());
        if (_kind == ObjectKind.Table)
            return (await database.GeneratedColumnsAsync(original))
                .Where(it => Entry.Sql.Contains($") AS {SqlType.Quote(it.Key)}", StringComparison.Ordinal))
                .Select(it => new SourceText($"{it.Value} AS {SqlType.Quote(it.Key)}"))
                .All(item => Enumerable.Range(0, stored.End).Any(at => comparison.EndOfMatch(at, item) is not null));
        var function = _kind == ObjectKind.Function ? await database.FunctionAsync(original) : null;
        var query = function is null ? await database.QueryOfAsync(original) : null;
        try
        {
            var start = query is null ? 0 : stored.Find(0, "as") + 1;
            return comparison.EndOfMatch(start, new SourceText(query ?? function!.InSql().Text)) == stored.End;
        }
        catch (SqlException)
        {
            return false; // The imported definition could be read.
        }
    }

    private List<RenamedColumn> RenamedColumns() => _statement is CreateFunction { IsQuoted: true } ? [] :
    [
        .. from table in _tables.Values.Select(it => _catalog.RelationOf(it))
           from seen in table.ColumnsIn?.Invoke(Entry.Generation)?.Columns ?? []
           let name = table.Columns[seen.Index].Name
           where name != seen.Name
           select new RenamedColumn(seen.Name, name, IsReused: table.Columns.Any(it => it.Name == seen.Name)),
    ];
}
