using System.Collections.Concurrent;
using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sources;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>
/// Gives a target's tables the definitions of a view, for one copy. No transaction may be open during a call.
/// 1. Every step follows from the target's catalog, so an interrupted copy can be ordered again.
/// 2. Only what has come from the source is dropped, and data only with the user's consent.
/// </summary>
/// <param name="store">Holds texts in the target, and writes them in the open transaction if there is one.</param>
internal sealed class TargetSchema(
    Database database, TargetContext context, Func<JournalTable, TableName> nameOf, IOriginStore store)
{
    /// <summary>How many small tables get their foreign keys in one transaction, which keeps its locks.</summary>
    private const int TablesAtOnce = 20;

    private readonly SchemaEditor _editor = new(database, context);

    /// <summary>An editor for each session that builds indexes, because each new one would query the catalog.</summary>
    private readonly ConcurrentDictionary<Database, SchemaEditor> _indexers = [];
    private readonly TargetDefinitions _catalog = new(database);
    private readonly TopicNaming _topics = new(context.Capture);

    /// <summary>The followed and copied tables that have definitions, by their full names.</summary>
    private readonly Dictionary<string, TableDifference> _tables = [];
    private readonly HashSet<string> _copied = [];

    /// <summary>
    /// The definitions that tables have got during the copy; null for a name that is gone. They are not stored, because
    /// an interrupted copy gets a later view.
    /// </summary>
    private readonly Dictionary<string, Migration?> _later = [];

    /// <summary>The small tables that this copy has created, as they are until they get their indexes.</summary>
    private ConcurrentDictionary<TableName, TableDefinition> _smallAndNew = [];

    /// <summary>Their names, also afterwards.</summary>
    private HashSet<TableName> _created = [];
    private MissedTables? _missed;
    private DefinedTypes? _types;
    private ICopyProgress? _progress;

    private FollowedTables Followed => new(store);

    private KeptObjects Kept => field ??= new(database, context, Followed);

    /// <summary>What the session's migrator needs, so that a later copy knows what it has done.</summary>
    public StreamedTables ForStream() =>
        new(database, Followed, NameOf) { Altered = context.Altered, Deletions = context.Deletions, Kept = Kept };

    /// <summary>Afterwards each table has its columns and its key. Documents make their own tables.</summary>
    /// <exception cref="TableRefusedException">A table needs the user.</exception>
    public async Task PrepareAsync(CopyOrder order, CancellationToken cancellation)
    {
        _progress = order.Progress;
        (_editor.Archives, _editor.Partial) = (order.Archives, order.Partial.ToHashSet());
        _copied.UnionWith(order.Tables.Select(table => table.Table.Names.FullName));
        var wanted = await WantedTables.OfAsync(
            database, [.. order.Tables, .. await OthersAsync(order, cancellation)], nameOf, cancellation);
        if (wanted.Collision(database.IgnoresCaseOfTables) is var (second, problem))
            throw _editor.Refused(second, problem, "give one another name with --rename, or",
                "--exclude", CommandOption.PatternOf(second));
        new LaterDefinitions(database, _editor, context).Check(order, wanted);
        foreach (var warning in order.Missed.SelectMany(database.Settings.Casts.LostIn))
            context.Found(warning);
        var ruled = new RuledTables(database, _editor, Followed);
        await FollowMissedAsync(await ruled.RenameAsync(order, wanted, cancellation), cancellation);
        await ruled.UnlinkAsync(wanted, cancellation);
        var known = await Followed.ReadAsync(wanted.All.ConvertAll(table => table.Name), cancellation);
        foreach (var table in wanted.All.Where(IsForeign))
            known.Remove(table.Name);
        await RequireNoneKeptAsync(wanted, cancellation);
        await RequireDistinctNamesAsync(order, wanted, known, cancellation);
        var defined = wanted.All.FindAll(table => table.Definition is not null);
        var typed = from table in defined
                    where _copied.Contains(table.FullName) && table.Definition is { Uses: [_, ..] }
                    select new TypedTable(table, table.Definition!, known.GetValueOrDefault(table.Name)?.Source)
                    {
                        UsersTypes = UsersTypesOf(table, known.GetValueOrDefault(table.Name), order),
                    };
        _types = new DefinedTypes(database, _editor, [.. typed], defined);
        await _types.PrepareAsync(cancellation);
        var found = defined.Count == 0 ? [] : await _catalog.ReadAsync(defined.Select(it => it.Name), cancellation);
        foreach (var table in defined)
            _tables[table.FullName] = new TableDifference(table, table.WithOwner(WithoutKept(table, FormerOf(table)),
                known.GetValueOrDefault(table.Name), found.GetValueOrDefault(table.Name)), database.Dialect)
            {
                GetsKeyLast = LateKeys.Suits(table, order, database.Settings),
            };
        await RequireFreeColumnsAsync(order, wanted, known, cancellation);
        RequireFittingTypes(found);
        var smallAndNew = defined.FindAll(table => _copied.Contains(table.FullName) && !found.ContainsKey(table.Name)
            && table is { Described.Table.EstimatedRows: < LateKeys.MinRows, Definition.Ancestors: null });
        var fitting = new DefinedTables(database, _editor, Followed, _tables.Values, found);

        // The pipeline's own tables come first, because they may have to give up names.
        foreach (var table in wanted.All.Where(it => _copied.Contains(it.FullName))
            .OrderBy(it => IsForeign(it) || !found.ContainsKey(it.Name)))
        {
            if (IsForeign(table) && (table.Definition is null || found.ContainsKey(table.Name)))
                await _editor.RequireUnusedAsync(table.FullName, table.Name, cancellation);
            if (database.Settings.Documents == DocumentMode.Whole && order.Incomplete.Contains(table.FullName)
                && !known.ContainsKey(table.Name))
                await RememberColumnsAsync(table, cancellation);
            await (_tables.TryGetValue(table.FullName, out var difference)
                ? fitting.PrepareAsync(difference, known.GetValueOrDefault(table.Name), cancellation)
                : PrepareFromRowAsync(table, known.GetValueOrDefault(table.Name), order.Missed, cancellation));
            order.Progress.Advance(table.FullName, 0);
        }
        if (smallAndNew.Count > 1) // Planning the catalog's query costs more than reading one table.
            _smallAndNew = new(await _catalog.ReadAsync(smallAndNew.Select(it => it.Name), cancellation));
        _created = [.. _smallAndNew.Keys];

        bool IsForeign(WantedTable table) => order.Foreign.Contains(table.FullName)
            && known.GetValueOrDefault(table.Name)?.Source.FullName != table.FullName;

        FollowedTable? FormerOf(WantedTable table) => IsForeign(table) || table.Described.Creation is not { } creation
            ? null
            : DefinedTypes.WithTypesOf(found.GetValueOrDefault(table.Name),
                Lineage.Of(creation.Table, known.GetValueOrDefault(table.Name), order.Missed,
                    found.GetValueOrDefault(table.Name)?.Columns.Select(column => column.Name) ?? []));
    }

    /// <summary>Adds the missing indexes of a table that has its rows. Tables may run at once.</summary>
    public async Task IndexAsync(DescribedTable table, Database connection, CancellationToken cancellation)
    {
        var name = table.Table.Names.FullName;
        if (!_tables.TryGetValue(name, out var difference)
            || !(difference.GetsKeyLast
                || difference.Wanted.AllParts.Any(part => IsIndex(part) && !difference.Parts.IsEarly(part))))
            return;
        var editor = _indexers.GetOrAdd(connection, session => new SchemaEditor(session, context));
        if (_smallAndNew.TryRemove(difference.Name, out var created))
            await editor.CompleteAtOnceAsync([(name, difference.Additions(created, IsIndex))], cancellation);
        else if (await new TargetDefinitions(connection).FindAsync(difference.Name, cancellation) is { } present)
            await editor.CompleteAsync(name, difference.Additions(present, IsIndex), cancellation);

        static bool IsIndex(PartDefinition part) => part.IsUnique || part.Role is PartRole.Index or PartRole.Exclusion;
    }

    /// <summary>Notes a migration that the stream has applied, which may add or drop a foreign key to a copied table.
    /// </summary>
    public void NoteMigration(Migration migration)
    {
        if (migration.Before is { } before)
            _later[before.FullName] = null;
        if (migration.After is { } after)
            _later[after.FullName] = new Migration(migration.Product, null, after);
    }

    /// <summary>Adds all that is missing. Foreign keys come last, because they need other tables' indexes.</summary>
    public async Task FinishAsync(CancellationToken cancellation)
    {
        if (_missed is not null)
            await _missed.ForgetAsync(cancellation);
        if (_types is not null)
            await _types.FinishAsync(cancellation);
        await TakeLaterDefinitionsAsync(cancellation);
        var parents = _tables.Values.Where(IsCopied).Select(table => table.Name.Name).ToHashSet();
        var tables = _tables.Values.Where(it => IsCopied(it) || it.Wanted.AllParts.Any(RefersToCopy)).ToList();
        var found = tables.Count == 0 ? [] : await _catalog.ReadAsync(tables.Select(it => it.Name), cancellation);
        tables.RemoveAll(table => !found.ContainsKey(table.Name));

        // After a swap, the old table's key gives up its name before the new one takes it.
        var keys = tables.ToLookup(table => table.Wanted.KeyPart?.BareName);
        foreach (var table in tables.Where(IsCopied).OrderByDescending(
            table => found[table.Name].AllParts.Any(part => keys[part.BareName].Any(other => other != table))))
        {
            // The constraints that its parents have just got are its own too.
            if (table.Wanted.Ancestors is not null && await _catalog.FindAsync(table.Name, cancellation) is { } child)
                found[table.Name] = child;
            await CompleteAsync(table, table.Steps(table.Tightening(found[table.Name])));
            await CompleteAsync(table, table.Additions(found[table.Name], part => part.Parent is null));
        }

        var links = tables.Where(it => _created.Contains(it.Name))
            .Select(it => (it.Table.FullName, Steps: it.Additions(found[it.Name], part => part.Parent is not null)));
        foreach (var some in links.Where(it => it.Steps.Count > 0).Chunk(TablesAtOnce))
            await _editor.CompleteAtOnceAsync(some, cancellation);

        // A table that has followed the source meanwhile may be ahead of the view.
        foreach (var table in tables.Where(it => !_created.Contains(it.Name)))
            await CompleteAsync(table, IsCopied(table) ? table.Additions(found[table.Name], it => it.Parent is not null)
                : table.Additions(found[table.Name], RefersToCopy).ConvertAll(it => it with { IsOptional = true }));

        bool IsCopied(TableDifference table) => _copied.Contains(table.Table.FullName);

        bool RefersToCopy(PartDefinition part) => part.Parent is { } parent && parents.Contains(parent.Name);

        async Task CompleteAsync(TableDifference table, List<MigrationStep> steps)
        {
            await _editor.CompleteAsync(table.Table.FullName, steps, cancellation);
            if (IsCopied(table))
                _progress?.Advance(table.Table.FullName, 0);
        }
    }

    /// <summary>Replaces the view's definitions of the tables that have followed migrations during the copy.</summary>
    private async Task TakeLaterDefinitionsAsync(CancellationToken cancellation)
    {
        var migrated = new List<DescribedTable>();
        foreach (var (name, creation) in _later.Where(it => !_copied.Contains(it.Key)))
        {
            _tables.Remove(name);
            if (creation is { After: { } now })
                migrated.Add(new(new ViewTable(NamesOf(now.Schema, now.Name), 0), Row: null, now.Key, creation));
        }
        if (migrated.Count == 0)
            return;
        var parents = _tables.Where(it => _copied.Contains(it.Key)).Select(it => it.Value.Table.Original);
        var wanted = await WantedTables.OfAsync(database, [.. parents, .. migrated], nameOf, cancellation);
        foreach (var table in wanted.All.Where(it => !_copied.Contains(it.FullName)))
            _tables[table.FullName] = new TableDifference(table, former: null, database.Dialect);
    }

    private static IReadOnlyList<UsedObject> UsersTypesOf(WantedTable table, FollowedTable? known, CopyOrder order) =>
        known switch
        {
            null when table.MayBeUsers && order.Incomplete.Contains(table.FullName) => table.Definition?.Uses ?? [],
            { IsPrepared: true, Source.Uses: { } followed } => followed,
            _ => [],
        };

    private FollowedTable? WithoutKept(WantedTable table, FollowedTable? former) =>
        former is not null && _copied.Contains(table.FullName) && table.Described.Creation is { } creation
            ? former with { Source = Kept.Disown(former.Source, creation.Table) }
            : former;

    /// <summary>Not even --adopt gives a kept table to the source's next table of its name.</summary>
    private async Task RequireNoneKeptAsync(WantedTables wanted, CancellationToken cancellation)
    {
        var kept = await Followed.KeptAsync(wanted.All.ConvertAll(table => table.Name), cancellation);
        foreach (var table in wanted.All.Where(it => _copied.Contains(it.FullName) && kept.Contains(it.Name)))
        {
            if (await database.DescribeAsync(table.Name, cancellation) is not null)
                throw new TableRefusedException(table.FullName,
                    $"the source has a new table {table.FullName}, but the target keeps the dropped {table.Name}")
                {
                    Remedy = "rename or drop that table in the target, and run "
                        + Remedy.Resume(database.Settings.Connector),
                };
        }
    }

    private async Task RequireDistinctNamesAsync(CopyOrder order, WantedTables wanted,
        Dictionary<TableName, FollowedTable> known, CancellationToken cancellation)
    {
        var copied = wanted.All.FindAll(table => _copied.Contains(table.FullName));
        foreach (var table in copied)
            _editor.RequireNone(table.FullName, CaseConflicts.Collisions(database, table));
        if (copied.FindAll(table => !known.ContainsKey(table.Name)) is not [_, ..] added)
            return;
        var schema = await _catalog.DefaultSchemaAsync(cancellation);
        var names = order.View.Tables.Select(it => nameOf(it.Names))
            .Select(name => name with { Schema = name.Schema ?? schema });
        var twins = await CaseConflicts.ReadAsync(database, names, cancellation);
        foreach (var table in added)
            _editor.RequireNone(table.FullName, twins.Check(table));
    }

    private async Task RequireFreeColumnsAsync(CopyOrder order, WantedTables wanted,
        Dictionary<TableName, FollowedTable> known, CancellationToken cancellation)
    {
        var taken = new TakenColumns(database, order);
        foreach (var table in wanted.All.Where(it => _copied.Contains(it.FullName)))
            _editor.RequireNone(
                table.FullName, await taken.CheckAsync(table, known.GetValueOrDefault(table.Name), cancellation));
    }

    private void RequireFittingTypes(Dictionary<TableName, TableDefinition> found)
    {
        foreach (var (name, table) in _tables.Where(it => _editor.Partial.Contains(it.Key)))
        {
            if (!found.TryGetValue(table.Name, out var present) || !table.KeepsColumns(present))
                throw SchemaEditor.NeedsAllRows(name);
        }
        var conflicts = _tables.Values.Where(it => _copied.Contains(it.Table.FullName) && found.ContainsKey(it.Name))
            .SelectMany(it => it.TypeConflicts(found[it.Name]), (it, finding) => (it.Table.FullName, Finding: finding))
            .ToList();
        if (conflicts is [var first, ..])
            _editor.RequireNone(first.FullName, conflicts.Select(it => it.Finding));
    }

    private TableName NameOf(string schema, string table) => nameOf(NamesOf(schema, table));

    private JournalTable NamesOf(string schema, string table) =>
        new($"{schema}.{table}", schema, table, _topics.TopicOf(schema, table));

    /// <summary>The tables that are not copied, whose foreign keys may refer to one that is.</summary>
    private async Task<IReadOnlyList<DescribedTable>> OthersAsync(CopyOrder order, CancellationToken cancellation)
    {
        List<ViewTable> others = [.. order.View.Tables.Where(
            table => order.Current.Contains(table.Names.FullName) && !_copied.Contains(table.Names.FullName))];
        return others.Count > 0 && order.Tables.Any(table => table.Creation is not null)
            ? await order.View.DescribeAsync(others, cancellation) : [];
    }

    private async Task FollowMissedAsync(CopyOrder order, CancellationToken cancellation)
    {
        if (!database.Settings.FollowsMigrations || order.Missed.Count + order.Dropped.Count == 0)
            return;
        var standard = await _catalog.DefaultSchemaAsync(cancellation);
        _missed = new MissedTables(database, _editor, store, (schema, table) => Qualified(NameOf(schema, table)))
        {
            Kept = Kept,
            Replaced = new ReplacedTables(
                context, order, context.Deletions with { AllowsDrops = database.Settings.AppliesDrops }),
            Found = context.Found,
        };
        await _missed.FollowAsync(order, cancellation);

        TableName Qualified(TableName name) => name with { Schema = name.Schema ?? standard };
    }

    /// <summary>The columns that a collection's table has before its first document are the user's.</summary>
    private async Task RememberColumnsAsync(WantedTable table, CancellationToken cancellation)
    {
        var (names, existing) = (table.Described.Table.Names, await database.DescribeAsync(table.Name, cancellation));
        var columns = (existing?.Columns ?? []).Select(column => column.Definition);
        var prepared = new TableDefinition(names.Schema, names.Name, [.. columns], []);
        await Followed.WriteAsync(
            table.Name, new(prepared, []) { IsPrepared = existing is not null, Fields = [] }, cancellation);
    }

    private async Task PrepareFromRowAsync(
        WantedTable table, FollowedTable? known, IReadOnlyList<Migration> missed, CancellationToken cancellation)
    {
        if (table.Described.Row is not { } row)
            return;
        var source = RowTables.SourceOf(database, table.Described, row);
        var existing = await database.DescribeAsync(table.Name, cancellation);
        var former = Lineage.Of(source, known, missed, existing?.Columns.Select(column => column.Name) ?? []).Source;
        var migration = RowTables.MigrationOf(database, Kept.Disown(former, source), source, existing);
        var plan = new RowPlan(migration, table.Name, existing, database, row);
        var schema = await _catalog.SchemaCreationAsync(database.Settings.Tenancy.TargetSchema, cancellation);
        await _editor.AtomicallyAsync(async () =>
        {
            await _editor.RunAsync(table.FullName, table.Name, [.. schema, .. plan.Steps()], cancellation);
            await Followed.WriteAsync(table.Name, new FollowedTable(source, []), cancellation);
        }, cancellation);
    }
}
