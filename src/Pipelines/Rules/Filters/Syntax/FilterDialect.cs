using System.Globalization;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Filters.Syntax;

/// <summary>Checks a filter against its table, and writes it in a source's SQL.</summary>
internal abstract class FilterDialect
{
    /// <summary>Returns a condition in parentheses.</summary>
    /// <exception cref="FilterException">The filter does not fit the table.</exception>
    public string SqlOf(Condition condition, DescribedTable table) => "(" + condition switch
    {
        Junction junction =>
            string.Join(junction.NeedsAll ? " AND " : " OR ", junction.Parts.Select(part => SqlOf(part, table))),
        Negation negation => $"NOT {SqlOf(negation.Part, table)}",
        _ => SqlOfTest((ColumnTest)condition, table),
    } + ")";

    /// <summary>Returns the query for the number of rows that a copy of a table reads.</summary>
    /// <param name="hasChildren">Whether other tables inherit from it.</param>
    /// <param name="filter">A result of <see cref="SqlOf"/>; null for all rows.</param>
    public string CountOf(JournalTable table, bool hasChildren, string? filter) =>
        $"SELECT count(*) FROM {(hasChildren ? "ONLY " : "")}{Quote(table.Schema)}.{Quote(table.Name)}"
        + (filter is null ? "" : $" WHERE {filter}");

    /// <summary>Returns null unless ranges of the events' key cover all rows of a table.</summary>
    public KeyOrder? KeyOrderOf(DescribedTable table)
    {
        var names = table.Table.Names;
        var isOrdered = table.Creation?.Table is { HasChildren: false, Key.Count: > 0 } definition
            && definition.Key.SequenceEqual(table.Key)
            && table.Key.Select(name => definition.Find(name))
                .All(column => column is { NotNull: true, IsMasked: false } && OrdersKeys(column.Type));
        return !isOrdered ? null
            : new KeyOrder($"{Quote(names.Schema)}.{Quote(names.Name)}", string.Join(", ", table.Key.Select(Quote)));
    }

    /// <summary>Whether the SQL of <see cref="KeyOrder"/> is exact for a type, and reads only its ranges.</summary>
    protected virtual bool OrdersKeys(string type) => false;

    /// <summary>Whether the database compares a type's values as a filter compares those of its events.</summary>
    /// <param name="type">As the catalog prints it, up to its first parenthesis.</param>
    protected abstract bool Compares(string type, LogicalKind inEvents);

    protected abstract string Quote(string column);

    protected abstract string IsNull(string quoted);

    /// <summary>A column as text that equals only the same characters, whatever its collation.</summary>
    protected abstract string ExactText(string quoted);

    protected abstract string TextConstant(string text);

    /// <param name="utc">A date and time without an offset.</param>
    protected abstract string InstantConstant(string utc);

    /// <param name="kind">A date or a timestamp.</param>
    protected virtual string LocalConstant(string text, LogicalKind kind) =>
        $"{(kind == LogicalKind.Date ? "DATE" : "TIMESTAMP")} '{text}'";

    protected virtual string BooleanConstant(FilterConstant constant) => constant.Text;

    /// <summary>A column that is no text, with the value that its events have.</summary>
    protected virtual string ValueOf(ColumnDefinition column) => Quote(column.Name);

    /// <summary>Completes "the column", if a test could not do what it says; otherwise null.</summary>
    protected virtual string? ProblemOf(ColumnTest test, ColumnDefinition column) => null;

    private string SqlOfTest(ColumnTest test, DescribedTable table)
    {
        var (column, kind) = ColumnOf(test.Column, table);
        var name = column.Name;
        if (ProblemOf(test, column) is { } problem)
            throw new FilterException(test.Column.Place, $"column {name} {problem}");
        if (test.Relation == Relation.IsNull)
            return IsNull(Quote(name));
        if (test.Relation != Relation.Equal && kind is LogicalKind.String or LogicalKind.Uuid or LogicalKind.Boolean)
            throw new FilterException(test.Column.Place, $"column {name} can only be compared by =, <> and IN");

        var constants = string.Join(", ", test.Constants.Select(constant => constant.MisfitFor(kind) is { } needed
            ? throw new FilterException(constant.Place, $"column {name} must be compared with {needed}")
            : SqlOfConstant(constant, kind)));
        var symbol = test.Relation switch { Relation.Less => "<", Relation.Greater => ">", _ => "IN" };
        return $"{(kind == LogicalKind.String ? ExactText(Quote(name)) : ValueOf(column))} {symbol} ({constants})";
    }

    private string SqlOfConstant(FilterConstant constant, LogicalKind kind)
    {
        var time = constant.Time?.ToString(FilterConstant.TimeFormat, CultureInfo.InvariantCulture) ?? "";
        return kind switch
        {
            LogicalKind.Boolean => BooleanConstant(constant),
            LogicalKind.Integer or LogicalKind.Decimal => $"{constant.Number}",
            LogicalKind.Date => LocalConstant(time.Split(' ')[0], kind),
            LogicalKind.Timestamp => LocalConstant(time, kind),
            LogicalKind.ZonedTimestamp => InstantConstant(time),
            _ => TextConstant(constant.Text),
        };
    }

    private (ColumnDefinition Column, LogicalKind Kind) ColumnOf(ColumnName name, DescribedTable table)
    {
        var found = (table.Creation?.Table.Columns ?? []).Where(it => name.MayBe(it.Name)).ToList();
        if (found is not [var column])
            throw Wrong(found is [] ? "does not exist, or is excluded" : "needs double quotes: several have that name");
        var schema = table.Row?.Fields?.FirstOrDefault(field => field.Name == column.Name)?.Schema;
        if (column.IsMasked || schema?.Parameters?.Any(it => it.Key is "masked" or "truncateLength") == true)
            throw Wrong("is masked");
        if (schema is null || column.Uses is not null)
            throw Wrong("is generated");
        return Compares((column.BaseType ?? column.Type).Split('(')[0], schema.Logical.Kind)
            ? (column, schema.Logical.Kind)
            : throw Wrong($"has the type {column.Type}, which a filter cannot test");

        FilterException Wrong(string problem) => new(name.Place, $"column {name.Name} {problem}");
    }
}
