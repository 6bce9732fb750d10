using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Sql;

/// <summary>How stored values are read back, without the writer's conversions. A type is given by its first word.
/// </summary>
internal abstract partial class SqlDialect
{
    /// <summary>What precedes a query, so that intervals are printed in the form that verify parses.</summary>
    public virtual string PrintSettings => "";

    /// <summary>The kind of a type whose name has a meaning of its own in this product; null for any other.</summary>
    public virtual LogicalKind? OwnKindOf(string type) => null;

    public virtual bool IsSinglePrecision(string type) => type == "real";

    /// <summary>An expression that prints all of a column's value.</summary>
    /// <param name="column">The column's quoted name.</param>
    public abstract string Print(string column, LogicalKind kind, string type);

    /// <param name="text">The result of <see cref="Print"/>.</param>
    public virtual Value ReadPrinted(LogicalKind kind, string text) => Value.Of(text);

    /// <summary>The condition for the rows that follow one in the order of some columns.</summary>
    /// <param name="texts">The results of <see cref="Print"/> for that row.</param>
    public virtual string Follows(IReadOnlyList<Column> columns, IReadOnlyList<string> texts) =>
        $"({Quote(columns)}) > ({string.Join(", ", texts.Select(Literal))})";

    /// <summary>Deletes the rows of a table, named gone, for which it has no row named live.</summary>
    /// <param name="match">Compares the two rows.</param>
    /// <param name="required">A quoted column that is never null.</param>
    public virtual string DeleteUnmatched(string table, string condition, string match, string required) =>
        $"DELETE FROM {table} AS gone WHERE {condition} "
        + $"AND NOT EXISTS (SELECT live.{required} FROM {table} AS live WHERE {match})";
}
