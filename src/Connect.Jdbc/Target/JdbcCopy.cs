using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Fitting;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Suspending;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>
/// Copies tables in sessions of its own, and switches to their rows in the pipeline's session. An atomic copy does all
/// in that session, and holds its transaction until the switch.
/// </summary>
internal sealed class JdbcCopy(TargetSessions sessions, TargetWriter target, TargetObjects objects, CopyOrder order)
    : ITableCopy
{
    /// <summary>The code of the finding of a table that gets no rows.</summary>
    public const string Keyless = "table_without_key";

    private readonly TargetSchema _schema = target.NewSchema();

    private readonly Loaders _loaders = order.IsAtomic ? Loaders.InOwnSession(sessions, target)
        : Loaders.Open(sessions, target, target.Database.WritesConcurrently ? order.Jobs : 1);

    private readonly List<TableLoad> _loads = [];

    /// <summary>The tables that are loaded in the order of their keys, by their full names.</summary>
    private readonly Dictionary<string, OrderedLoad> _ordered = [];
    private volatile bool _hasSkippedTable;

    /// <summary>
    /// The cascades of the other tables' changes would miss the rows that are being loaded, and a filtered table's
    /// changes after the view could order its copy again each time.
    /// </summary>
    public bool RunsBesideWrites =>
        order.Filters.Count == 0 && Database is { WritesConcurrently: true, Settings.AppliesCascades: false };

    /// <summary>A followed table would miss the cascades from one that awaits its rows.</summary>
    public bool IsDivisible => !Database.Settings.AppliesCascades;

    public IEnumerable<string> Bounded => _loads.Where(load => load.Bounds is not null).Select(load => load.FullName);

    /// <summary>Small tables end soon by themselves.</summary>
    public bool StopsAtExpiry => _ordered.Count > 0
        && _loads.TrueForAll(load => !OrderedLoad.IsLarge(load.Table) || WatermarkOf(load.FullName) is not null);

    public bool IsPartial => _hasSkippedTable || _ordered.Values.Any(load => load.IsPartial);

    public bool DefersIndexes => order.Limit is not null;

    private Database Database => target.Database;

    private Suspension Suspension => new(Database, order.Tables.Select(NameOf));

    public async Task PrepareAsync(CancellationToken cancellation)
    {
        if (order.IsAtomic && !Database.IsInTransaction)
            await Database.BeginAsync(cancellation);
        Database.IsHeld = order.IsAtomic;
        var copied = order.Tables.Select(table => table.Table.Names.FullName).ToHashSet();
        target.Context.Withdraw(it => it is { Name: Keyless or StepRunner.Incomplete, Table: { } table }
            && copied.Contains(table));
        var own = await target.Claims.ClaimAsync(order, cancellation);
        await _loaders.RegisterAsync(cancellation);
        await Stage.DropAllAsync(Database, cancellation);
        await objects.BeforeCopyAsync(order, cancellation);
        var catalog = new TargetCatalog(Database);
        var present = await catalog.IdsAsync(order.Tables.Select(table => NameOf(table).Schema), cancellation);
        foreach (var table in order.Tables.OrderByDescending(table => table.Table.EstimatedRows))
        {
            var (fullName, name) = (table.Table.Names.FullName, NameOf(table));
            var exists = present.ContainsKey(catalog.KeyOf(name));
            if (exists && order.Archives.Contains(fullName) && GetsOtherKeys(fullName)
                && await Database.HasRowsAsync(name, cancellation))
                throw await new SchemaEditor(Database, target.Context)
                    .RefusedArchiveAsync(fullName, name, cancellation);
            if (LacksKey(table))
                continue;
            _loads.Add(new TableLoad(table, name, order, _loaders)
            {
                // A table that keeps its rows gets earlier changes, which must precede the copied rows.
                MayLoadInPlace = order.Incomplete.Contains(fullName) || (!exists && !order.Of(fullName).KeepsExtraRows),
                IsShared = Database.Settings.SharesTables,
                Extra = new ExtraRows(Database, target.Context, order, table),
                Bounds = exists ? await BoundsAsync(table, cancellation) : null,
            });
        }
        await Suspension.SuspendAsync(cancellation);
        var unfitted = await VersionsOfDividedAsync(cancellation);
        var mirrors = await new VersionTables(Database, target.Context).PrepareAsync(own, target.NameOf, cancellation);
        if (!Database.Settings.SharesTables)
            await FitAsync(mirrors, cancellation);
        target.ReportMigrationsTo(_schema.NoteMigration);
        target.ForgetCatalog();
        await ChooseOrderedAsync(unfitted, cancellation);
        foreach (var table in order.Tables.Where(LacksKey))
            target.Context.Found(WithoutKey(table.Table.Names.FullName));
        foreach (var caveat in TableCaveats.OfEngines(order.Tables))
            target.Context.Found(caveat);
        var keyless = _loads.Where(load => load.Table is { Row: not null, Key.Count: 0 }).Select(it => it.FullName);
        if (keyless.Any() && !order.View.Position.Covers(await order.View.EndAsync(cancellation)))
        {
            foreach (var table in keyless)
                target.Context.Found(TableCaveats.OfOverlap(Database.Settings.Connector, table));
        }
    }

    public Task StageAsync(CancellationToken cancellation) =>
        sessions.RunAsync(token => _loaders.ForEachAsync(_loads, LoadAsync, token), cancellation);

    public Watermark? WatermarkOf(string table) => _ordered.GetValueOrDefault(table)?.Watermark;

    public Task ConfirmAsync(CancellationToken cancellation) => sessions.RunAsync(RequireCommitsAsync, cancellation);

    public Task IndexAsync(CancellationToken cancellation) =>
        sessions.RunAsync(token => _loaders.ForEachAsync(_loads, IndexTableAsync, token), cancellation);

    public Task SwitchAsync(CancellationToken cancellation) => sessions.RunAsync(SwitchAllAsync, cancellation);

    public Task FinishAsync(CancellationToken cancellation) => sessions.RunAsync(FinishAllAsync, cancellation);

    public ValueTask DisposeAsync()
    {
        objects.IsCopying = false;
        target.ReportMigrationsTo(null);
        return _loaders.DisposeAsync();
    }

    /// <summary>The copied rows would then replace unrelated ones.</summary>
    private bool GetsOtherKeys(string table) => order.Missed.Any(it => it.Table.FullName == table && it.ReplacesKeys);

    private bool LacksKey(DescribedTable table) =>
        table is { Row: not null, Key.Count: 0 } && !Database.Settings.TakesKeyless;

    private static Finding WithoutKey(string table) => Finding.Wrong(
        Keyless, table, $"table {table} has no key, so it gets no rows", "give it a primary key in the source");

    private TableName NameOf(DescribedTable table) => target.NameOf(table.Table.Names);

    /// <summary>Returns null unless the order's bounds choose the same rows in both databases.</summary>
    private async Task<string?> BoundsAsync(DescribedTable table, CancellationToken cancellation)
    {
        var name = table.Table.Names.FullName;
        if (order.Of(name).Bounds is not { } bounds || !PartitionBounds.ArePortable(bounds, table.Key)
            || !Database.TakesPartitionBounds || order.Filters.ContainsKey(name)
            || order.Of(name).KeepsExtraRows
            || await Database.DescribeAsync(NameOf(table), cancellation) is not { } copy)
            return null;
        var isAlike = PairedTable.Of(table, copy, Database, target.Context) is { } paired
            && paired.Columns.Take(paired.Keys).All(key => key.Source == key.Target)
            && paired.Columns.Take(paired.Keys).Select(key => key.Target.Name).SequenceEqual(table.Key);
        return isAlike ? $"({bounds})" : null;
    }

    /// <summary>Fitting may empty a table, or replace a column or partition. The table then needs all rows.</summary>
    private async Task FitAsync(CopyOrder own, CancellationToken cancellation)
    {
        var catalog = new TargetDefinitions(Database);
        var bounded = new List<(TableLoad Load, TableName Name, TableDefinition? Before)>();
        foreach (var load in _loads.Where(load => load.Bounds is not null))
        {
            var name = NameOf(load.Table);
            name = name with { Schema = name.Schema ?? await catalog.DefaultSchemaAsync(cancellation) };
            bounded.Add((load, name, await catalog.FindAsync(name, cancellation)));
        }
        await _schema.PrepareAsync(own, cancellation);
        foreach (var (load, name, before) in bounded)
        {
            if (!PartitionBounds.KeepsRows(before, await catalog.FindAsync(name, cancellation))
                || !await Database.HasRowsAsync(name, cancellation))
                load.Bounds = null;
        }
    }

    /// <summary>MySQL's columns have no ids, so only this shows one that was dropped and is fitted again.</summary>
    private async Task<Dictionary<TableLoad, string>> VersionsOfDividedAsync(CancellationToken cancellation)
    {
        var versions = new Dictionary<TableLoad, string>();
        if (!Database.LacksColumnIds)
            return versions;
        foreach (var load in _loads.Where(it => order.Limit?.Tables.GetValueOrDefault(it.FullName) is not null))
            versions[load] = await Database.VersionAsync(NameOf(load.Table), cancellation);
        return versions;
    }

    /// <summary>A watermark needs exact views and a log with the effects of cascades, as PostgreSQL has.</summary>
    private async Task ChooseOrderedAsync(Dictionary<TableLoad, string> unfitted, CancellationToken cancellation)
    {
        if (Database.Settings is not { Mode: InsertMode.Upsert, AppliesCascades: false, Casts.Texts.Count: 0 })
            return;
        var altered = (await VersionsOfDividedAsync(cancellation)).Except(unfitted).Select(it => it.Key);
        foreach (var load in _loads.Except(altered))
        {
            if (await OrderedLoad.OfAsync(load.Table, order, target, _loaders, cancellation) is { } ordered)
                _ordered[load.FullName] = ordered;
        }
    }

    private async Task LoadAsync(TableLoad load, CancellationToken cancellation)
    {
        // The first table always begins, so that each view makes progress.
        if (_ordered.Count > 0 && load != _loads[0] && order.Limit?.IsExpired() == true)
        {
            _hasSkippedTable = true;
            return;
        }
        if (!_ordered.TryGetValue(load.FullName, out var ordered) || !await ordered.TryRunAsync(cancellation))
            await load.RunAsync(cancellation);
        if (!DefersIndexes)
            await IndexTableAsync(load, cancellation);
    }

    private async Task IndexTableAsync(TableLoad load, CancellationToken cancellation)
    {
        if (load.NeedsSwitch)
            return;
        order.Progress.Index(load.FullName);
        await _loaders.UseAsync(loader => _schema.IndexAsync(load.Table, loader.Database, cancellation), cancellation);
    }

    private async Task RequireCommitsAsync(CancellationToken cancellation)
    {
        if (!Database.IsInTransaction)
            await Database.BeginAsync(cancellation);
        if (!order.IsAtomic && await target.Store.CopiedCommitsAsync(cancellation) != _loaders.Commits)
            throw new SinkUnavailableException("the target has lost rows of the copy, or another session writes");
    }

    private async Task SwitchAllAsync(CancellationToken cancellation)
    {
        await RequireCommitsAsync(cancellation);
        await Suspension.SuspendAsync(cancellation);
        foreach (var load in _loads.Where(load => load.NeedsSwitch))
            await load.SwitchAsync(Database, cancellation);
        await target.AcceptCopyAsync(order.Tables.Select(NameOf), cancellation);
        Database.IsHeld = false;
    }

    private async Task FinishAllAsync(CancellationToken cancellation)
    {
        _loads.ForEach(load => load.Extra.Report());
        _loads.ForEach(load => target.Folding.Missing.Forget(load.FullName));
        foreach (var load in _loads.Where(load => load.NeedsSwitch))
        {
            if (load.Repaired > 0)
                target.Context.Repaired(load.FullName, load.Repaired);
            order.Progress.Index(load.FullName);
            await load.DropStageAsync(Database, cancellation);
        }
        await _schema.FinishAsync(cancellation);
        await objects.AfterCopyAsync(order, cancellation);
        await Suspension.SuspendAsync(cancellation);
        target.ForgetCatalog();
    }
}
