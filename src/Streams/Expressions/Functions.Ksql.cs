using System.Globalization;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

public static partial class Functions
{
    /// <summary>Binds what translated statements of ksqlDB call and PostgreSQL lacks; null for any other.</summary>
    private static Expr? OfKsql(string name, Expr[] args) => (name, args) switch
    {
        ("ksql_time", [{ Type.IsTimestamp: true } time]) => time.Cast(SqlType.Timestamp),
        ("ksql_time", [var millis]) => Expr.Call(name, SqlType.Timestamp, [millis.Expect(SqlType.BigInt, "a time")],
            Strict(a => Datum.Of(Times.Checked((Int128)a.Long * Times.Millisecond)))),
        ("ksql_millis", [var time]) => Expr.Call(name, SqlType.BigInt, [time.Cast(SqlType.Timestamp)],
            Strict(a => Datum.Of(Times.Floor(a.Long, Times.Millisecond) / Times.Millisecond))),
        ("ksql_text", [{ Type.Kind: TypeKind.Double }]) =>
            Expr.Call(name, SqlType.Text, args, Strict(a => Datum.Of(JavaText.Of(a.Double)))),
        ("ksql_format_time", [var time, _, _]) => WithJavaPattern(name, SqlType.Text,
            [time.Expect(SqlType.Timestamp, "the time"), .. args[1..]], (it, a) => Datum.Of(it.Format(a.Long))),
        ("ksql_parse_time", [var text, _, _]) => WithJavaPattern(name, SqlType.Timestamp,
            [text.Expect(SqlType.Text, "the time"), .. args[1..]], (it, a) => Datum.Of(it.Parse(a.Text))),
        ("ksql_mask", [_, _, _, _, _]) => Expr.Call(name, SqlType.Text, AsText(args), all => row =>
            all[0](row) is { IsNull: false } text
                ? Mask(text.Text, Array.ConvertAll(all[1..], it => it(row))) : default),
        _ => null,
    };

    private static Expr WithJavaPattern(
        string name, SqlType result, Expr[] args, Func<JavaDatePattern, Datum, Datum> function)
    {
        if (!args[1..].All(arg => arg is { Kind: ExprKind.Literal, Value.IsNull: false }))
            throw SqlException.Unsupported("a pattern or zone of a time that is not constant");
        args = [args[0], .. AsText(args[1..])];
        var pattern = new JavaDatePattern(args[1].Value.Text, args[2].Value.Text);
        return Expr.Call(name, result, args, Strict(a => function(pattern, a)));
    }

    /// <param name="masks">For upper case, lower case, digits and the rest. NULL keeps those characters.</param>
    private static Datum Mask(string text, Datum[] masks) => Datum.Of(string.Concat(text.Select(c =>
        masks[MaskIndex(c)] is { IsNull: false } mask && mask.Text is [var first, ..] ? first : c)));

    private static int MaskIndex(char c) => char.GetUnicodeCategory(c) switch
    {
        UnicodeCategory.UppercaseLetter => 0,
        UnicodeCategory.LowercaseLetter => 1,
        UnicodeCategory.DecimalDigitNumber => 2,
        _ => 3,
    };
}
