using Millrace.Connect;

namespace Millrace.Pipelines.Control;

/// <summary>Words the warnings about columns that a target cannot hold exactly.</summary>
public static class ColumnCaveats
{
    /// <summary>One finding for each kind of value, which names all of its columns.</summary>
    /// <param name="columns">Each with the values that the target cannot hold.</param>
    public static IEnumerable<Finding> Of(IEnumerable<(string Table, string Column, string Values)> columns) =>
        columns.GroupBy(column => column.Values, (values, same) => new Finding("column_not_exact",
            $"the target cannot hold {values}: {Names(same.Select(it => (it.Table, it.Column)))}",
            "none is needed unless such a value occurs. It then stops the pipeline, and is never changed silently")
        { Severity = Severity.Hint });

    /// <summary>The warning about generated columns that the log lacks, if there are any.</summary>
    public static IEnumerable<Finding> OfGenerated(IEnumerable<(string Table, string Column)> columns)
    {
        if (Names(columns) is { Length: > 0 } names)
            yield return new Finding("column_left_out",
                $"generated columns are left out, because the source does not publish their values: {names}",
                "compute them in the target")
            { Severity = Severity.Hint };
    }

    /// <summary>The question about times with a digit that the target lacks, if there are any.</summary>
    internal static IEnumerable<Finding> OfSeventhDigits(IEnumerable<(string Table, string Column)> columns)
    {
        if (Names(columns) is { Length: > 0 } names)
            yield return new Finding("time_digits", "the target holds six digits of a second, and these columns have "
                + $"seven: {names}", "give --time-digits 6 to cut the seventh off, except in keys. With --time-digits "
                + "7, a value whose seventh digit is not 0 stops the pipeline");
    }

    /// <summary>One hint for each of a target's caveats, which names all of its columns.</summary>
    internal static IEnumerable<Finding> Merged(IEnumerable<(string Table, string Column, Finding Caveat)> columns) =>
        columns.GroupBy(column => column.Caveat, (caveat, same) => caveat with
        {
            Problem = $"{caveat.Problem}: {Names(same.Select(it => (it.Table, it.Column)))}",
            Severity = Severity.Hint,
        });

    private static string Names(IEnumerable<(string Table, string Column)> columns) => string.Join(", ",
        columns.GroupBy(it => it.Table, it => it.Column, (table, names) => $"{table} ({string.Join(", ", names)})"));
}
