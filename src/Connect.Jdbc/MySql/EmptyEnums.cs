using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.Jdbc.MySql;

/// <summary>
/// An enum has the empty value for what a session without strict mode could not store, and only such a session can
/// write it. Its warnings then show whether it has changed any other value. Pure.
/// </summary>
internal static class EmptyEnums
{
    public const string Mode = "NO_AUTO_VALUE_ON_ZERO,NO_ENGINE_SUBSTITUTION";

    /// <summary>A server keeps at least 64 warnings by default, so an unexpected one is always among them.</summary>
    private const int MaxExpected = 30;

    private const string Truncated = "1265", Deprecated = "1287";

    /// <summary>Divides a step into parts with the same empty columns; null if no row has one.</summary>
    /// <param name="isWayBack">Whether any text may have come from an enum.</param>
    public static List<(Step Step, string[] Columns)>? Split(Step step, bool isWayBack)
    {
        List<int> enums = [.. Enumerable.Range(0, step.Columns.Count).Where(at =>
            step.Columns[at].Logical.Subtype == "enum"
            && (isWayBack || step.Layout.Fields[at].Type.Subtype == "Enum"))];
        if (enums.Count == 0 || !step.Rows.Exists(row => enums.Exists(at => IsEmpty(row, at))))
            return null;

        // Only the last statement of a request leaves its warnings.
        var isOneStatement = step.Operation is Operation.Insert or Operation.Upsert;
        return
        [
            .. from same in step.Rows.GroupBy(row => string.Join(',', enums.Where(at => IsEmpty(row, at))))
               let columns = enums.Where(at => IsEmpty(same.First(), at)).Select(at => step.Columns[at].Name).ToArray()
               let size = columns.Length == 0 ? step.Rows.Count : isOneStatement ? MaxExpected / columns.Length : 1
               from rows in same.Chunk(Math.Max(size, 1))
               select (step with { Rows = [.. rows] }, columns),
        ];
    }

    /// <param name="warnings">The rows of SHOW WARNINGS.</param>
    /// <exception cref="SinkRecordException">Strict mode would have refused another value.</exception>
    public static void RequireOnly(string[] columns, List<string?[]> warnings)
    {
        foreach (var warning in warnings.Where(it => it is not (["Note", ..] or [_, Deprecated, _])))
        {
            if (warning is not [_, Truncated, { } message]
                || !columns.Any(column => message.Contains($"'{column}'", StringComparison.Ordinal)))
                throw new SinkRecordException($"the target would change a value: {warning[^1]}");
        }
    }

    private static bool IsEmpty(Row row, int column) => row.ValueAt(column).Is([]);
}
