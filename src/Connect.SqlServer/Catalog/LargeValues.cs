using Millrace.Connect.Cdc.Rules;

namespace Millrace.Connect.SqlServer.Catalog;

/// <summary>The option max text repl size, above which the application's writes to a captured column fail. Pure.
/// </summary>
/// <param name="limit">In bytes; null without one.</param>
internal sealed class LargeValues(long? limit, DatabaseState state, bool isRds)
{
    private const string Lifting = "EXEC sp_configure 'max text repl size', -1; RECONFIGURE;";

    private string? OtherRemedy =>
        state.IsAzureSql ? "leave the large columns out with @captured_column_list, and exclude them"
        : isRds ? "set max text repl size (b) to 2147483647 in the DB parameter group" : null;

    public IEnumerable<Finding> Findings(IEnumerable<ListedTable> tables)
    {
        if (tables.Where(IsLimited).Select(listed => listed.Table.FullName).ToList() is [_, ..] names)
            yield return new("max_text_repl_size", "with CDC, a statement of the application fails if it writes more "
                + $"than {limit} bytes into a large column of {NameList.Of(names)}", OtherRemedy ?? Lifting)
            { Severity = Severity.Hint };
    }

    /// <summary>What must precede the statement that enables CDC for a table; empty if nothing must.</summary>
    public string Before(ListedTable table) =>
        !IsLimited(table) ? "" : OtherRemedy is { } advice ? $"/* First {advice}. */ " : $"{Lifting} ";

    private bool IsLimited(ListedTable table) => limit is not null && table.HasLargeColumns;
}
