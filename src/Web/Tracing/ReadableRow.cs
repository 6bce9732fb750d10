using System.Text.Json;
using Millrace.Pipelines.Rules.Filters.Syntax;
using Millrace.Schemas.Types;

namespace Millrace.Web.Tracing;

/// <summary>
/// Tests a row in JSON without a schema, whose decimals and times are readable. Pure.
/// Invariant: a result is undecided unless it holds for each type that the column can have with that constant.
/// </summary>
internal sealed class ReadableRow(JsonElement row)
{
    public Truth Of(RowFilter filter) => filter.Of(this, static (test, self) => self.Of(test));

    private Truth Of(ColumnTest test)
    {
        if (row.EnumerateObject().Where(it => test.Column.MayBe(it.Name)).ToList() is not [var column])
            return Truth.Undecided;
        if (column.Value.ValueKind == JsonValueKind.Null)
            return test.Relation == Relation.IsNull ? Truth.True : Truth.Null;
        foreach (var constant in test.Constants)
        {
            if (OrderOf(column.Value, constant, test.Relation) is not { } order)
                return Truth.Undecided;
            if (test.Accepts(order))
                return Truth.True;
        }

        return Truth.False;
    }

    private static int? OrderOf(JsonElement value, FilterConstant constant, Relation relation)
    {
        if (constant.Number is not { } number)
            return value.ValueKind == JsonValueKind.String ? constant.OrderOfText(value.ToString(), relation) : null;
        if (value.ValueKind is JsonValueKind.True or JsonValueKind.False)
            return value.GetBoolean().CompareTo(number.Unscaled.IsOne);
        try
        {
            return FilterConstant.Compare(ExactNumber.Parse(value.ToString()), number);
        }
        catch (FormatException)
        {
            return null;
        }
    }
}
