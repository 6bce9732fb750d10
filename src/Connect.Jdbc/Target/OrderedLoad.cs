using System.Security.Cryptography;
using System.Text;
using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Copies;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>
/// Loads a table's first copy in place and in the order of its key, so that a later view can continue. Single use.
/// Invariants:
/// 1. It deletes only keys that the journal changes after the stored watermark's view, so the user's rows stay.
/// 2. Any other row is the same in all views since, so that watermark stays valid through any interruption.
/// </summary>
internal sealed class OrderedLoad(
    Destination destination, PairedTable table, CopyOrder order, TargetWriter target, Loaders loaders)
{
    private const int RangeRows = 10_000;
    private const int MinRows = 4 * RangeRows;

    private readonly CheckedTable _keys = new(CheckedDatabase.Of(order.View, table.SourceDialect),
        new TableName(table.Original.Names.Schema, table.Original.Names.Name),
        [.. table.Columns.Take(table.Keys).Select(key => (key.Source, ValueForm.Text))], table.Keys);

    private readonly Destination _overwriting = destination with { Unparsed = null, MayHaveKeys = true };

    /// <summary>A view loads so many new rows even after its expiry, so that the copy overtakes the inserts.</summary>
    private long _minRows = 1;

    public required ViewLimit Limit { get; init; }

    /// <summary>Null once the table is left to a comparison.</summary>
    public Watermark? Watermark { get; private set; }

    public bool IsPartial { get; private set; }

    public static bool IsLarge(DescribedTable table) => table.Table.EstimatedRows >= MinRows;

    /// <summary>Returns null for a table that needs one view. The target's table must be fitted already.</summary>
    public static async Task<OrderedLoad?> OfAsync(
        DescribedTable table, CopyOrder order, TargetWriter target, Loaders loaders, CancellationToken cancellation)
    {
        var (database, fullName) = (target.Database, table.Table.Names.FullName);
        if (order.Limit is not { } limit || !limit.Tables.TryGetValue(fullName, out var stored)
            || (stored is null && !IsLarge(table)) || !order.View.RunsQueries
            || order.Of(fullName).KeepsExtraRows || order.Filters.ContainsKey(fullName)
            || table.Creation?.Product != TypeMapping.Postgres)
            return null;
        var catalog = new TargetDefinitions(database);
        var name = target.NameOf(table.Table.Names);
        var qualified = name with { Schema = name.Schema ?? await catalog.DefaultSchemaAsync(cancellation) };
        if (await database.DescribeAsync(name, cancellation) is not { } copy
            || (database.Settings.Url.Product == Product.Postgres && !copy.TakesCopy)
            || PairedTable.Of(table, copy, database, target.Context) is not { } paired || !Suits(table, paired)
            || (await database.ReactionsAsync(name, cancellation)).Exists(reaction => reaction.IsForeignKey)
            || await catalog.FindAsync(qualified, cancellation) is not { } definition)
            return null;
        var shape = ShapeOf(paired, definition);
        var start = await database.HasRowsAsync(copy, cancellation) ? stored : new Watermark(limit.View, shape);
        order.Progress.Advance(fullName, 0);
        var inPlace = new Destination(table, Stage: null, UnparsedCopy.Of(paired, order));
        return start?.Shape != shape ? null
            : new OrderedLoad(inPlace, paired, order, target, loaders) { Limit = limit, Watermark = start };
    }

    /// <summary>Returns false if the journal cannot tell which of the loaded rows are still right.</summary>
    public async Task<bool> TryRunAsync(CancellationToken cancellation)
    {
        if (Watermark is not { } start)
            return false;
        var after = start.UpTo?.ToArray();
        if (start.View.Offset < Limit.View.Offset && !await TryRefreshAsync(start.View, after, cancellation))
        {
            Watermark = null;
            return false;
        }
        var hasMore = true;
        for (var rows = 0L; hasMore && (rows < _minRows || !Limit.IsExpired());)
        {
            var ranges = new List<KeyRange>();
            while (hasMore && ranges.Count < loaders.Count)
            {
                var upTo = await _keys.BoundAsync(after, RangeRows, cancellation);
                ranges.Add(new KeyRange(after, upTo));
                hasMore = upTo is not null;
                after = upTo ?? after;
                rows += RangeRows;
            }
            await loaders.ForEachAsync(ranges, LoadRangeAsync, cancellation);
        }
        Watermark = start with { View = Limit.View, UpTo = after };
        IsPartial = hasMore;
        return true;
    }

    /// <summary>The ranges must cover all rows, and a delete must lose no value of a user's column.</summary>
    private static bool Suits(DescribedTable described, PairedTable paired)
    {
        var keys = paired.Columns.Take(paired.Keys).ToList();
        return paired is { SourceHasChildren: false, Keys: > 0 }
            && paired.Copy.IsUniqueKey(described.Key)
            && paired.Copy.Columns.Count(it => !it.IsComputed) == paired.Columns.Count(it => !it.Target.IsComputed)
            && described.Creation?.Table.Columns.All(it => it.NotNull || !described.Key.Contains(it.Name)) == true
            && keys.Select(key => key.Target.Name).SequenceEqual(described.Key)
            && keys.TrueForAll(HasSameText);
    }

    /// <summary>Whether the text of a key in the journal names its row in both databases.</summary>
    private static bool HasSameText(PairedColumn key) => key.Mapped is null
        ? key.Source == key.Target && key.Source is { Kind: LogicalKind.Integer } or { Type: "uuid" }
        : key is { Source.Kind: LogicalKind.Integer, Target.Kind: LogicalKind.Integer }
            or { Source.Type: "uuid", Target.Declared: "char(36)" or "uuid" };

    /// <summary>The ids show a table, column or partition that was dropped in the target and created again.</summary>
    private static string ShapeOf(PairedTable paired, TableDefinition copy)
    {
        var parts = paired.Columns.Select(column => column.Source.Name).Prepend($"{copy.Id} {copy.FullName}")
            .Concat(copy.Columns.Select(column => $"{column.Id} {column.Name} {column.Type}"))
            .Concat((copy.Partitions ?? []).Select(partition => partition.Id));
        return Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', parts))));
    }

    /// <summary>All outdated rows go before any is read again, so that no unique index sees rows of two views.
    /// </summary>
    private async Task<bool> TryRefreshAsync(JournalPosition view, string[]? upTo, CancellationToken cancellation)
    {
        var pipeline = target.NewPipeline();
        var outdated = new ChangedKeys(destination.Table, pipeline);
        if (!await outdated.TryListAsync(ReadJournal(), keys => DeleteAsync(keys, cancellation)))
            return false;
        if (upTo is null)
            return true;
        _minRows += 2 * outdated.Inserts;
        var loaded = _keys.Within(new KeyRange(null, upTo));
        return await new ChangedKeys(destination.Table, pipeline).TryListAsync(ReadJournal(), async keys =>
        {
            await DeleteAsync(keys, cancellation); // An earlier statement may have had the same key.
            await LoadAsync($"{_keys.Among(keys)} AND {loaded}", cancellation);
        });

        IAsyncEnumerable<List<JournalEntry>> ReadJournal() => Limit.ReadAfter(view, cancellation).Select(entries =>
        {
            ReportStep();
            return entries;
        });
    }

    private Task LoadAsync(string condition, CancellationToken cancellation) =>
        loaders.UseAsync(loader => loader.LoadAsync(order, destination, condition, cancellation), cancellation);

    /// <summary>An interrupted view may have loaded some of the range. A plain COPY would fail at those rows.
    /// </summary>
    private Task LoadRangeAsync(KeyRange range, CancellationToken cancellation) => loaders.UseAsync(async loader =>
    {
        var isEmpty = table.SortsAlike && !await KeysIn(loader).HasMoreAsync(range, rows: 0, cancellation);
        await loader.LoadAsync(order, isEmpty ? destination : _overwriting, _keys.Within(range), cancellation);
    }, cancellation);

    private async Task DeleteAsync(IEnumerable<string[]> keys, CancellationToken cancellation)
    {
        await loaders.UseAsync(
            loader => loader.DeleteAsync(table.Copy, KeysIn(loader).Among(keys), cancellation), cancellation);
        ReportStep();
    }

    private CheckedTable KeysIn(Loader loader) => new(CheckedDatabase.Of(loader.Database), table.Copy.Name,
        [.. table.Columns.Take(table.Keys).Select(key => (key.Target, ValueForm.Text))], table.Keys);

    private void ReportStep() => order.Progress.Advance(table.Original.Names.FullName, 0);
}
