using System.Globalization;

namespace Millrace.Connect.Transforms.Expressions;

/// <summary>Implements the operators of expressions.</summary>
internal static class Operators
{
    private const int MaxStringLength = 1 << 20;

    /// <summary>Null, false, zero, an empty string and an empty list count as false.</summary>
    public static bool IsTrue(object? value) => value switch
    {
        null => false,
        bool flag => flag,
        decimal number => number != 0,
        double number => number != 0,
        string text => text.Length > 0,
        List<object?> list => list.Count > 0,
        _ => true,
    };

    public static bool AreEqual(object? a, object? b) => (a, b) switch
    {
        (double x, decimal y) => x == (double)y,
        (decimal x, double y) => (double)x == y,
        (List<object?> x, List<object?> y) => x.Count == y.Count && x.Zip(y).All(p => AreEqual(p.First, p.Second)),
        (Unchanged, not null) => Unchanged.IsPlaceholder(b),
        (not null, Unchanged) => Unchanged.IsPlaceholder(a),
        _ => Equals(a, b),
    };

    /// <summary>
    /// Compares two numbers or two strings; NaN, which fails every comparison, if one is null. A string beside a number
    /// may be a decimal, as decoded Avro and decimal.handling.mode=string have it.
    /// </summary>
    public static double Compare(object? a, object? b) => (a, b) switch
    {
        (null, _) or (_, null) => double.NaN,
        (decimal x, decimal y) => x.CompareTo(y),
        (string x, string y) => string.CompareOrdinal(x, y),
        (double or decimal, double or decimal) => Compared(Number(a), Number(b)),
        (string x, double or decimal) when Parsed(x) is { } number => Compare(number, b),
        (double or decimal, string y) when Parsed(y) is { } number => Compare(a, number),
        _ => throw new ExpressionException($"'{a}' and '{b}' cannot be compared"),
    };

    public static bool Contains(object? list, object? item) => list switch
    {
        null => false,
        List<object?> items => items.Exists(other => AreEqual(other, item)),
        string text when item is string part => text.Contains(part, StringComparison.Ordinal),
        Dictionary<string, object?> map when item is string key => map.ContainsKey(key),
        _ => throw new ExpressionException($"'{list}' is not a list"),
    };

    public static object? Add(object? a, object? b)
    {
        if (a is not string && b is not string)
            return Calculate('+', a, b);
        var text = Text(a) + Text(b);
        return text.Length <= MaxStringLength ? text
            : throw new ExpressionException($"a string became longer than {MaxStringLength} characters");
    }

    public static object? Calculate(char sign, object? a, object? b)
    {
        if (a is null || b is null)
            return null;
        try
        {
            if (a is decimal x && b is decimal y)
                return sign switch { '+' => x + y, '-' => x - y, '*' => x * y, '/' => x / y, _ => x % y };
        }
        catch (ArithmeticException e)
        {
            throw new ExpressionException($"{a} {sign} {b}: {e.Message}");
        }
        var (p, q) = (Number(a), Number(b));
        return sign switch { '+' => p + q, '-' => p - q, '*' => p * q, '/' => p / q, _ => p % q };
    }

    public static string Text(object? value) => value switch
    {
        null => "null",
        bool flag => flag ? "true" : "false",
        Unchanged => throw Unchanged.Refusal(),
        IFormattable number => number.ToString(null, CultureInfo.InvariantCulture),
        _ => value.ToString() ?? "",
    };

    /// <summary>The number that a text is; null if it is none.</summary>
    public static object? Parsed(string text) =>
        decimal.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var exact) ? exact
        : double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var large)
            && double.IsFinite(large) ? (object)large : null;

    private static double Compared(double x, double y) =>
        double.IsNaN(x) || double.IsNaN(y) ? double.NaN : x.CompareTo(y);

    private static double Number(object value) => value switch
    {
        double number => number,
        decimal number => (double)number,
        _ => throw new ExpressionException($"'{value}' is not a number"),
    };
}
