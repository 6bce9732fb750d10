using System.Runtime.CompilerServices;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Filters.Syntax;

/// <summary>SQL's three truth values, and a fourth for an event that lacks what the database knows.</summary>
internal enum Truth
{
    False,
    True,
    Null,
    Undecided,
}

/// <summary>
/// Evaluates a filter on the rows of changes. Thread-safe.
/// Invariant: a result is undecided, or the one that the source gives for <see cref="FilterDialect.SqlOf"/>.
/// </summary>
internal sealed class RowFilter(Condition root, IReadOnlyList<ColumnTest> tests)
{
    private readonly ConditionalWeakTable<Schema, Func<ColumnTest, Struct, Truth>> _tests = [];

    public Condition Root => root;

    /// <summary>In the order of the text.</summary>
    public IEnumerable<ColumnName> Columns { get; } = [.. tests.Select(test => test.Column)];

    public Truth Of(Struct row) => Of(root, row, _tests.GetOrAdd(row.Schema, TestOf, Columns));

    /// <summary>For a row in another form, which the caller tests.</summary>
    public Truth Of<TRow>(TRow row, Func<ColumnTest, TRow, Truth> test) => Of(root, row, test);

    private static Func<ColumnTest, Struct, Truth> TestOf(Schema schema, IEnumerable<ColumnName> columns)
    {
        var indexes = new Dictionary<ColumnName, int>(ReferenceEqualityComparer.Instance);
        foreach (var column in columns)
            indexes[column] = column.IndexIn(schema);
        return (test, row) => OfTest(test, row, indexes[test.Column]);
    }

    private static Truth Of<TRow>(Condition condition, TRow row, Func<ColumnTest, TRow, Truth> test) => condition switch
    {
        Junction junction => OfJunction(junction, row, test),
        Negation negation => Of(negation.Part, row, test) switch
        {
            Truth.True => Truth.False,
            Truth.False => Truth.True,
            var other => other,
        },
        _ => test((ColumnTest)condition, row),
    };

    private static Truth OfJunction<TRow>(Junction junction, TRow row, Func<ColumnTest, TRow, Truth> test)
    {
        var (result, decisive) = junction.NeedsAll ? (Truth.True, Truth.False) : (Truth.False, Truth.True);
        foreach (var part in junction.Parts)
        {
            var truth = Of(part, row, test);
            if (truth == decisive)
                return truth;
            if (truth is Truth.Null or Truth.Undecided && result != Truth.Undecided)
                result = truth;
        }

        return result;
    }

    private static Truth OfTest(ColumnTest test, Struct row, int index)
    {
        if (index < 0 || row.Schema.Fields is not { } fields)
            return Truth.Undecided;
        var value = row.Values[index];
        if (value.IsNull)
            return test.Relation == Relation.IsNull ? Truth.True : Truth.Null;
        foreach (var constant in test.Constants)
        {
            if (constant.OrderOf(value, fields[index].Schema.Logical) is not { } order)
                return Truth.Undecided;
            if (test.Accepts(order))
                return Truth.True;
        }

        return Truth.False;
    }
}
