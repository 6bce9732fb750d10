using System.Globalization;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Transforms.Kafka;

/// <summary>Converts between primitive types by Java's rules, which cut fractions off.</summary>
internal static class Casts
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;
    private static readonly Dictionary<string, DataType> Numbers =
        ((string[])["int8", "int16", "int32", "int64", "float", "double"])
        .ToDictionary(type => type, type => new Schema(type).Logical);

    /// <param name="from">The value's schema.</param>
    /// <param name="value">A value that is not null.</param>
    /// <param name="type">The type of the result, as in <see cref="Schema.Type"/>.</param>
    /// <param name="wraps">Whether a number that the type cannot hold becomes another number, as in Java.</param>
    /// <exception cref="FormatException">There is no such conversion, or the text is not a number.</exception>
    /// <exception cref="OverflowException">The type cannot hold the number.</exception>
    public static Value Convert(Schema from, Value value, string type, bool wraps = false)
    {
        if (from.Type is "struct" or "array" or "map"
            || (from.Type == "bytes" && type != "string" && !LogicalTypes.IsDecimal(from)))
            throw new FormatException();
        var text = LogicalTypes.IsDecimal(from) || type == "string" ? LogicalTypes.Text(from, value)! : value.Text!;
        if (type == "string")
            return Value.Of(text);
        var isNumber = value.Kind == DataKind.Integer || (from.Logical.IsNumeric && from.Type != "string");
        if (!wraps && isNumber && Overflows(from.Logical, value, type))
            throw new OverflowException();
        if (from.Type == "boolean")
            text = text == "true" ? "1" : "0";
        if (type is "float" or "double")
            return Floating(text, isSingle: type == "float", isFromSingle: from.Type == "float");
        if (type == "boolean")
            return Value.OfJson((from.Type == "string" ? text.Equals("true", StringComparison.OrdinalIgnoreCase)
                : Integer(from, value, text, "int64") != 0) ? "true" : "false");
        var number = Integer(from, value, text, type);
        long narrow = type switch
        {
            "int8" => (sbyte)number,
            "int16" => (short)number,
            "int32" => (int)number,
            _ => number
        };
        return narrow == number || from.Type != "string" ? Value.Of(narrow) : throw new OverflowException();
    }

    private static bool Overflows(DataType from, Value value, string type)
    {
        if (!Numbers.TryGetValue(type, out var to))
            return false;
        if (to.Kind == LogicalKind.Float || value.Kind == DataKind.Integer)
            return Fit.Check(from, value, to).HasFlag(Loss.Overflow);
        var number = from.ReadNumber(value);
        if (number is { Special: null, Scale: > 0 })
            number = new ExactNumber(number.Unscaled / ExactNumber.PowerOfTen(number.Scale), 0);
        return Fit.Check(number, to) != Loss.None;
    }

    private static long Integer(Schema from, Value value, string text, string type)
    {
        if (from.Type is "float" or "double")
        {
            var real = from.Type == "float" ? float.Parse(text, Invariant) : double.Parse(text, Invariant);
            return type == "int64" ? (long)real : (int)real;
        }
        if (!LogicalTypes.IsDecimal(from))
            return long.Parse(text, NumberStyles.AllowLeadingSign, Invariant);
        var (unscaled, scale) = from.Logical.ReadNumber(value);
        var power = ExactNumber.PowerOfTen(Math.Abs(scale));
        return long.CreateTruncating(scale < 0 ? unscaled * power : unscaled / power);
    }

    private static Value Floating(string text, bool isSingle, bool isFromSingle)
    {
        var output = new JsonOutput();
        var real = isSingle || isFromSingle ? float.Parse(text, NumberStyles.Float, Invariant)
            : double.Parse(text, NumberStyles.Float, Invariant);
        if (isSingle)
            JavaNumber.Write(System.Text.Encoding.ASCII.GetBytes(((float)real).ToString(Invariant)), output);
        else
            JavaNumber.Write(real, output);
        return Value.OfJson(output.ToArray());
    }
}
