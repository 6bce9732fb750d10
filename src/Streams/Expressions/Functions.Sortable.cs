using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>The order of the values that are held as text, but do not sort as text.</summary>
public static partial class Functions
{
    /// <summary>In their order.</summary>
    private static readonly string[] JsonTypes = ["null", "string", "number", "boolean", "array", "object"];

    /// <summary>Replaces jsonb, a range or an address by bytes that sort as it does in PostgreSQL.</summary>
    internal static Expr AsSortable(Expr value) => value.Type switch
    {
        { Kind: TypeKind.Json } => JsonSortKey(value),
        { Kind: TypeKind.Text, IsAddress: true } => AddressSortKey(value),
        _ => SubtypeOf(value.Type) is { } subtype ? RangeSortKey(value, subtype) : value,
    };

    private static Expr NumberKey(SqlType type) => Expr.Column(0, type, "").AsKey();

    private static Expr RangeSortKey(Expr value, SqlType subtype)
    {
        var ofBound = NumberKey(subtype);
        return Expr.Call("range_order", SqlType.Bytea, [value], all =>
        {
            var keyOf = OfValue(ofBound.Compile());
            var writer = new RowWriter();
            return Strict(all, a =>
            {
                var range = SqlRange.Parse(a[0], subtype);
                writer.Reset();
                Write(range.Low);
                Write(range.High);
                return Datum.Of(writer.Span);
            });

            void Write(RangeBound it) => writer.Long(it.Infinity).Value(keyOf(it.Value)).Value(Datum.Of(it.IsAfter));
        });
    }

    /// <summary>Strings have the database's collation. An empty array at the top is before all else.</summary>
    private static Expr JsonSortKey(Expr value)
    {
        var ofText = Expr.Column(0, SqlType.Text, "").AsOrdered();
        var ofNumber = NumberKey(SqlType.Numeric);
        return Expr.Call($"jsonb_order_{ofText.Name}".TrimEnd('_'), SqlType.Bytea, [value], all =>
        {
            var textKey = OfValue(ofText.Compile());
            var numberKey = OfValue(ofNumber.Compile());
            var writer = new RowWriter();
            return Strict(all, a =>
            {
                writer.Reset();
                if (!a[0].Bytes.SequenceEqual("[]"u8))
                    Write(a[0]);
                return Datum.Of(writer.Span);
            });

            void Write(Datum json)
            {
                var type = Jsonb.TypeOf(json);
                var members = Jsonb.Members(json);
                writer.Long(Array.IndexOf(JsonTypes, type)).Value(type switch
                {
                    "string" => textKey(Jsonb.AsText(json)),
                    "number" => numberKey(SqlText.Parse(json.Bytes, SqlType.Numeric)),
                    "boolean" => json,
                    _ => Datum.Of(members.Count),
                });
                foreach (var (key, member) in members)
                {
                    writer.Value(textKey(key));
                    Write(member);
                }
            }
        });
    }
}
