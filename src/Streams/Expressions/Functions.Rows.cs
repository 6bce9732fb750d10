using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

// Whole rows of tables, subqueries and functions as values.
public static partial class Functions
{
    internal static Expr WholeRow(IEnumerable<string> names, Expr[] values) => Expr.Call(
        "whole_row", SqlType.RowOf(names.Zip(values, (name, value) => new SqlField(name, value.Type))), values,
        all => row => Datum.Of(Array.ConvertAll(all, value => value(row))));

    /// <summary>A row is NULL if all its fields are, and is not NULL if none is.</summary>
    internal static Expr RowIsNull(Expr row, bool isNegated) => isNegated
        ? Test("has_no_null", row, it => !it.IsNull && Array.TrueForAll(it.Items, field => !field.IsNull))
        : Test("has_only_nulls", row, it => it.IsNull || Array.TrueForAll(it.Items, field => field.IsNull));

    /// <summary>PostgreSQL's text of a row, such as (1,"a b",).</summary>
    internal static Expr RowText(Expr row)
    {
        var fields = row.Type.Fields.Select((_, i) => FieldOf(Expr.Column(0, row.Type, ""), i))
            .Select(field => field.Type.IsRow ? RowText(field) : AsOutput(field)).ToList();
        return Expr.Call("row_text", SqlType.Text, [row], args =>
        {
            var texts = fields.ConvertAll(field => field.Compile());
            return Strict(args, it => Datum.Of($"({string.Join(',', texts.Select(text => InRow(text(it))))})"));
        });

        static string InRow(Datum field)
        {
            if (field.IsNull)
                return "";
            Limited(field.Bytes.Length);
            var needsQuotes = field.Bytes.IsEmpty || field.Bytes.ContainsAny("\"\\(), \t\n\r\v\f"u8);
            return needsQuotes ? SqlType.Quote(field.Text.Replace(@"\", @"\\", StringComparison.Ordinal)) : field.Text;
        }
    }

    /// <summary>Converts each field of a row, or each row of an array, as to_jsonb converts it alone.</summary>
    private static Expr RowsAsJson(Expr value)
    {
        if (value.Type.Element is { } element)
        {
            var each = RowsAsJson(Expr.Column(0, element, ""));
            return Call("to_jsonb", Expr.Call("rows_to_json", SqlType.ArrayOf(SqlType.Json), [value], args =>
            {
                var convert = each.Compile();
                return Strict(args, it => Datum.Of(Array.ConvertAll(it[0].Items, row => convert([row]))));
            }));
        }
        var members = value.Type.Fields.SelectMany((field, i) =>
            new[] { Expr.Literal(Datum.Of(field.Name), SqlType.Text), FieldOf(Expr.Column(0, value.Type, ""), i) });
        var whole = BuildObject([.. members]);
        return Expr.Call("row_to_json", SqlType.Json, [value], args => Strict(args, whole.Compile().Invoke));
    }
}
