using Millrace.Pipelines.Rules.Filters.Syntax;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Postgres;

/// <summary>A pipeline's row filters in PostgreSQL's SQL.</summary>
internal sealed class PostgresFilters : FilterDialect
{
    /// <summary>The events of char(n) have its padding, which PostgreSQL's comparisons ignore.</summary>
    protected override bool Compares(string type, LogicalKind inEvents) => inEvents switch
    {
        LogicalKind.Integer => type is "smallint" or "integer" or "bigint",
        LogicalKind.Decimal => type == "numeric",
        LogicalKind.Boolean => type == "boolean",
        LogicalKind.String => type is "text" or "character varying" or "enum",
        _ => inEvents is LogicalKind.Uuid or LogicalKind.Date or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp,
    };

    protected override bool OrdersKeys(string type) => type is "smallint" or "integer" or "bigint" or "uuid";

    protected override string Quote(string column) => $"\"{column.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    protected override string IsNull(string quoted) => $"{quoted} IS NULL";

    protected override string ExactText(string quoted) => $"{quoted}::pg_catalog.text COLLATE pg_catalog.\"C\"";

    protected override string TextConstant(string text) => "E'"
        + text.Replace(@"\", @"\x5C", StringComparison.Ordinal).Replace("'", @"\x27", StringComparison.Ordinal) + "'";

    protected override string InstantConstant(string utc) => $"TIMESTAMP WITH TIME ZONE '{utc}+00'";
}
