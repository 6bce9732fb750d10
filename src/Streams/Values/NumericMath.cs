using System.Numerics;

namespace Millrace.Streams.Values;

/// <summary>
/// Roots, powers and logarithms of numerics. As in PostgreSQL 15, a result has at least 16 significant digits, and at
/// least the scale of its arguments. They are computed in fixed point, with spare digits.
/// </summary>
internal static class NumericMath
{
    private const int SignificantDigits = 16, SpareDigits = 25;

    private static Numeric One => new(1, 0);

    public static Datum Sqrt(Numeric x) => Sqrt(x, ScaleFor((2 * (x.LeadingGroup().Weight + 1)) - 1, x));

    public static Datum Sqrt(Numeric x, int scale) => x.Unscaled.Sign < 0
        ? throw UndefinedPower()
        : Rounded(Root(x.Round(2 * (scale + 1)).Unscaled), scale + 1, scale);

    public static Datum Exp(Numeric x)
    {
        var digits = x.ToDouble() * Math.Log10(Math.E);
        return Exp(scale => x.Round(scale).Unscaled, digits, ScaleFor(digits, x));
    }

    public static Datum Ln(Numeric x)
    {
        var scale = ScaleFor(WeightOfLn(x), x);
        return Rounded(Ln(x, scale + SpareDigits), scale + SpareDigits, scale);
    }

    public static Datum Log(Numeric radix, Numeric x)
    {
        var scale = ScaleFor(WeightOfLn(x) - WeightOfLn(radix), radix, x);
        var working = scale + SpareDigits + (2 * Math.Max(0, -WeightOfLn(radix)));
        var divisor = Ln(radix, working) is { IsZero: false } logarithm ? logarithm
            : throw new SqlException(SqlState.DivisionByZero, "division by zero");
        return Rounded(Ln(x, working) * Numeric.Power(working) / divisor, working, scale);
    }

    public static Datum Power(Numeric x, Numeric y)
    {
        var whole = y.Trim() is { Scale: 0 } integer ? integer.Unscaled : (BigInteger?)null;
        if (x.Unscaled.IsZero ? y.Unscaled.Sign < 0 : x.Unscaled.Sign < 0 && whole is null)
            throw UndefinedPower();
        var isSmallInteger = whole >= int.MinValue && whole <= int.MaxValue;
        if (x.Unscaled.IsZero || y.Unscaled.IsZero)
            return Datum.Of(new Numeric(y.Unscaled.IsZero ? 1 : 0, 0).Round(ScaleFor(0, isSmallInteger ? x : One)));
        if (isSmallInteger && whole > 0 && whole * x.Digits.Length < Numeric.MaxDigits && whole * x.Scale < 10_000)
            return Rounded(BigInteger.Pow(x.Unscaled, (int)whole.Value), x.Scale * (int)whole.Value, ScaleFor(0, x));
        var size = x with { Unscaled = BigInteger.Abs(x.Unscaled) };
        var spare = Math.Max(0, y.Exponent);
        var digits = new Numeric(Product(SpareDigits), SpareDigits).ToDouble() * Math.Log10(Math.E);
        var result = Exp(Product, digits, isSmallInteger ? ScaleFor(0, x) : ScaleFor(digits, x, y));
        return x.Unscaled.Sign < 0 && !whole!.Value.IsEven ? Numeric.Negate(result) : result;

        BigInteger Product(int scale) => Ln(size, scale + spare) * y.Unscaled / Numeric.Power(y.Scale + spare);
    }

    public static Datum Factorial(long n) => n is < 0 or > Numeric.MaxDigits ? throw Casts.OutOfRange(SqlType.Numeric)
        : Numeric.Checked(new(Enumerable.Range(1, (int)n).Aggregate(BigInteger.One, (all, next) => all * next), 0));

    public static SqlException UndefinedPower() =>
        new(SqlState.InvalidPower, "a root of a negative number, or a negative power of zero, is undefined");

    /// <param name="weight">The power of ten of the result's first digit.</param>
    private static int ScaleFor(double weight, params Numeric[] args) => Math.Clamp(
        SignificantDigits - (int)Math.Clamp(weight, -1e6, 1e6), Math.Min(args.Max(arg => arg.Scale), Numeric.MaxDigits),
        Numeric.MaxDigits);

    private static Datum Rounded(BigInteger unscaled, int from, int to) =>
        Numeric.Checked(new Numeric(unscaled, from).Round(to));

    /// <summary>Estimates the power of ten of a logarithm's first digit.</summary>
    private static int WeightOfLn(Numeric x)
    {
        if (x.Unscaled.Sign <= 0)
            throw new SqlException(SqlState.InvalidLogarithm, "cannot take logarithm of zero or a negative number");
        var offset = x with { Unscaled = x.Unscaled - Numeric.Power(x.Scale) };
        var isNearOne = BigInteger.Abs(offset.Unscaled) * 10 <= Numeric.Power(x.Scale);
        return isNearOne ? offset.Unscaled.IsZero ? 0 : offset.Exponent - 1
            : (int)Math.Log10(Math.Abs(BigInteger.Log(x.Unscaled) - (x.Scale * Math.Log(10))));
    }

    /// <summary>The integer square root, by Newton's method from above.</summary>
    private static BigInteger Root(BigInteger square)
    {
        if (square.IsZero)
            return square;
        var root = BigInteger.One << (int)((square.GetBitLength() + 1) / 2);
        while ((root + (square / root)) / 2 is var next && next < root)
            root = next;
        return root;
    }

    /// <summary>The unscaled logarithm, from that of x divided by a power of two that brings it near 1.</summary>
    private static BigInteger Ln(Numeric x, int scale)
    {
        const int Guard = 8;
        var unit = Numeric.Power(scale + Guard);
        var top = x.Unscaled;
        var bottom = Numeric.Power(x.Scale);
        var doublings = (int)Math.Round(BigInteger.Log(top, 2) - BigInteger.Log(bottom, 2));
        top <<= Math.Max(0, -doublings);
        bottom <<= Math.Max(0, doublings);
        return (OfRatio(top, bottom) + (doublings == 0 ? 0 : doublings * OfRatio(2, 1))) / Numeric.Power(Guard);

        // ln(a / b) is twice the inverse hyperbolic tangent of (a - b) / (a + b).
        BigInteger OfRatio(BigInteger a, BigInteger b)
        {
            var term = (a - b) * unit / (a + b);
            var square = term * term / unit;
            var sum = BigInteger.Zero;
            for (var n = 1; !term.IsZero; n += 2, term = term * square / unit)
                sum += term / n;
            return 2 * sum;
        }
    }

    /// <summary>Sums the series for a halved exponent, and squares the result as often.</summary>
    /// <param name="exponent">Returns the unscaled exponent at a scale.</param>
    /// <param name="digits">The result's decimal logarithm, roughly.</param>
    private static Datum Exp(Func<int, BigInteger> exponent, double digits, int scale)
    {
        const int Halvings = 16;
        if (digits > 2 * Numeric.MaxDigits)
            throw Casts.OutOfRange(SqlType.Numeric);
        if (digits < -scale - 1)
            return Datum.Of(new Numeric(0, scale));
        var working = scale + SpareDigits + Math.Max(0, (int)digits);
        var unit = Numeric.Power(working);
        var x = exponent(working) >> Halvings;
        var sum = BigInteger.Zero;
        for (var (n, term) = (1, unit); !term.IsZero; term = term * x / unit / n++)
            sum += term;
        for (var i = 0; i < Halvings; i++)
            sum = sum * sum / unit;
        return Rounded(sum, working, scale);
    }
}
