using System.Collections.Concurrent;
using System.Globalization;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Copies;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Pipelines.Targets;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>Keys whose rows differ, as a condition for each database, and how many rows each has.</summary>
internal sealed record DifferingRange(string InSource, long SourceRows, string InTarget, long TargetRows);

/// <summary>Compares a view with a table that stands still, by checksums of key ranges. Single use.</summary>
internal sealed class RangeComparison(PairedTable table, CopyOrder order, Loaders loaders)
{
    private const int RangeRows = 10_000;

    private readonly CheckedTable _source = new(CheckedDatabase.Of(order.View, table.SourceDialect),
        new TableName(table.Original.Names.Schema, table.Original.Names.Name),
        [.. table.Columns.Select((column, i) => (column.Source, column.FormAs(isKey: i < table.Keys)))], table.Keys)
    {
        HasChildren = table.SourceHasChildren,
        Filter = order.Filters.GetValueOrDefault(table.Original.Names.FullName),
    };

    private readonly ConcurrentQueue<DifferingRange> _differing = [];
    private long _targetRows;
    private volatile bool _isUnusable;

    private string FullName => table.Original.Names.FullName;

    /// <summary>Returns null if checksums cannot tell which rows are equal.</summary>
    public async Task<List<DifferingRange>?> RunAsync(CancellationToken cancellation)
    {
        if (!order.View.RunsQueries || table.Columns.Any(column => column.Mapped?.IsComparable == false))
            return null;
        await loaders.ForEachAsync(await RangesAsync(cancellation),
            (range, token) => loaders.UseAsync(it => CompareAsync(range, it.Database, token), token), cancellation);
        if (!_isUnusable && !table.SortsAlike)
            await loaders.UseAsync(loader => CheckDisjointAsync(loader.Database, cancellation), cancellation);
        return _isUnusable ? null : [.. _differing];
    }

    private async Task<List<KeyRange>> RangesAsync(CancellationToken cancellation)
    {
        if (table.Keys == 0)
            return [new KeyRange(null, null)];
        var ranges = new List<KeyRange>();
        string[]? after = null;
        do
        {
            ranges.Add(new KeyRange(after, await _source.BoundAsync(after, RangeRows, cancellation)));
            order.Progress.Advance(FullName, 0);
            after = ranges[^1].UpTo;
        }
        while (after is not null);
        return ranges;
    }

    private async Task CompareAsync(KeyRange range, Database database, CancellationToken cancellation)
    {
        if (_isUnusable)
            return;
        var columns = table.Columns.Select((column, i) => (column.Target, column.FormAs(isKey: i < table.Keys)));
        var target = new CheckedTable(CheckedDatabase.Of(database), table.Copy.Name, [.. columns], table.Keys)
        {
            HasChildren = table.Copy.HasChildren,
        };
        try
        {
            var sums = await Task.WhenAll(
                _source.ChecksumAsync(range, cancellation), target.ChecksumAsync(range, cancellation));
            var (original, copy) = (sums[0], sums[1]);
            Interlocked.Add(ref _targetRows, copy.Rows);
            if (original != copy)
                _differing.Enqueue(new(_source.Within(range), original.Rows, target.Within(range), copy.Rows));
            order.Progress.Advance(FullName, original == copy ? original.Rows : 0);
            if (order.Pace is { } pace)
                await pace.PassAsync(original.Rows, cancellation);
        }
        catch (Exception e) when (e is ConnectorException or FormatException)
        {
            _isUnusable = true; // The target's key has no such value as the bound, or the table has row security.
        }
    }

    /// <summary>
    /// The ranges cover all keys in any order. In another order than the source's they may overlap, and then a row of
    /// an equal range would be deleted for a differing one.
    /// </summary>
    private async Task CheckDisjointAsync(Database database, CancellationToken cancellation)
    {
        var count = await database.QueryAsync(
            $"SELECT COUNT(*) FROM {database.Dialect.RowsOf(table.Copy)}", cancellation);
        _isUnusable = long.Parse(count[0][0]!, CultureInfo.InvariantCulture) != _targetRows;
    }
}
