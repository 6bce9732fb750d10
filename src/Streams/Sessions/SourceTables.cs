using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>Changes a catalog so that a source's tables equal those of its database. It does no I/O.</summary>
internal sealed class SourceTables(Catalog catalog, string source, IReadOnlyList<CapturedTable> tables)
{
    public Catalog Catalog { get; private set; } = catalog;

    /// <summary>The tables that this has declared.</summary>
    public List<CapturedTable> Declared { get; } = [];

    /// <summary>The tables with a new column or type, for which a database changes rows without events.</summary>
    public List<CapturedTable> Rewritten { get; } = [];

    /// <summary>What could not be followed.</summary>
    public List<SqlException> Problems { get; } = [];

    private CatalogEntry Source => Catalog.Entries[source];

    /// <summary>The columns that the database had when a table last followed it. Users' alterations do not count.
    /// </summary>
    public static List<StoredColumn> LastSeen(CatalogEntry table)
    {
        var columns = table.Columns!.ToList();
        foreach (var (_, name, type, _) in (table.Alterations ?? []).Where(it => it.IsFollowed))
        {
            var isKey = columns.Exists(it => it.Name == name && it.IsKey);
            columns.RemoveAll(it => it.Name == name);
            if (type is not null)
                columns.Add(new StoredColumn(name, type, isKey));
        }
        return columns;
    }

    /// <param name="declaresDropped">Whether a table that a user has dropped is declared again.</param>
    public SourceTables Follow(bool declaresDropped)
    {
        var entries = Catalog.Entries.Values.Where(it => it.Input == source && it.CapturedTable is not null)
            .ToDictionary(entry => entry.CapturedTable!);

        // The tables of the default schema come first, so that they get the plain names.
        foreach (var table in tables.OrderBy(it => it.FullName.Split('.')[^2] is not ("public" or "dbo")))
        {
            if (entries.Remove(table.FullName, out var entry))
                Attempt(() => FollowColumns(entry, table));
            else if (declaresDropped || !Source.Capture!.Declared.Contains(table.FullName))
                Attempt(() => Declare(table));
        }
        foreach (var (name, entry) in entries)
        {
            SetDivergence(entry, $"the database no longer has table {name}");
            Problems.Add(new SqlException(SqlState.UndefinedTable,
                $"the database no longer has table {name}, so \"{entry.Name}\" keeps its last rows"));
        }
        return this;
    }

    /// <summary>Whether a column's new type is an enum that has all labels of its old one, in their order.</summary>
    private static bool OnlyGainsLabels(StoredColumn? old, StoredColumn now) =>
        old is not null && Parser.ParseType(old.Type).Labels is { } labels
        && Parser.ParseType(now.Type).Labels?.Intersect(labels).SequenceEqual(labels) == true;

    private static List<UniqueKey> UniqueKeysOf(CapturedTable table) =>
    [
        .. table.UniqueKeys.Where(key => !table.Key.All(key.Contains)).Select(
            key => new UniqueKey(key, [.. key.Where(it => table.Row.Fields![table.Row.IndexOf(it)].Schema.Optional)])),
    ];

    private void SetDivergence(CatalogEntry table, string? reason)
    {
        if (table.Divergence != reason)
            Catalog = Catalog.With(table.Name, table with { Divergence = reason });
    }

    private bool Attempt(Action change)
    {
        try
        {
            change();
            return true;
        }
        catch (SqlException problem)
        {
            Problems.Add(problem);
            return false;
        }
    }

    private void Declare(CapturedTable table)
    {
        if (table.Key.Count == 0)
            throw new SqlException(SqlState.InvalidDefinition, $"table {table.FullName} has no primary key")
            {
                Hint = "Give it one, or leave it out with FOR ALL TABLES EXCEPT (...) or FOR TABLES (...).",
            };
        if (table.Obstacle is { } obstacle)
            throw new SqlException(
                SqlState.NotInPrerequisiteState, $"table {table.FullName} cannot be captured: {obstacle}");
        var name = NameOf(table);
        if (Catalog.Entries.ContainsKey(name))
            throw new SqlException(
                SqlState.DuplicateTable, $"relation \"{name}\" already exists, so table {table.FullName} cannot get it")
            {
                Hint = $"Drop the relation, or choose another name, as in FOR TABLES ({table.FullName} AS name).",
            };
        CatalogChanges.RequireFreePlace(Catalog, default);
        var sql = $"CREATE TABLE {SqlType.Quote(name)} WITH (topic = '{table.Topic}', format = 'debezium-json')";
        var entry = new CatalogEntry(name, ObjectKind.Table, sql, CatalogEntry.NewId())
        {
            Owner = Source.Owner,
            Rules = Source.Rules,
            Input = source,
            CapturedTable = table.FullName,
            Columns = InferredColumns.Of(table.Row, table.Key),
            UniqueKeys = UniqueKeysOf(table),
            Modes = SourceModes.Of(new Dictionary<string, string>()),
        };
        var capture = Source.Capture! with { Declared = [.. Source.Capture.Declared.Union([table.FullName])] };
        var after = Catalog.With(name, entry).With(source, Source with { Capture = capture });
        after.RelationOf(entry);
        Catalog = after;
        Declared.Add(table);
    }

    /// <summary>A table whose name another of the database has taken gets its schema's name in front.</summary>
    private string NameOf(CapturedTable table)
    {
        if (Source.Capture!.Aliases?.GetValueOrDefault(table.FullName) is { } alias)
            return alias;
        var other = Catalog.Entries.GetValueOrDefault(table.Name);
        return other is { CapturedTable: not null } && other.Input == source
            ? $"{table.FullName.Split('.')[^2].ToLowerInvariant()}_{table.Name}" : table.Name;
    }

    private void FollowColumns(CatalogEntry entry, CapturedTable table)
    {
        var before = LastSeen(entry);
        var now = InferredColumns.Of(table.Row, table.Key);
        if (!before.Where(it => it.IsKey).Select(it => it.Name).ToHashSet().SetEquals(table.Key))
        {
            var problem = $"the key of table {table.FullName} has changed";
            SetDivergence(entry, problem);
            throw new SqlException(SqlState.InvalidDefinition, problem)
            {
                Hint = "Its topic has rows under both keys. Drop the source, and create it again.",
            };
        }
        if (entry.Divergence is not null)
            Rewritten.Add(table);
        SetDivergence(entry, null);
        if (UniqueKeysOf(table) is var unique && !unique.SequenceEqual(entry.UniqueKeys ?? []))
            Catalog = Catalog.With(entry.Name, Catalog.Entries[entry.Name] with { UniqueKeys = unique });
        foreach (var dropped in before.Where(old => !now.Exists(it => it.Name == old.Name)))
            Attempt(() => Alter(entry.Name, dropped.Name, null));
        var declared = Catalog.RelationOf(entry).Columns.Select(column => column.Name).ToHashSet();
        foreach (var column in now.Except(before))
        {
            var old = before.Find(it => it.Name == column.Name);
            var isDroppedByUser = old is not null && !declared.Contains(column.Name);
            if (isDroppedByUser || !Attempt(() => Alter(entry.Name, column.Name, column.Type)))
                continue;
            if (!OnlyGainsLabels(old, column) && !Rewritten.Contains(table))
                Rewritten.Add(table);
        }
    }

    private void Alter(string table, string column, string? type) =>
        Catalog = AlterStatements.Alter(Catalog, table, new Name(column, default), type, isFollowed: true);
}
