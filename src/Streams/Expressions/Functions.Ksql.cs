using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.RegularExpressions;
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
        ("ksql_record_time", [{ Type.IsTimestamp: true }]) => Expr.Call(name, SqlType.Timestamp, args,
            Strict(a => a.Long >= 0 ? a : throw Invalid("a record's time must not be before 1970"))),
        ("ksql_cast", [var value, { Type: var type }]) =>
            Expr.Call(name, type, [value.Typed(), args[1]], Strict(JavaCasts.Of(value.Typed().Type, type))),
        ("ksql_ln", [var number]) => WithNaN(name, number, Math.Log),
        ("ksql_sqrt", [var number]) => WithNaN(name, number, Math.Sqrt),
        ("ksql_asin", [var number]) => WithNaN(name, number, Math.Asin),
        ("ksql_acos", [var number]) => WithNaN(name, number, Math.Acos),
        ("ksql_json_field", [_, _]) => Expr.Call(name, SqlType.Text, AsText(args),
            all => Strict(all, a => JsonField(a[0].Bytes, a[1].Text))),
        ("ksql_format_time", [var time, _, _]) => WithJavaPattern(name, SqlType.Text,
            [time.Expect(SqlType.Timestamp, "the time"), .. args[1..]], (it, a) => Datum.Of(it.Format(a.Long))),
        ("ksql_parse_time", [var text, _, _]) => WithJavaPattern(name, SqlType.Timestamp,
            [text.Expect(SqlType.Text, "the time"), .. args[1..]], (it, a) => Datum.Of(it.Parse(a.Text))),
        ("ksql_try_time", [_, _, _]) => WithJavaPattern(name, SqlType.Timestamp, AsText(args),
            (it, a) => it.TryParse(a.Text) is { } time ? Datum.Of(time) : default),
        ("ksql_try_date", [_, _, _]) => WithJavaPattern(name, SqlType.Date, AsText(args), (it, a) =>
            it.TryParseStart(a.Text) is { } time && time % Times.Day == 0 ? Datum.Of(time / Times.Day) : default),
        ("ksql_mask", [_, _, _, _, _]) => Expr.Call(name, SqlType.Text, AsText(args), all => row =>
            all[0](row) is { IsNull: false } text
                ? Mask(text.Text, Array.ConvertAll(all[1..], it => it(row))) : default),
        _ => null,
    };

    /// <summary>A function that is NaN or infinite where PostgreSQL's fails.</summary>
    private static Expr WithNaN(string name, Expr number, Func<double, double> function) => Expr.Call(name,
        SqlType.Double, [number.Expect(SqlType.Double, "the argument")], Strict(a => Datum.Of(function(a.Double))));

    /// <summary>Follows a path such as $.a[0]["b.c"] in the first value of a text. Invalid JSON gives NULL.</summary>
    private static Datum JsonField(ReadOnlySpan<byte> json, string path)
    {
        try
        {
            var reader = new Utf8JsonReader(json);
            var value = JsonElement.ParseValue(ref reader);
            foreach (var step in JsonFieldStep().Matches(path).Select(match => match.Groups["name"].Value))
            {
                if (value.ValueKind == JsonValueKind.Array && int.TryParse(step, out var index)
                    && index >= 0 && index < value.GetArrayLength())
                    value = value[index];
                else if (value.ValueKind == JsonValueKind.Object && value.TryGetProperty(step, out var member))
                    value = member;
                else
                    return default;
            }
            return value.ValueKind == JsonValueKind.String ? Datum.Of(value.GetString())
                : JavaText.OfJson(JsonMarshal.GetRawUtf8Value(value));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return default;
        }
    }

    [GeneratedRegex("""\["(?<name>[^"]*)"\]|[.\[](?<name>[^.\[\]]+)""")]
    private static partial Regex JsonFieldStep();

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
