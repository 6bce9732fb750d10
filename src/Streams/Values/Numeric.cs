using System.Globalization;
using System.Numerics;

namespace Millrace.Streams.Values;

/// <summary>An exact decimal number: <paramref name="Unscaled"/> divided by ten to the non-negative scale.</summary>
public readonly record struct Numeric(BigInteger Unscaled, int Scale)
{
    /// <summary>The most digits on either side of the point, which bounds the cost of arithmetic.</summary>
    public const int MaxDigits = 1000;

    private const int MaxBits = 2 * MaxDigits * 10 / 3;
    private const int DivisionDigits = 16;

    private static readonly BigInteger[] Powers = [.. Enumerable.Range(0, 40).Select(n => BigInteger.Pow(10, n))];

    /// <summary>The position of the first digit: 1 for 1.5, 0 for 0.5 and -1 for 0.05.</summary>
    public int Exponent => Digits.Length - Scale;

    internal string Digits => BigInteger.Abs(Unscaled).ToString(CultureInfo.InvariantCulture);

    public static BigInteger Power(int digits) => digits < Powers.Length ? Powers[digits] : BigInteger.Pow(10, digits);

    public static bool TryParse(ReadOnlySpan<char> text, out Numeric value)
    {
        value = default;
        var exponent = 0;
        if (text.IndexOfAny('e', 'E') is >= 0 and var e)
        {
            if (!int.TryParse(text[(e + 1)..], NumberStyles.AllowLeadingSign, null, out exponent))
                return false;
            text = text[..e];
        }
        var point = text.IndexOf('.');
        if (text.Length > MaxDigits || exponent is > MaxDigits or < -MaxDigits
            || (point >= 0 && text[point..].ContainsAny('-', '+')) || !BigInteger.TryParse(
                point < 0 ? text : string.Concat(text[..point], text[(point + 1)..]), NumberStyles.AllowLeadingSign,
                CultureInfo.InvariantCulture, out var unscaled))
            return false;
        var scale = (point < 0 ? 0 : text.Length - point - 1) - exponent;
        value = scale < 0 ? new(unscaled * Power(-scale), 0) : new(unscaled, scale);
        return true;
    }

    /// <summary>The shortest decimal that converts back to the same double.</summary>
    public static Numeric Of(double value) => TryParse(value.ToString(CultureInfo.InvariantCulture), out var parsed)
        ? parsed : throw new SqlException(SqlState.OutOfRange, "cannot convert NaN or infinity to numeric");

    /// <param name="scale">May be negative.</param>
    public static Datum OfUnscaled(BigInteger unscaled, int scale)
    {
        if (unscaled.GetBitLength() > MaxBits || scale is > MaxDigits or < -MaxDigits)
            throw Casts.OutOfRange(SqlType.Numeric);
        return Checked(scale >= 0 ? new(unscaled, scale) : new(unscaled * Power(-scale), 0));
    }

    public static int Compare(Numeric left, Numeric right)
    {
        var scale = Math.Max(left.Scale, right.Scale);
        return left.Round(scale).Unscaled.CompareTo(right.Round(scale).Unscaled);
    }

    public static Datum Add(Datum left, Datum right)
    {
        if (left.IsInline(out var scale) && right.IsInline(out var other) && scale == other
            && ((Int128)left.Long + right.Long) is var sum && sum == (long)sum)
            return Datum.OfScaled((long)sum, scale);
        var a = left.Numeric;
        var b = right.Numeric;
        scale = Math.Max(a.Scale, b.Scale);
        return Datum.Of(new Numeric(a.Round(scale).Unscaled + b.Round(scale).Unscaled, scale));
    }

    public static Datum Multiply(Datum left, Datum right)
    {
        if (left.IsInline(out var scale) && right.IsInline(out var other)
            && ((Int128)left.Long * right.Long) is var product && product == (long)product)
            return Datum.OfScaled((long)product, scale + other);
        var a = left.Numeric;
        var b = right.Numeric;
        return Checked(new(a.Unscaled * b.Unscaled, a.Scale + b.Scale));
    }

    public static Datum Negate(Datum value) => Multiply(value, Datum.OfScaled(-1, 0));

    /// <summary>Divides with PostgreSQL's scale, which it derives from groups of four digits.</summary>
    public static Datum Divide(Datum left, Datum right)
    {
        var a = left.Numeric;
        var b = NonZero(right);
        var top = a.LeadingGroup();
        var bottom = b.LeadingGroup();
        var weight = top.Weight - bottom.Weight - (top.Value <= bottom.Value ? 1 : 0);
        var scale = Math.Min(Math.Max(DivisionDigits - (4 * weight), Math.Max(a.Scale, b.Scale)), MaxDigits);
        return Checked(new(Quotient(a.Unscaled * Power(scale + b.Scale), b.Unscaled * Power(a.Scale)), scale));
    }

    public static Datum Remainder(Datum left, Datum right)
    {
        var a = left.Numeric;
        var b = NonZero(right);
        var scale = Math.Max(a.Scale, b.Scale);
        return Datum.Of(new Numeric(a.Round(scale).Unscaled % b.Round(scale).Unscaled, scale));
    }

    /// <summary>Rounds half away from zero. A negative scale rounds before the point.</summary>
    public Numeric Round(int scale) => scale == Scale ? this
        : scale > Scale ? new(Unscaled * Power(scale - Scale), scale)
        : new(Quotient(Unscaled, Power(Scale - scale)) * Power(Math.Max(-scale, 0)), Math.Max(scale, 0));

    public Numeric Truncate(int scale) => scale >= Scale ? Round(scale)
        : new(Unscaled / Power(Scale - scale) * Power(Math.Max(-scale, 0)), Math.Max(scale, 0));

    /// <summary>The same number without trailing zeros after the point.</summary>
    public Numeric Trim()
    {
        var (unscaled, scale) = this;
        for (; scale > 0 && (unscaled % 10).IsZero; scale--)
            unscaled /= 10;
        return new(unscaled, scale);
    }

    public double ToDouble() => double.Parse(ToString(), CultureInfo.InvariantCulture);

    public override string ToString()
    {
        var digits = Digits.PadLeft(Scale + 1, '0');
        return (Unscaled.Sign < 0 ? "-" : "") + (Scale == 0 ? digits : digits.Insert(digits.Length - Scale, "."));
    }

    internal static Datum Checked(Numeric value)
    {
        value = value.Scale > MaxDigits ? value.Round(MaxDigits) : value;
        return value.Unscaled.GetBitLength() <= MaxBits ? Datum.Of(value)
            : throw new SqlException(SqlState.OutOfRange, "value overflows numeric format");
    }

    private static Numeric NonZero(Datum divisor) => divisor.Numeric is { Unscaled.IsZero: false } value
        ? value : throw new SqlException(SqlState.DivisionByZero, "division by zero");

    private static BigInteger Quotient(BigInteger top, BigInteger bottom)
    {
        var (quotient, rest) = BigInteger.DivRem(top, bottom);
        return BigInteger.Abs(rest) * 2 >= BigInteger.Abs(bottom) ? quotient + (top.Sign * bottom.Sign) : quotient;
    }

    internal (int Weight, int Value) LeadingGroup()
    {
        if (Unscaled.IsZero)
            return (0, 0);
        var digits = Digits;
        var weight = (digits.Length - Scale - 1) >> 2;
        var length = digits.Length - Scale - (4 * weight);
        return (weight, int.Parse(digits.PadRight(length, '0').AsSpan(0, length), CultureInfo.InvariantCulture));
    }
}
