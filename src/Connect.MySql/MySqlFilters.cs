using System.Text;
using Millrace.Pipelines.Rules.Filters.Syntax;
using Millrace.Schemas.Types;

namespace Millrace.Connect.MySql;

/// <summary>A pipeline's row filters in the SQL of MySQL and MariaDB, for a session in UTC.</summary>
internal sealed class MySqlFilters : FilterDialect
{
    protected override bool Compares(string type, LogicalKind inEvents) => inEvents switch
    {
        LogicalKind.Integer or LogicalKind.Decimal =>
            type.Split(' ')[0] is "tinyint" or "smallint" or "mediumint" or "int" or "bigint" or "decimal",
        LogicalKind.Boolean => type == "bit",
        LogicalKind.String =>
            type is "char" or "varchar" or "tinytext" or "text" or "mediumtext" or "longtext" or "enum",
        _ => inEvents is LogicalKind.Date or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp,
    };

    protected override string Quote(string column) => $"`{column.Replace("`", "``", StringComparison.Ordinal)}`";

    /// <summary>IS NULL is also true of a zero date in a column that is NOT NULL.</summary>
    protected override string IsNull(string quoted) => $"{quoted} <=> NULL";

    protected override string ExactText(string quoted) => $"CAST(CONVERT({quoted} USING utf8mb4) AS BINARY)";

    protected override string TextConstant(string text) => $"X'{Convert.ToHexString(Encoding.UTF8.GetBytes(text))}'";

    protected override string InstantConstant(string utc) => $"TIMESTAMP '{utc}'";
}
