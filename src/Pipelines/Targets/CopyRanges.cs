using Millrace.Connect.Copying;

namespace Millrace.Pipelines.Targets;

/// <summary>Divides a table into the ranges that a copy's jobs load.</summary>
internal static class CopyRanges
{
    /// <summary>Fewer rows do not repay a session of their own.</summary>
    private const int MinRangeRows = 20_000;

    /// <summary>Bounds what an interruption loses of a range that is one transaction.</summary>
    private const int MaxRangeRows = 250_000;

    /// <summary>Returns the ranges' conditions. A single null stands for all rows.</summary>
    public static async Task<IReadOnlyList<string?>> OfAsync(
        ISourceSnapshot view, DescribedTable table, int jobs, CancellationToken cancellation)
    {
        var rows = table.Table.EstimatedRows;
        var ranges = (int)Math.Max(rows / MaxRangeRows, Math.Min(rows / MinRangeRows, jobs));

        // Documents change their table's columns, which only one session at a time can decide.
        return ranges < 2 || table.Row is null ? [null] : await view.SplitAsync(table.Table, ranges, cancellation);
    }
}
