using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>The calls that only the planner writes.</summary>
public static partial class Functions
{
    internal const string IdenticalName = "is identical to";

    /// <summary>Whether two values are the same to the last digit, or both are NULL. It can be a join's key.</summary>
    internal static Expr Identical(Expr a, Expr b) => Expr.Call(IdenticalName, SqlType.Boolean, [a, b], all =>
    {
        var left = new RowWriter();
        var right = new RowWriter();
        return row =>
            Datum.Of(left.Reset().Value(all[0](row)).Span.SequenceEqual(right.Reset().Value(all[1](row)).Span));
    });

    /// <summary>The value of a scalar subquery, given a struct of the number of its rows and one of them.</summary>
    internal static Expr OnlyRow(Expr rows) => Expr.Call("only_row", rows.Type.Fields[1].Type, [rows], Strict(it =>
        it.Items[0].Long <= 1 ? it.Items[1] : throw new SqlException(
            SqlState.CardinalityViolation, "more than one row returned by a subquery used as an expression")));

    /// <summary>An array with a number of elements, by which UNNEST repeats a row.</summary>
    internal static Expr Copies(Expr count) => Expr.Call("copies", SqlType.ArrayOf(SqlType.Boolean), [count],
        Strict(it => Datum.Of(new Datum[Math.Max(0, it.Long)])));

    /// <summary>An array of structs with the elements of several arrays, as long as the longest.</summary>
    internal static Expr Zipped(Expr[] arrays) => Expr.Call(
        "zipped", ArrayOfStructs(arrays.Select(array => array.Type.Element!)), arrays, all => row =>
        {
            var columns = Array.ConvertAll(all, array => array(row) is { IsNull: false } it ? it.Items : []);
            var rows = new Datum[columns.Max(column => column.Length)];
            for (var i = 0; i < rows.Length; i++)
                rows[i] = Datum.Of(Array.ConvertAll(columns, column => column.ElementAtOrDefault(i)));
            return Datum.Of(rows);
        });

    /// <summary>An array of structs of each element and its place, from 1.</summary>
    internal static Expr Numbered(Expr array) => Expr.Call(
        "numbered", ArrayOfStructs([array.Type.Element!, SqlType.BigInt]), [array],
        Strict(it => Datum.Of([.. it.Items.Select((item, i) => Datum.Of([item, Datum.Of(i + 1L)]))])));

    /// <summary>An array of one NULL in place of an empty or missing one.</summary>
    internal static Expr OrNullElement(Expr array) => Expr.Call("or_null_element", array.Type, [array],
        all => row => all[0](row) is { IsNull: false, Items.Length: > 0 } it ? it : Datum.Of(new Datum[1]));

    internal static Expr FieldOf(Expr value, int index) =>
        Expr.Call("field", value.Type.Fields[index].Type, [value], Strict(it => it.Items[index]), index);

    internal static Expr Integer(int value) => Expr.Literal(Datum.Of(value), SqlType.Integer);

    private static SqlType ArrayOfStructs(IEnumerable<SqlType> fields) =>
        SqlType.ArrayOf(SqlType.StructOf(fields.Select((type, i) => new SqlField($"f{i + 1}", type))));
}
