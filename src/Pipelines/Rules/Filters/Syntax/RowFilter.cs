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
/// Evaluates a filter on the rows of events. Owned by one task.
/// Invariant: a result is undecided, or the one that the source gives for <see cref="FilterDialect.SqlOf"/>.
/// </summary>
internal sealed class RowFilter(Condition root, IReadOnlyList<ColumnTest> tests)
{
    private readonly Dictionary<ColumnName, int> _indexes = new(ReferenceEqualityComparer.Instance);
    private Schema? _schema;
    private Func<ColumnTest, Struct, Truth>? _testStruct;

    public Condition Root => root;

    /// <summary>In the order of the text.</summary>
    public IEnumerable<ColumnName> Columns => tests.Select(test => test.Column);

    public Truth Of(Struct row)
    {
        if (!ReferenceEquals(_schema, row.Schema))
        {
            _schema = row.Schema;
            foreach (var column in Columns)
                _indexes[column] = column.IndexIn(_schema);
        }

        return Of(root, row, _testStruct ??= OfTest);
    }

    public Truth OfReadable(ReadableRow row) => Of(root, row, (test, readable) => readable.Of(test));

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

    private Truth OfTest(ColumnTest test, Struct row)
    {
        if (_indexes[test.Column] is not (>= 0 and var index) || row.Schema.Fields is not { } fields)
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
