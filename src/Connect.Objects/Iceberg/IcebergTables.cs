using Millrace.Connect.Objects.Columns;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>A pipeline's tables in a catalog. A table keeps its identity, properties and history in a load.</summary>
internal sealed class IcebergTables(RestCatalog catalog, TableSettings settings, SinkContext context) : ISinkTables
{
    public TargetLimits Limits => IcebergScheme.Declared;

    public async Task<ITableLoad> BeginLoadAsync(SinkTable table, LoadOrder order, CancellationToken cancellation)
    {
        var name = NameOf(table);
        var stored = await FindAsync(table, cancellation);
        CheckLayout(stored, order.Layout);
        if (ColumnsOf(table) is not { } wanted || (stored is null && !settings.Creates)
            || table.RetainedColumns is not [])
            return new UpsertingLoad(name, stored, catalog, settings, context)
            {
                Source = table,
                KeepsRows = order.KeepsRows,
            };
        stored ??= await CreateAsync(table, wanted, order, cancellation);
        var shape = wanted.Replacing(stored, order.IsFirst, UsersColumnsOf(stored, table));
        if (SourceColumns.FindLostLayout(stored, shape) is { } column)
            throw new SinkRecordException($"table {name} is partitioned or sorted by column {column}, which the source "
                + "has renamed, dropped or changed. First give the column its new name in Iceberg, or drop that table "
                + "and correct any partition-by in the target's URL");
        return new ReplacingLoad(stored, shape, catalog, settings) { Source = table, Order = order };
    }

    /// <summary>The writer widens a column at the first row that needs it.</summary>
    public async Task<string?> ExtendAsync(SinkTable table, StoreLayout? layout, CancellationToken cancellation)
    {
        if (ColumnsOf(table) is not { } wanted || table.Row is not { Fields.Count: var width } row || !settings.Creates)
            return "the target's URL sets id columns, or turns off the creation or evolution of tables";
        var stored = await FindAsync(table, cancellation)
            ?? await CreateAsync(table, wanted, new LoadOrder(Version: 0) { Layout = layout }, cancellation);
        CheckLayout(stored, layout);
        var root = stored.Root;
        if (!table.Key.Select(name => Find(name)?.Id ?? -1).ToHashSet().SetEquals(stored.IdentifierIds))
            return $"its identifier fields are not {string.Join(", ", table.Key)}";
        if (ConflictOf(root, wanted.Root, (old, now) => old.Kind != now.Kind || LacksScale(old, now)) is { } conflict)
            return conflict;
        if (Evolution.Added(root, new Struct(row, new Value[width]), settings.NewColumns) is { } wider
            && !await Evolution.CommitAsync(catalog, stored, wider, cancellation))
            throw new SinkUnavailableException($"another source has changed the columns of table {stored.Name}");
        return null;

        Column? Find(string name) => root.IndexOfField(name) is >= 0 and var at ? root.Children[at] : null;
    }

    /// <summary>The writer makes each widening that Iceberg allows.</summary>
    public async Task<string?> WidenAsync(SinkTable table, CancellationToken cancellation) =>
        ColumnsOf(table) is { } wanted && await FindAsync(table, cancellation) is { } stored
            ? ConflictOf(stored.Root, wanted.Root, LacksScale) : null;

    public Task<bool> CanFillAsync(SinkTable table, SinkRecord values, CancellationToken cancellation) =>
        Task.FromResult(ColumnsOf(table) is not null);

    public async Task<bool> TryAlterAsync(SinkTable table, Migration migration, CancellationToken cancellation)
    {
        if (await FindAsync(table, cancellation) is not { } stored
            || ColumnsOf(table)?.Altering(stored, migration) is not { } shape
            || SourceColumns.FindLostLayout(stored, shape) is not null)
            return false;
        if (table.Fill is { } fill)
            return await new TableFill(stored, shape, catalog, settings).TryRunAsync(fill, cancellation);
        return shape.SchemaId == stored.SchemaId
            || await WidenedBounds.CommitAsync(catalog, stored, shape, cancellation);
    }

    public async Task<List<string>?> UsersColumnsAsync(SinkTable table, CancellationToken cancellation) =>
        await FindAsync(table, cancellation) is { } stored ? [.. UsersColumnsOf(stored, table).Select(it => it.Name)]
            : [];

    public async Task<string?> UsersPartAsync(SinkTable table, bool allowsDrops, CancellationToken cancellation) =>
        await FindAsync(table, cancellation) switch
        {
            { } stored when stored.NamedSnapshots.Count() > 1 => "your tags or branches",
            { } stored when stored.LayoutIds.Any() => "your partitions or sort order",
            { } stored when stored.Snapshots.Count() > 1 && !allowsDrops => "the earlier snapshots",
            _ => null,
        };

    /// <summary>The former topic's offset would count as that of another writer, which forbids truncates.</summary>
    public async Task<bool> TryRenameAsync(SinkTable table, SinkTable renamed, CancellationToken cancellation)
    {
        var name = NameOf(renamed);
        if (!ReplacesTable(table) || !ReplacesTable(renamed) || settings.Branch(NameOf(table)) != settings.Branch(name)
            || !await catalog.TryRenameAsync(NameOf(table), name, cancellation))
            return false;
        await catalog.RemovePropertiesAsync(name, [TableOffsets.KeyOf(context.Name, table.Partition)], cancellation);
        return true;
    }

    public async Task DropAsync(SinkTable table, CancellationToken cancellation)
    {
        if (await FindAsync(table, cancellation) is { } stored)
            await catalog.DropAsync(stored.Name, purges: !Expiry.KeepsFiles(stored), cancellation);
    }

    public async Task<long?> NextVersionAsync(SinkTable table, CancellationToken cancellation) =>
        ReplacesTable(table) && await FindAsync(table, cancellation) is { } stored
            ? TableOffsets.NextOfHead(stored, TableOffsets.KeyOf(context.Name, table.Partition)) : null;

    private static bool LacksScale(Column old, Column now) =>
        old.Kind == LogicalKind.Decimal && now.Kind == LogicalKind.Decimal && old.Type.Scale < now.Type.Scale;

    private static string? ConflictOf(Column stored, Column wanted, Func<Column, Column, bool> conflicts)
    {
        var clauses =
            from column in wanted.Children
            let at = stored.IndexOfField(column.Name)
            where at >= 0 && conflicts(stored.Children[at], column)
            select $"its column {column.Name} is {stored.Children[at].Type}, and this source needs {column.Type}";
        return string.Join("; ", clauses) is [_, ..] all ? all : null;
    }

    private static IEnumerable<Column> UsersColumnsOf(Table stored, SinkTable table) =>
        table.Written?.Select(stored.Root.IndexOfField).ToHashSet() is { } written
            ? stored.Root.Children.Where((_, at) => !written.Contains(at)) : [];

    private void CheckLayout(Table? stored, StoreLayout? wanted)
    {
        if (wanted is null || stored is null || stored.LayoutIds.Any())
            return;
        context.Found?.Invoke(new Finding(StoreLayout.NotApplied, StoreLayout.KeptIn(stored.Name), StoreLayout.Recreate)
        { Severity = Severity.Hint });
    }

    private string NameOf(SinkTable table) => settings.OfTopic(table.Topic)[0];

    private Task<Table?> FindAsync(SinkTable table, CancellationToken cancellation) =>
        catalog.LoadAsync(NameOf(table), settings.Branch(NameOf(table)), cancellation);

    private async Task<Table> CreateAsync(
        SinkTable table, SourceColumns wanted, LoadOrder order, CancellationToken cancellation)
    {
        var name = NameOf(table);
        var creation = settings.Creation(name, wanted.Root, table.Key, order.Layout);
        creation["properties"]?[SourceColumns.DerivedProperty] = "true";
        if (await TakenLocationAsync(table, order, cancellation) is { } taken)
            creation["location"] = $"{taken}-{order.Version}";
        await catalog.CreateAsync(name, creation, cancellation);
        return await FindAsync(table, cancellation) ?? throw new SinkUnavailableException($"table {name} was dropped");
    }

    /// <summary>
    /// A renamed table keeps its folder, which a catalog may also give to a new table of the former name. A removal of
    /// orphan files in either table would then delete the other's files. Returns that folder; null if there is none.
    /// </summary>
    private async Task<string?> TakenLocationAsync(SinkTable table, LoadOrder order, CancellationToken cancellation)
    {
        foreach (var topic in order.Namesakes)
        {
            if (await FindAsync(table with { Topic = topic }, cancellation) is { Location: var location }
                && location.Split('/')[^1] == NameOf(table).Split('.')[^1])
                return location;
        }
        return null;
    }

    /// <summary>Configured id columns may not be unique in the source.</summary>
    private bool ReplacesTable(SinkTable table) => settings.Evolves && settings.IdColumns(NameOf(table)).Count == 0;

    /// <summary>Null unless the table gets the source's columns and key.</summary>
    private SourceColumns? ColumnsOf(SinkTable table) => table.Row is { } row && ReplacesTable(table)
        && IcebergTypes.Known(settings.NewColumns.Of("", row, default)) is { } root ? new(root, row, table.Key) : null;
}
