using System.Globalization;
using System.Numerics;

namespace Millrace.Schemas.Types;

/// <summary>A number with all its digits: Unscaled * 10^-Scale.</summary>
public readonly record struct ExactNumber(BigInteger Unscaled, int Scale)
{
    /// <summary>
    /// The scale of PostgreSQL's numeric is at most 16,383, and it has 131,072 digits before the point.
    /// </summary>
    private const int MaxScale = 150_000;
    private static readonly BigInteger[] Powers = [.. Enumerable.Range(0, 78).Select(n => BigInteger.Pow(10, n))];

    /// <summary>NaN or an infinity; null for a finite number.</summary>
    public double? Special { get; init; }

    /// <summary>Whether it has at most 15 digits, which a double keeps, and a power of ten that is an exact double.
    /// </summary>
    internal bool IsShort => Special is null && Scale is >= 0 and <= 18 && BigInteger.Abs(Unscaled) < Powers[15];

    public static BigInteger PowerOfTen(int exponent) =>
        exponent < Powers.Length ? Powers[exponent] : BigInteger.Pow(10, exponent);

    /// <summary>Reads digits with an optional exponent, or NaN or an infinity as JSON or Debezium write them.</summary>
    /// <exception cref="FormatException">The text is no number.</exception>
    public static ExactNumber Parse(string text)
    {
        switch (text)
        {
            case "NaN" or "NAN": return new ExactNumber { Special = double.NaN };
            case "Infinity" or "POSITIVE_INFINITY": return new ExactNumber { Special = double.PositiveInfinity };
            case "-Infinity" or "NEGATIVE_INFINITY": return new ExactNumber { Special = double.NegativeInfinity };
        }
        var mark = text.AsSpan().IndexOfAny('e', 'E');
        var digits = mark < 0 ? text : text[..mark];
        var point = digits.IndexOf('.', StringComparison.Ordinal);
        var exponent = 0;
        if (digits.Length > MaxScale
            || (mark >= 0 && !int.TryParse(text.AsSpan(mark + 1), CultureInfo.InvariantCulture, out exponent))
            || !BigInteger.TryParse(point < 0 ? digits : digits.Remove(point, 1), NumberStyles.AllowLeadingSign,
                CultureInfo.InvariantCulture, out var unscaled))
            throw new FormatException("the value is not a decimal number");
        return Of(unscaled, (point < 0 ? 0L : digits.Length - point - 1) - exponent);
    }

    /// <summary>Whether <see cref="At"/> keeps all digits.</summary>
    public bool HasScale(int scale) => Scale <= scale || (Unscaled % PowerOfTen(Scale - scale)).IsZero;

    /// <summary>The unscaled value at another scale. A half is rounded away from zero.</summary>
    /// <exception cref="FormatException">The number is not finite.</exception>
    public BigInteger At(int scale)
    {
        if (Special is not null)
            throw new FormatException("the value is not a finite number");
        if (scale >= Scale)
            return scale == Scale ? Unscaled : Unscaled * PowerOfTen(scale - Scale);
        var unit = PowerOfTen(Scale - scale);
        return (Unscaled + Unscaled.Sign * (unit / 2)) / unit;
    }

    /// <summary>All digits without an exponent; or NaN, Infinity or -Infinity.</summary>
    public override string ToString()
    {
        if (Special is { } special)
            return special.ToString(CultureInfo.InvariantCulture);
        var sign = Unscaled.Sign < 0 ? "-" : "";
        var digits = BigInteger.Abs(Unscaled).ToString(CultureInfo.InvariantCulture);
        return Scale <= 0 ? sign + digits + new string('0', Unscaled.IsZero ? 0 : -Scale)
            : sign + digits.PadLeft(Scale + 1, '0').Insert(Math.Max(1, digits.Length - Scale), ".");
    }

    /// <summary>The nearest double. A division of two exact doubles is rounded correctly.</summary>
    internal double ToDouble() => IsShort ? (long)Unscaled / (double)(long)Powers[Scale]
        : double.Parse(ToString(), CultureInfo.InvariantCulture);

    internal static ExactNumber Of(BigInteger unscaled, long scale) => scale is >= -MaxScale and <= MaxScale
        ? new(unscaled, (int)scale)
        : throw new FormatException($"the decimal's scale is beyond the limit of {MaxScale}");
}
