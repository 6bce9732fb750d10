using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Filters;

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

        return Of(root, row);
    }

    private Truth Of(Condition condition, Struct row) => condition switch
    {
        Junction junction => OfJunction(junction, row),
        Negation negation => Of(negation.Part, row) switch
        {
            Truth.True => Truth.False,
            Truth.False => Truth.True,
            var other => other,
        },
        _ => OfTest((ColumnTest)condition, row),
    };

    private Truth OfJunction(Junction junction, Struct row)
    {
        var (result, decisive) = junction.NeedsAll ? (Truth.True, Truth.False) : (Truth.False, Truth.True);
        foreach (var part in junction.Parts)
        {
            var truth = Of(part, row);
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
            if ((test.Relation, order) is (Relation.Equal, 0) or (Relation.Less, < 0) or (Relation.Greater, > 0))
                return Truth.True;
        }

        return Truth.False;
    }
}
