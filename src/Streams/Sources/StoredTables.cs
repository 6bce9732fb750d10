using System.Collections.Immutable;
using System.Text.Json;
using Millrace.Schemas.Tables;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Moments;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sources;

/// <summary>
/// Applies a pipeline's changes to the tables in a source's store. Each table has a note with its definition and the
/// name of its rows. That name is the id of its entry in the catalog, or a random one while it has no entry.
/// </summary>
internal sealed class StoredTables
{
    private const string NotePrefix = "table ";

    /// <summary>
    /// How much of the tables without a key one epoch rewrites. Its Kafka transaction has a time limit, so more is left
    /// to a copy, which is logged in slices.
    /// </summary>
    private const long MaxRewrittenBytes = 256 << 20;

    /// <summary>What a row counts beyond its values, so that the number of small rows has a limit too.</summary>
    private const int RowOverheadBytes = 64;

    private readonly SourceStore _store;
    private readonly Dictionary<string, Table> _tables;
    private Datum[] _old = [];
    private (long AfterEpoch, long Bytes) _rewritten;

    public StoredTables(SourceStore store)
    {
        _store = store;
        _tables = TablesIn(store.Last).ToDictionary(it => it.Definition.FullName);
        Definitions = _tables.ToImmutableDictionary(it => it.Key, it => it.Value.Definition);
    }

    /// <summary>By the tables' full names. Any thread may read it.</summary>
    public ImmutableDictionary<string, CapturedTable> Definitions { get; private set; }

    /// <summary>The names of the rows that have got a definition in the open epoch.</summary>
    public HashSet<string> Redefined { get; } = [];

    /// <summary>The definitions of a moment's tables, by the names of their rows.</summary>
    public static Dictionary<string, CapturedTable> DefinitionsIn(Moment moment) =>
        TablesIn(moment).ToDictionary(it => it.Rows, it => it.Definition);

    /// <summary>Whether a copy's rows can be compared with the table's, so that only the difference is logged.
    /// </summary>
    public bool CanMerge(string table, StagedTable copy) =>
        _tables.TryGetValue(table, out var stored) && _store.CanMerge(stored.Rows, copy.Rows);

    public void Apply(TableChange change)
    {
        var table = _tables.GetValueOrDefault(change.Table);
        switch (change)
        {
            case RowChanged row:
                Write(row, _store.Write(table?.Rows ?? throw new MissingRowException(change.Table)));
                break;
            case TableTruncated when table is not null:
                _store.Truncate(table.Rows);
                break;
            case TableCopied { Rows: StagedTable copy }:
                var name = Define(table, copy.Definition);
                copy.Use(rows => _store.Merge(name, rows));
                break;
            case TableDefined { Definition: { } definition, Layout: { } layout } when table is null:
                _store.Create(Define(null, definition), layout.Columns, PlannedView.KeyOf(layout));
                break;
            case TableDefined { Definition: { } definition, Layout: { } layout, Fill: var fill }:
                Alter(table, definition, layout, fill);
                break;
            case TableDefined when table is not null:
                Remove(table); // Its rows stay for as long as the catalog has the table.
                break;
        }
    }

    /// <summary>Gives the tables' rows the ids and definitions of a catalog, and drops those of no table.</summary>
    public void Bind(Catalog catalog, string source)
    {
        var entries = catalog.TablesOf(source).ToList();
        var owners = entries.Where(it => _tables.ContainsKey(it.CapturedTable!)).GroupBy(it => it.CapturedTable!)
            .ToDictionary(same => same.Key,
                same => same.FirstOrDefault(it => it.Table?.Identity == _tables[same.Key].Definition.Identity)
                    ?? same.First());

        // Tables can exchange their names, so each leaves another's place before any takes its own.
        var ids = entries.Select(it => it.StoreId).ToHashSet();
        foreach (var (name, table) in _tables.ToList())
        {
            if (ids.Contains(table.Rows) && owners.GetValueOrDefault(name)?.StoreId != table.Rows)
                Move(table, CatalogEntry.NewId());
        }
        foreach (var (name, entry) in owners)
        {
            if (_tables[name].Rows != entry.StoreId)
                Move(_tables[name], entry.StoreId);
            if (Fits(_tables[name], entry, catalog.RelationOf(entry)))
                _store.Describe(entry.StoreId, catalog.AsStored(entry));
        }
        var stored = _store.Open.Relations.Where(it => it.Value.Entry is not { IsContinuous: true });
        foreach (var name in stored.Select(it => it.Key).Except(ids).Except(_tables.Values.Select(it => it.Rows)))
            _store.Drop(name);
    }

    private static IEnumerable<Table> TablesIn(Moment moment) => moment.Notes
        .Where(note => note.Key.StartsWith(NotePrefix, StringComparison.Ordinal))
        .Select(note => JsonSerializer.Deserialize<Table>(note.Value)!);

    private static bool Holds(StoredRelation rows, string? name, Column column) =>
        rows.Columns.Any(it => it.Name == name && it.Form == StoredField.FormOf(column.Type));

    /// <summary>The catalog is ahead after ALTER TABLE, and after a crash in the commit of a migration.</summary>
    private bool Fits(Table table, CatalogEntry entry, Relation declared)
    {
        var rows = _store.Open.Require(table.Rows);
        var key = PlannedView.KeyOf(declared)?.Select(index => declared.Columns[index].Name) ?? [];
        return declared.Columns.All(column => Holds(rows, column.Name, column))
            && key.ToHashSet().SetEquals(rows.Key?.Select(index => rows.Columns[index].Name) ?? [])
            && (entry.Table?.Columns ?? []).Select(TextOf).SequenceEqual(table.Definition.Columns.Select(TextOf));

        static string TextOf(ColumnFacts column) =>
            string.Join('\0', [$"{column.Id}", column.Name, column.Type, .. column.Enum?.Labels ?? []]);
    }

    private void Write(RowChanged change, RelationWriter rows)
    {
        var (table, before, after) = change;
        if (after is not null && Array.Exists(after, Source.IsUnchanged))
        {
            if (_old.Length < after.Length)
                _old = new Datum[after.Length];
            if (rows.Get(before ?? after, _old) == 0)
                throw new MissingRowException(table);
            for (var i = 0; i < after.Length; i++)
                after[i] = Source.IsUnchanged(after[i]) ? _old[i] : after[i];
        }

        // A copy can have seen a deletion already, but without a key a missing row may be one that differs.
        if (before is not null && !rows.Delete(before) && rows.Relation.Key is null)
            throw new MissingRowException(table);
        if (after is not null)
            rows.Put(after);
    }

    private void Alter(Table table, CapturedTable definition, Relation layout, Datum[]? fill)
    {
        var rows = _store.Open.Require(table.Rows);
        var columns = layout.Columns
            .Select((column, i) => new AlteredColumn(column, FormerName(column.Name), fill?[i] ?? default)).ToList();
        var key = PlannedView.KeyOf(layout)?.Select(index => columns[index].Was) ?? [];
        if (columns.Exists(it => it.Was is not null && !Holds(rows, it.Was, it.Column))
            || !key.ToHashSet().SetEquals(rows.Key?.Select(index => rows.Columns[index].Name) ?? []))
            throw new MissingRowException(table.Definition.FullName);
        var rewritesRows = rows.Key is null
            && !columns.Select(it => it.Was ?? "").SequenceEqual(rows.Columns.Select(it => it.Name));
        if (rewritesRows && !TryReserveRewrite(table, fill ?? []))
            throw new MissingRowException(table.Definition.FullName);
        _store.Alter(Define(table, definition), columns);

        string? FormerName(string name) => definition.Columns.FirstOrDefault(it => it.Name == name) is { } column
            ? table.Definition.Columns.FirstOrDefault(it => it.Id == column.Id)?.Name
            : rows.Columns.FirstOrDefault(it => it.Name == name)?.Name;
    }

    private bool TryReserveRewrite(Table table, Datum[] fill)
    {
        var addedBytes = RowOverheadBytes + new RowWriter().Values(fill).Length;
        var bytes = _rewritten.AfterEpoch == _store.Last.Epoch ? _rewritten.Bytes : 0;
        for (var rows = _store.Open.Rows(table.Rows); rows.MoveNext();)
        {
            bytes += rows.Key.Length + addedBytes;
            if (bytes > MaxRewrittenBytes)
                return false;
        }
        _rewritten = (_store.Last.Epoch, bytes);
        return true;
    }

    /// <summary>Returns the name of the table's rows.</summary>
    private string Define(Table? old, CapturedTable definition)
    {
        if (old is not null)
            Remove(old);
        var table = new Table(definition, old?.Rows ?? CatalogEntry.NewId());
        Put(table);
        return table.Rows;
    }

    private void Move(Table table, string name)
    {
        Redefined.Add(table.Rows);
        _store.Rename(table.Rows, name);
        _store.Describe(name, null);
        Put(table with { Rows = name });
    }

    private void Put(Table table)
    {
        var name = table.Definition.FullName;
        _tables[name] = table;
        Definitions = Definitions.SetItem(name, table.Definition);
        Redefined.Add(table.Rows);
        _store.SetNote(NotePrefix + name, JsonSerializer.Serialize(table));
    }

    private void Remove(Table table)
    {
        var name = table.Definition.FullName;
        _tables.Remove(name);
        Definitions = Definitions.Remove(name);
        Redefined.Add(table.Rows);
        _store.SetNote(NotePrefix + name, null);
    }

    /// <param name="Rows">The name of its relation in the store.</param>
    private sealed record Table(CapturedTable Definition, string Rows);
}
