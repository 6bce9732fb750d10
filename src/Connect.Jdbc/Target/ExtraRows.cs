using System.Globalization;
using System.Text.Json;
using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Targets;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>Applies the rule for deleting to the rows of a table that its copy lacks or replaces. Single use.</summary>
internal sealed class ExtraRows(Database database, TargetContext context, CopyOrder order, DescribedTable table)
{
    /// <summary>About what a value of a fixed size takes in memory.</summary>
    private const int ValueBytes = 40;

    private readonly ExtraRowLog _log = new(context, table.Table.Names);
    private readonly ExtraRowLog _replacedLog = new(context, table.Table.Names);
    private long _replaced;

    public long Count { get; private set; }

    public bool AreKept => order.Of(FullName).KeepsExtraRows;

    private string FullName => table.Table.Names.FullName;

    private bool FollowsDroppedPartitions => context.Deletions.Policies.Partition is { } chosen
        ? chosen == Verdict.Delete
        : database.Settings.AppliesDrops || !context.Deletions.Defaults.CopyStopsAtDroppedPartition;

    /// <summary>Whether the copy may delete a dropped partition's rows if it has saved them all.</summary>
    private bool SavesDroppedPartitions =>
        context.Deletions is { Defaults.SavesDroppedPartition: true, Policies.Partition: null }
        && !PipelineDefinition.RefusesDrops(context.Config.Given);

    /// <summary>Counts the rows, and saves them unless they are kept. Returns the sets that are to be deleted.
    /// </summary>
    /// <param name="sets">For each set of rows, what follows FROM, up to the end of a condition.</param>
    /// <param name="countAdded">Counts the rows that the copy adds. It is called only if some rows are not saved.
    /// </param>
    /// <exception cref="TableRefusedException">Deleting them needs the user's consent.</exception>
    public async Task<List<string>> ReleaseAsync(
        TableName name, IEnumerable<string> sets, Func<Task<long>> countAdded, CancellationToken cancellation)
    {
        var filled = new List<string>();
        foreach (var rows in sets)
        {
            var count = await CountAsync(rows, cancellation);
            if (count > 0)
                filled.Add(rows);
            Count += count;
        }
        if (AreKept || Count == 0)
            return [];
        if (order.Of(FullName).AsksBeforeDeleting)
            throw ExtraRowLog.AskAfterInterruption(context.Config.Name, FullName, ExtraRowLog.Rows(Count));
        var partition = FollowsDroppedPartitions ? null : order.Of(FullName).DroppedPartition;
        if (partition is not null && !SavesDroppedPartitions)
            throw _log.AskAbout(partition, Count);
        await SaveAsync(_log, name, filled, cancellation);
        if (partition is not null && _log.Saved < Count)
            throw _log.AskAbout(partition, Count);
        if (order.Of(FullName).MayBeOnlyCopy)
            _log.RequireSaved(Count);
        if (_log.Saved < Count && !order.Of(FullName).HasConsent)
            await _log.RequireOwnAsync(order, Count, await countAdded(), cancellation);
        return filled;
    }

    /// <summary>Saves the rows that get other values, if the source may have lost their present ones.</summary>
    /// <param name="rows">What follows FROM, up to the end of a condition.</param>
    /// <exception cref="TableRefusedException">Replacing them needs the user's consent.</exception>
    public async Task ReleaseReplacedAsync(TableName name, string rows, CancellationToken cancellation)
    {
        if (!order.Of(FullName).MayBeOnlyCopy)
            return;
        _replaced += await CountAsync(rows, cancellation);
        if (_replaced > 0)
            await SaveAsync(_replacedLog, name, [rows], cancellation);
        _replacedLog.RequireSaved(_replaced);
    }

    public void Report()
    {
        _log.Report(order, Count);
        _replacedLog.ReportReplaced(_replaced);
    }

    private static long Number(string? text) => long.Parse(text ?? "0", CultureInfo.InvariantCulture);

    /// <summary>A row may be older than a mask, so the values of hidden columns are not saved.</summary>
    private bool IsShown(Column column)
    {
        var listed = context.Source?.ListedNameOf(context.Capture, FullName) ?? FullName;
        var masked = (table.Row?.Fields ?? []).Where(PairedTable.IsAltered).Select(it => it.Name)
            .Concat((table.Creation?.Table.Columns ?? []).Where(it => it.IsMasked).Select(it => it.Name));
        return !column.IsComputed && !masked.Contains(column.Name, StringComparer.OrdinalIgnoreCase)
            && !new TableSelection(context.Capture).Omits(listed, column.Name);
    }

    private async Task SaveAsync(ExtraRowLog log, TableName name, List<string> sets, CancellationToken cancellation)
    {
        var columns = (await database.DescribeAsync(name, cancellation))?.Columns.Where(IsShown).ToList() ?? [];
        foreach (var rows in sets.TakeWhile(_ => columns.Count > 0 && log.FreeBytes > 0))
            await SaveSetAsync(log, columns, rows, cancellation);
    }

    /// <summary>The sizes are read first, because a query's whole result is held in memory.</summary>
    private async Task SaveSetAsync(ExtraRowLog log, List<Column> columns, string rows, CancellationToken cancellation)
    {
        var fixedBytes = columns.Sum(column => column.Name.Length + ValueBytes);
        var size = string.Join(" + ", columns.Select(SizeOf).OfType<string>().Append($"{fixedBytes}"));
        var small = $"FROM {rows} AND {size} <= {ExtraRowLog.MaxRowBytes}";
        var sizes =
            (await QueryAsync($"SELECT SUM(CAST({size} AS decimal(18))), MAX({size}) {small}", cancellation))[0];
        var limit = log.FreeBytes / (Number(sizes[0]) <= log.FreeBytes ? fixedBytes : Number(sizes[1]));
        var query = $"{string.Join(", ", columns.Select(TextOf))} {small}";
        var found = await database.ReadValuesAsync(database.Dialect.SelectFirst((int)limit, query), cancellation);
        var names = columns.ConvertAll(column => column.Name);
        await log.SaveAsync(
            found.Select(row => JsonSerializer.SerializeToUtf8Bytes(names.Zip(row).ToDictionary())), cancellation);
    }

    private string TextOf(Column column) =>
        new StoredColumn(database.Dialect, column.Declared).Expression(database.Dialect.Quote(column.Name));

    private string? SizeOf(Column column) =>
        database.Dialect.PrintedBytes(column, TextOf(column)) is { } bytes ? $"COALESCE({bytes}, 0)" : null;

    private async Task<long> CountAsync(string rows, CancellationToken cancellation) =>
        Number((await QueryAsync($"SELECT COUNT(*) FROM {rows}", cancellation))[0][0]);

    private async Task<List<string?[]>> QueryAsync(string sql, CancellationToken cancellation)
    {
        var rows = await database.QueryAsync(sql, cancellation);
        order.Progress.Advance(FullName, 0);
        return rows;
    }
}
