using System.Runtime.CompilerServices;
using Millrace.Schemas.Tables;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sources;

/// <summary>
/// Changes a catalog so that a source's tables equal those of its database. It does no I/O, and no view can prevent a
/// change: one that no longer fits gets a <see cref="Relation.Problem"/>.
/// </summary>
internal sealed class SourceTables(Catalog catalog, string source, IReadOnlyList<CapturedTable> tables)
{
    public const int MaxTables = 10_000;

    /// <summary>The entry that was found to equal a stored table, so that one change does not compare all.</summary>
    private static readonly ConditionalWeakTable<CapturedTable, CatalogEntry> Unchanged = [];

    private readonly CatalogEntry _source = catalog.Entries[source];
    private readonly SortedSet<string> _declared =
        new(catalog.Entries[source].Capture!.Declared, StringComparer.Ordinal);
    private readonly int _generation = catalog.Generation + 1;

    public Catalog Catalog { get; private set; } = catalog;

    /// <summary>Whether the tables are all that the source's store has, so that a missing one was dropped.</summary>
    public bool AreStored { get; init; }

    /// <summary>What could not be followed.</summary>
    public List<SqlException> Problems { get; } = [];

    /// <summary>A table that a user has dropped stays away.</summary>
    public SourceTables Follow()
    {
        var before = Catalog;
        var entries = Match();
        var moved = tables.Where(it => entries.TryGetValue(it.FullName, out var entry)
            && (entry.CapturedTable != it.FullName || (entry.Table is { } last && last.Alias != AliasOf(it)))).ToList();
        _declared.ExceptWith(moved.Select(it => entries[it.FullName].CapturedTable!));
        _declared.UnionWith(entries.Keys);
        foreach (var table in tables.Where(it => entries.ContainsKey(it.FullName)))
            Attempt(() => Update(entries[table.FullName], table));
        Move(moved.ToDictionary(it => entries[it.FullName].Name));
        var names = new TableNames(Catalog, _source);
        var added = tables.Where(it => !_declared.Contains(it.FullName));
        foreach (var table in added.OrderBy(names.RankOf))
            Attempt(() => Declare(table, names));
        UpdateSource();
        Catalog = RenamedLabels.Follow(before, Catalog, _source.Name);
        return this;
    }

    private string? AliasOf(CapturedTable table) => _source.Capture!.Aliases?.GetValueOrDefault(table.FullName);

    private void Put(CatalogEntry entry) => Catalog = Catalog.With(entry.Name, entry);

    private void Attempt(Action change)
    {
        try
        {
            change();
        }
        catch (SqlException problem)
        {
            Problems.Add(problem);
        }
    }

    /// <summary>Returns the tables' entries by the tables' present names, and handles the entries without a table.
    /// </summary>
    private Dictionary<string, CatalogEntry> Match()
    {
        var ids = tables.Where(it => it.Id is not null).ToLookup(it => it.Identity, it => it.FullName);
        var present = tables.Select(it => it.FullName).ToHashSet();
        var entries = Catalog.Entries.Values.Where(it => it.Input == _source.Name && it.CapturedTable is not null);
        var matches = new Dictionary<string, CatalogEntry>();
        foreach (var entry in entries.OrderBy(it => !ids.Contains(it.Table?.Identity)))
        {
            var name = ids[entry.Table?.Identity].FirstOrDefault() ?? entry.CapturedTable!;
            var isMatched = present.Contains(name) && matches.TryAdd(name, entry);
            if (!isMatched && AreStored && entry.Table is { WasStored: true })
                HandleDropped(entry, present, matches);
        }
        return matches;
    }

    /// <summary>
    /// Online migrations build a copy of a table, give it the table's name, and drop the table. So the views of a
    /// dropped table continue with the one that has a name of it.
    /// </summary>
    private void HandleDropped(CatalogEntry entry, HashSet<string> present, Dictionary<string, CatalogEntry> matches)
    {
        var name = entry.CapturedTable!;
        var reason = $"the database no longer has table {name}";
        var heir = new[] { name, entry.Table!.FormerName }.OfType<string>().FirstOrDefault(present.Contains);
        var copy = heir is null ? null : matches.GetValueOrDefault(heir);
        if (!Catalog.DependentsOf(entry.Name).Any())
        {
            Catalog = Catalog.With(entry.Name, null);
            _declared.Remove(name);
        }
        else if (heir is not null && (copy is null || !Catalog.DependentsOf(copy.Name).Any()))
        {
            if (copy is not null)
            {
                Catalog = Catalog.With(copy.Name, null);
                _declared.Remove(copy.CapturedTable!);
            }
            matches[heir] = entry;
        }
        else if (entry.Divergence != reason)
        {
            Put(entry with { Divergence = reason });
            Problems.Add(new SqlException(SqlState.UndefinedTable, $"{reason}, but other objects use it"));
        }
    }

    private void Update(CatalogEntry entry, CapturedTable table)
    {
        if (Unchanged.TryGetValue(table, out var equal) && ReferenceEquals(equal, entry)
            && entry.Table?.Alias == AliasOf(table))
            return;
        var changed = WithFacts(TableDifference.Apply(entry, Catalog.RelationOf(entry), table, _generation), table);
        if (changed == entry)
        {
            if (AreStored)
                Unchanged.AddOrUpdate(table, entry);
            return;
        }
        try
        {
            Catalog.RelationOf(changed);
            Put(changed);
        }
        catch (SqlException e)
        {
            var reason = $"table {table.FullName} cannot be followed: {e.Message}";
            if (entry.Divergence != reason)
                Put(entry with { Divergence = reason });
            throw new SqlException(e.State, reason);
        }
    }

    private CatalogEntry WithFacts(CatalogEntry entry, CapturedTable table)
    {
        var facts = new TableFacts(table.Id, AliasOf(table), table.Columns)
        {
            Era = table.Era,
            WasStored = AreStored || entry.Table?.WasStored == true,
            FormerName = entry.CapturedTable == table.FullName ? entry.Table?.FormerName : entry.CapturedTable,
        };
        var unique = table.UniqueKeys.Where(key => table.Key.Count == 0 || !table.Key.All(key.Contains))
            .Select(key => new UniqueKey(key, [.. key.Where(IsNullable)])).ToList();
        return entry with
        {
            Source = _source.Name,
            CapturedTable = table.FullName,
            Divergence = table.Warning,
            Table = facts.IsLike(entry.Table) ? entry.Table : facts,
            UniqueKeys = entry.UniqueKeys?.SequenceEqual(unique) == true ? entry.UniqueKeys : unique,
            OtherNames = entry.Table is null ? TableNames.WithQualified(entry, table) : entry.OtherNames,
        };

        bool IsNullable(string column) => table.Row.Fields![table.Row.IndexOf(column)].Schema.Optional;
    }

    /// <summary>Tables can exchange their names, so all give up theirs first.</summary>
    /// <param name="moved">By the names of their entries.</param>
    private void Move(Dictionary<string, CapturedTable> moved)
    {
        var entries = moved.Keys.Select(name => Catalog.Entries[name]).ToList();
        foreach (var entry in entries)
            Catalog = Catalog.Renamed(entry, null, entry.Id);
        var names = new TableNames(Catalog, _source);
        foreach (var entry in entries)
        {
            var keepsName = !Catalog.Entries.ContainsKey(entry.Name);
            var name = new TableName(entry.Schema, entry.LocalName + (keepsName ? "" : $"_{entry.Id}"), null);
            Attempt(() => name = names.Choose(moved[entry.Name], Catalog));
            Catalog = names.WithSchema(Catalog, name).Renamed(Catalog.Entries[entry.Id], name.Schema, name.Local);
            Put(Catalog.Entries[name.Key] with { OtherNames = name.Others });
        }
    }

    private void Declare(CapturedTable table, TableNames names)
    {
        if (_declared.Count >= MaxTables)
            throw new SqlException(SqlState.LimitExceeded, $"a source can have at most {MaxTables} tables");
        var name = names.Choose(table, Catalog);
        var written = string.Join('.', new[] { name.Schema, name.Local }.OfType<string>().Select(SqlType.Quote));
        var sql = $"CREATE TABLE {written} WITH (topic = '{table.Topic}', format = 'debezium-json')";
        var entry = new CatalogEntry(name.Key, ObjectKind.Table, sql, CatalogEntry.NewId())
        {
            Schema = name.Schema,
            Owner = _source.Owner,
            Rules = _source.Rules,
            Input = _source.Name,
            Columns = TableDifference.ColumnsOf(table, _source.Rules),
            Modes = SourceModes.Of(new Dictionary<string, string>()),
        };
        entry = WithFacts(entry, table) with { OtherNames = name.Others };
        Catalog.RelationOf(entry);
        Catalog = names.WithSchema(Catalog, name).With(entry.Name, entry);
        _declared.Add(table.FullName);
    }

    private void UpdateSource()
    {
        var capture = _source.Capture!;
        var enums = tables.SelectMany(it => it.Columns).Select(it => it.Enum).OfType<NamedType>();
        if (SourceTypes.Changes(capture.Types ?? [], enums, _generation) is [_, ..] types)
            capture = capture with { Types = [.. capture.Types ?? [], .. types] };
        if (!_declared.SetEquals(capture.Declared))
            capture = capture with { Declared = [.. _declared] };
        if (capture != _source.Capture)
            Put(_source with { Capture = capture });
    }
}
