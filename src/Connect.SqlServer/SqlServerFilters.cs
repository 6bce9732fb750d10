using Millrace.Connect.SqlServer.Driver;
using Millrace.Pipelines.Rules.Filters.Syntax;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.SqlServer;

/// <summary>A pipeline's row filters in T-SQL.</summary>
internal sealed class SqlServerFilters : FilterDialect
{
    /// <summary>Follows a text, since even a binary collation ignores trailing spaces.</summary>
    private const string End = ".";

    protected override bool Compares(string type, LogicalKind inEvents) => inEvents switch
    {
        LogicalKind.String => type is "char" or "varchar" or "text" or "uuid",
        _ => inEvents is LogicalKind.Integer or LogicalKind.Decimal or LogicalKind.Boolean or LogicalKind.Date
            or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp,
    };

    protected override string Quote(string column) => TSql.Name(column);

    protected override string IsNull(string quoted) => $"{quoted} IS NULL";

    protected override string ExactText(string quoted) =>
        $"(CONVERT(nvarchar(max), {quoted}) + N'{End}') COLLATE Latin1_General_100_BIN2";

    protected override string TextConstant(string text) => TSql.Text(text + End);

    protected override string InstantConstant(string utc) => $"CAST('{utc} +00:00' AS datetimeoffset)";

    protected override string LocalConstant(string text, LogicalKind kind) =>
        $"CAST('{text}' AS {(kind == LogicalKind.Date ? "date" : "datetime2")})";

    protected override string BooleanConstant(FilterConstant constant) => $"{constant.Number}";

    /// <summary>Events have a datetime in milliseconds, not in thirds of them, and may lack a seventh digit.</summary>
    protected override string ValueOf(ColumnDefinition column)
    {
        var quoted = Quote(column.Name);
        var isCut = column.Type.EndsWith("(7)", StringComparison.Ordinal)
            && column.BaseType?.Contains("(6)", StringComparison.Ordinal) == true;
        return column.Type == "datetime" ? $"CONVERT(datetime2(3), {quoted})"
            : isCut ? $"DATEADD(nanosecond, -(DATEPART(nanosecond, {quoted}) % 1000), {quoted})" : quoted;
    }

    /// <summary>Texts are compared as events have them, so it refuses a constant that no value can equal.</summary>
    protected override string? ProblemOf(ColumnTest test, ColumnDefinition column) => column.Type.Split('(', ')') switch
    {
        ["text" or "ntext"] => $"has the type {column.Type}, whose old values no change has",
        ["uniqueidentifier"] when !Array.TrueForAll(test.Constants, it => IsPrintedUuid(it.Text)) =>
            "must be compared with a uuid in capital letters, with hyphens",
        ["char" or "nchar", var size, _] when test.Constants.Any(it => IsUnpadded(it.Text, size)) =>
            $"is padded with spaces, and must be compared with {size} characters",
        _ => null,
    };

    private static bool IsPrintedUuid(string text) =>
        Guid.TryParseExact(text, "D", out _) && !text.Any(char.IsLower);

    /// <summary>The size counts bytes, so other text than ASCII may fill it with fewer characters.</summary>
    private static bool IsUnpadded(string text, string size) => text.All(char.IsAscii) && $"{text.Length}" != size;
}
