using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Values;

/// <summary>
/// The numbers in MySQL's json, which are integers of 64 bits, doubles or decimals. Its parser of JSON makes no
/// decimals, and rounds a long number more than once. So such numbers are written as literals of SQL. Pure.
/// </summary>
internal static partial class JsonNumbers
{
    private const int MaxDigits = 65, MaxScale = 30;

    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = 1000 };
    private static readonly DataType Double = new(LogicalKind.Float) { Bits = 64 };

    /// <summary>Lets a column of JSON take the numbers that only a decimal holds. Other types stay.</summary>
    public static DataType WithDecimals(DataType column) =>
        column is { Kind: LogicalKind.Json, Element: not null } ? column with { Element = new(LogicalKind.Decimal) }
        : column;

    /// <param name="numbers">The column's <see cref="DataType.Element"/>.</param>
    public static Loss LossOf(string json, DataType numbers)
    {
        var loss = Loss.None;
        if (LongNumber().IsMatch(json))
            Replaced(json, (_, number) => loss |= LossOfNumber(number, numbers));
        return loss;
    }

    /// <summary>An expression for a document.</summary>
    /// <param name="literal">Quotes a text.</param>
    public static string Constant(string json, DataType numbers, Func<string, string> literal)
    {
        if (!LongNumber().IsMatch(json))
            return literal(json);
        var changes = new StringBuilder();
        var rest = Replaced(json,
            (path, number) => changes.Append($", {literal(path)}, {DecimalOf(number, numbers) ?? DoubleOf(number)}"));
        return changes.Length == 0 ? literal(json) : $"JSON_REPLACE({literal(rest)}{changes})";
    }

    /// <summary>Of the whole numbers beyond 64 bits, a double must give all digits when it is printed.</summary>
    private static Loss LossOfNumber(string number, DataType numbers) => DecimalOf(number, numbers) is not null
        ? Loss.None
        : Fit.Check(DataType.Of(null), Value.OfJson(number), Double)
            | (number.AsSpan().IndexOfAny(".eE") is < 0 or > 20 && !IsShortest(number) ? Loss.Rounding : Loss.None);

    private static string DoubleOf(string number) =>
        double.Parse(number, CultureInfo.InvariantCulture).ToString("E16", CultureInfo.InvariantCulture);

    private static bool IsShortest(string number)
    {
        var nearest = double.Parse(number, CultureInfo.InvariantCulture);
        return double.IsFinite(nearest) && JsonElement.DeepEquals(
            JsonElement.Parse(number), JsonElement.Parse(nearest.ToString("R", CultureInfo.InvariantCulture)));
    }

    /// <summary>Returns null if the number is to be a double.</summary>
    private static string? DecimalOf(string number, DataType numbers)
    {
        if (numbers.Kind != LogicalKind.Decimal || IsShortest(number))
            return null;
        var exact = ExactNumber.Parse(number);
        var widest = numbers with { Precision = MaxDigits, Scale = Math.Clamp(exact.Scale, 0, MaxScale) };
        return exact.Scale <= MaxScale && Fit.Check(exact, widest) == Loss.None ? exact.ToString() : null;
    }

    /// <summary>Returns the document with 0 for each long number, which it passes on with its path.</summary>
    private static string Replaced(string json, Action<string, string> take)
    {
        return TextOf(JsonElement.Parse(json, Deep), "$");

        // Of two members with one name, MySQL keeps the last.
        string TextOf(JsonElement value, string path) => value.ValueKind switch
        {
            JsonValueKind.Object => "{" + string.Join(',',
                from member in value.EnumerateObject()
                group member.Value by JsonSerializer.Serialize(member.Name) into same
                select $"{same.Key}:{TextOf(same.Last(), $"{path}.{same.Key}")}") + "}",
            JsonValueKind.Array =>
                $"[{string.Join(',', value.EnumerateArray().Select((item, at) => TextOf(item, $"{path}[{at}]")))}]",
            JsonValueKind.Number when !value.TryGetInt64(out _) && !value.TryGetUInt64(out _)
                && LongNumber().IsMatch(value.GetRawText()) => Taken(path, value.GetRawText()),
            _ => value.GetRawText(),
        };

        string Taken(string path, string number)
        {
            take(path, number);
            return "0";
        }
    }

    /// <summary>Finds each number that one multiplication or division of two exact doubles may not give.</summary>
    [GeneratedRegex(@"[0-9.]{16}|[0-9][eE][-+]?[0-9]+\s*([,\]}]|\z)")]
    private static partial Regex LongNumber();
}
