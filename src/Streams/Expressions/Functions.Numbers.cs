using System.Numerics;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

public static partial class Functions
{
    private static IEnumerable<Overload> NumberFunctions() =>
        new[] { SqlType.Integer, SqlType.BigInt, SqlType.SmallInt }.SelectMany(IntegerFunctions)
            .Concat(new[] { SqlType.Double, SqlType.Real }.SelectMany(FloatOperators))
            .Concat(NumericFunctions(SqlType.Numeric)).Concat(DoubleFunctions(SqlType.Double))
            .Concat(AngleFunctions(SqlType.Double));

    /// <summary>The functions whose result release 0.2.0 computed as a double.</summary>
    private static ILookup<string, Overload> ExactFunctions => field ??= Indexed(
    [
        Of("sqrt", SqlType.Numeric, SqlType.Numeric, a => NumericMath.Sqrt(a.Numeric)),
        Of("exp", SqlType.Numeric, SqlType.Numeric, a => NumericMath.Exp(a.Numeric)),
        Of("ln", SqlType.Numeric, SqlType.Numeric, a => NumericMath.Ln(a.Numeric)),
        Of("log10 log", SqlType.Numeric, SqlType.Numeric, a => NumericMath.Log(new(10, 0), a.Numeric)),
        Of("power pow ^", SqlType.Numeric, SqlType.Numeric, SqlType.Numeric,
            (a, b) => NumericMath.Power(a.Numeric, b.Numeric)),
    ]);

    /// <summary>Binds the calls for which a view of release 0.2.0 keeps another result; null for any other.</summary>
    internal static Expr? Revised(string name, Expr[] args) => (name, args) switch
    {
        ("extract", [{ Kind: ExprKind.Literal, Value.Kind: DatumKind.Bytes } unit, { Type.Kind: TypeKind.Date }]) =>
            TimeUnits.Parse(unit.Value.Text) switch
            {
                TimeUnit.Epoch or TimeUnit.Julian => Call("trunc", Call(name, args)),
                < TimeUnit.Day and var field => throw field.NotFor(SqlType.Date),
                _ => null,
            },
        _ => args.Any(arg => arg.Type.Kind == TypeKind.Numeric) ? Overloaded(ExactFunctions, name, args) : null,
    };

    private static Overload[] IntegerFunctions(SqlType type)
    {
        var (min, max) = type.Kind switch
        {
            TypeKind.SmallInt => (short.MinValue, short.MaxValue),
            TypeKind.Integer => (int.MinValue, int.MaxValue),
            _ => (long.MinValue, long.MaxValue),
        };
        return
        [
            Of("+", type, type, type, (a, b) => Fit((Int128)a.Long + b.Long)),
            Of("-", type, type, type, (a, b) => Fit((Int128)a.Long - b.Long)),
            Of("*", type, type, type, (a, b) => Fit(Math.BigMul(a.Long, b.Long))),
            Of("/", type, type, type, (a, b) => Fit(b.Long == -1 ? -(Int128)a.Long : a.Long / NonZero(b.Long))),
            Of("% mod", type, type, type, (a, b) => Datum.Of(b.Long == -1 ? 0 : a.Long % NonZero(b.Long))),
            Of("&", type, type, type, (a, b) => Datum.Of(a.Long & b.Long)),
            Of("|", type, type, type, (a, b) => Datum.Of(a.Long | b.Long)),
            Of("-", type, type, a => Fit(-(Int128)a.Long)),
            Of("abs @", type, type, a => Fit(Int128.Abs(a.Long))),
            Of("#", type, type, type, (a, b) => Datum.Of(a.Long ^ b.Long)),
            Of("~", type, type, a => Datum.Of(~a.Long)),
            Of("<<", type, SqlType.Integer, type, (a, by) => Wrapped(a.Long << Distance(by))),
            Of(">>", type, SqlType.Integer, type, (a, by) => Datum.Of(a.Long >> Distance(by))),
            Of("gcd", type, type, type, (a, b) => Fit((Int128)BigInteger.GreatestCommonDivisor(a.Long, b.Long))),
            Of("lcm", type, type, type, (a, b) => Fit((Int128)LeastMultiple(a.Long, b.Long))),
        ];

        int Distance(Datum by) => (int)by.Long & (type.Kind == TypeKind.BigInt ? 63 : 31);

        Datum Wrapped(long value) =>
            Datum.Of(max == short.MaxValue ? (short)value : max == int.MaxValue ? (int)value : value);

        Datum Fit(Int128 value) => value >= min && value <= max ? Datum.Of((long)value) : throw Casts.OutOfRange(type);
    }

    private static Overload[] FloatOperators(SqlType type)
    {
        return
        [
            Of("+", type, type, type, (a, b) => Fit(a.Double + b.Double, a, b)),
            Of("-", type, type, type, (a, b) => Fit(a.Double - b.Double, a, b)),
            Of("*", type, type, type, (a, b) => Fit(a.Double * b.Double, a, b)),
            Of("/", type, type, type, (a, b) => double.IsNaN(a.Double) ? a : Fit(a.Double / NonZero(b.Double), a, b)),
            Of("-", type, type, a => Datum.Of(-a.Double)),
            Of("abs @", type, type, a => Datum.Of(Math.Abs(a.Double))),
        ];

        Datum Fit(double value, Datum a, Datum b) => Casts.Fit(Finite(value, a, b), type);
    }

    private static Overload[] NumericFunctions(SqlType type) =>
    [
        Of("+", type, type, type, Numeric.Add),
        Of("-", type, type, type, (a, b) => Numeric.Add(a, Numeric.Negate(b))),
        Of("*", type, type, type, Numeric.Multiply),
        Of("/", type, type, type, Numeric.Divide),
        Of("% mod", type, type, type, Numeric.Remainder),
        Of("-", type, type, Numeric.Negate),
        Of("abs @", type, type, a => a.Numeric.Unscaled.Sign < 0 ? Numeric.Negate(a) : a),
        Of("sign", type, type, a => Datum.OfScaled(a.Numeric.Unscaled.Sign, 0)),
        Of("round", type, type, a => Datum.Of(a.Numeric.Round(0))),
        Of("round", type, SqlType.Integer, type, (a, b) => Datum.Of(a.Numeric.Round(ScaleOf(b)))),
        Of("trunc", type, type, a => Datum.Of(a.Numeric.Truncate(0))),
        Of("trunc", type, SqlType.Integer, type, (a, b) => Datum.Of(a.Numeric.Truncate(ScaleOf(b)))),
        Of("floor", type, type, a => Toward(a.Numeric, -1)),
        Of("ceil ceiling", type, type, a => Toward(a.Numeric, 1)),
        Of("trim_scale", type, type, a => Datum.Of(a.Numeric.Trim())),
        Of("scale", type, SqlType.Integer, a => Datum.Of(a.Numeric.Scale)),
        Of("min_scale", type, SqlType.Integer, a => Datum.Of(a.Numeric.Trim().Scale)),
        Of("div", type, type, type, (a, b) =>
            Datum.Of(AtCommonScale(a.Numeric, b.Numeric, (x, y) => x / NonZero(y)) with { Scale = 0 })),
        Of("gcd", type, type, type,
            (a, b) => Datum.Of(AtCommonScale(a.Numeric, b.Numeric, BigInteger.GreatestCommonDivisor))),
        Of("lcm", type, type, type, (a, b) => Numeric.Checked(AtCommonScale(a.Numeric, b.Numeric, LeastMultiple))),
        Of("log", type, type, type, (a, b) => NumericMath.Log(a.Numeric, b.Numeric)),
        Of("factorial", SqlType.BigInt, type, a => NumericMath.Factorial(a.Long)),
        Of("width_bucket", [type, type, type, SqlType.Integer], SqlType.Integer, a => WidthBucket(a, () =>
            (long)AtCommonScale(Difference(a[0], a[1]), Difference(a[2], a[1]), (x, y) => x * a[3].Long / y).Unscaled)),
    ];

    private static Overload[] NumberFormatFunctions(SqlType type) =>
    [
        Prepared("to_char", type, SqlType.Text, text => new NumberPattern(text),
            (pattern, a) => Datum.Of(pattern.Format(a.Numeric))),
        Prepared("to_number", SqlType.Text, type, text => new NumberPattern(text),
            (pattern, a) => pattern.Parse(a.Text)),
    ];

    private static Overload[] DoubleFunctions(SqlType type) =>
    [
        .. new (string Name, Func<double, double> Function)[]
        {
            ("round", Math.Round), ("trunc", Math.Truncate), ("floor", Math.Floor), ("ceil ceiling", Math.Ceiling),
            ("sqrt |/", Math.Sqrt), ("cbrt ||/", Math.Cbrt), ("exp", Math.Exp), ("ln", Math.Log),
            ("log10 log", Math.Log10), ("tanh", Math.Tanh), ("asinh", Math.Asinh),
            ("sin", Math.Sin), ("cos", Math.Cos), ("tan", Math.Tan), ("asin", Math.Asin), ("acos", Math.Acos),
            ("atan", Math.Atan), ("radians", double.DegreesToRadians), ("degrees", double.RadiansToDegrees),
            ("sign", x => x > 0 ? 1 : x < 0 ? -1 : 0),
        }.Select(it => Of(it.Name, type, type, a => Finite(it.Function(a.Double), a, a))),
        Of("power pow ^", type, type, type, (a, b) =>
            (a.Double == 0 && b.Double < 0) || (a.Double < 0 && Math.Floor(b.Double) < b.Double)
                ? throw NumericMath.UndefinedPower() : Finite(Math.Pow(a.Double, b.Double), a, b)),
        Of("atan2", type, type, type, (a, b) => Datum.Of(Math.Atan2(a.Double, b.Double))),
        Of("pi", [], type, _ => Datum.Of(Math.PI)),

        // These reach infinity without an error.
        Of("cot", type, type, a => Datum.Of(1 / Math.Tan(a.Double))),
        Of("sinh", type, type, a => Datum.Of(Math.Sinh(a.Double))),
        Of("cosh", type, type, a => Datum.Of(Math.Cosh(a.Double))),
        Of("acosh", type, type, a => a.Double < 1 ? throw OutOfDomain() : Datum.Of(Math.Acosh(a.Double))),
        Of("atanh", type, type, a => Math.Abs(a.Double) > 1 ? throw OutOfDomain() : Datum.Of(Math.Atanh(a.Double))),
        Of("width_bucket", [type, type, type, SqlType.Integer], SqlType.Integer,
            a => double.IsNaN(a[0].Double) || !double.IsFinite(a[2].Double - a[1].Double)
                ? throw new SqlException(SqlState.InvalidBucket, "the value must be a number, and the bounds finite")
                : WidthBucket(a, () => (long)(a[3].Long * (a[0].Double - a[1].Double) / (a[2].Double - a[1].Double)))),
    ];

    /// <summary>The functions of degrees, which are exact for the multiples of 30 and 45 that have a short result.
    /// </summary>
    private static Overload[] AngleFunctions(SqlType type)
    {
        return
        [
            .. new (string Name, Func<double, double> Function)[]
            {
                ("sind", Sine), ("cosd", Cosine), ("tand", x => Sine(x) / Cosine(x)),
                ("cotd", x => Cosine(x) / Sine(x)), ("asind", x => Degrees(Math.Asin(x))),
                ("acosd", x => Degrees(Math.Acos(x))), ("atand", x => Degrees(Math.Atan(x))),
            }.Select(it => Of(it.Name, type, type, a => it.Function(a.Double) is var result && double.IsNaN(result)
                && !double.IsNaN(a.Double) ? throw OutOfDomain() : Datum.Of(result + 0.0))),
            Of("atan2d", type, type, type, (a, b) => Datum.Of(Degrees(Math.Atan2(a.Double, b.Double)))),
        ];

        static double Sine(double degrees)
        {
            var angle = Math.IEEERemainder(degrees, 360);
            var acute = Math.Min(Math.Abs(angle), 180 - Math.Abs(angle));
            return Math.CopySign(acute == 30 ? 0.5 : Math.Sin(double.DegreesToRadians(acute)), angle) + 0.0;
        }

        static double Cosine(double degrees) => Sine(90 - Math.Abs(Math.IEEERemainder(degrees, 360)));

        static double Degrees(double radians) => double.RadiansToDegrees(radians) is var degrees
            && Math.Round(degrees / 15) * 15 is not 0 and var near && Math.Abs(degrees - near) < 3e-14 ? near : degrees;
    }

    /// <param name="a">The value, the two bounds, and the number of buckets.</param>
    /// <param name="before">The number of whole buckets before a value that is within the bounds.</param>
    private static Datum WidthBucket(Datum[] a, Func<long> before)
    {
        var direction = Math.Sign(Datum.Compare(a[2], a[1]));
        if (a[3].Long <= 0 || direction == 0)
            throw new SqlException(SqlState.InvalidBucket, "the count must be positive, and the bounds must differ");
        return Casts.Fit(Datum.Of(direction * Datum.Compare(a[0], a[1]) < 0 ? 0
            : direction * Datum.Compare(a[0], a[2]) >= 0 ? a[3].Long + 1 : before() + 1), SqlType.Integer);
    }

    private static Numeric Difference(Datum a, Datum b) => Numeric.Add(a, Numeric.Negate(b)).Numeric;

    /// <summary>Applies a function of integers to two numbers at their common scale.</summary>
    private static Numeric AtCommonScale(Numeric a, Numeric b, Func<BigInteger, BigInteger, BigInteger> function)
    {
        var scale = Math.Max(a.Scale, b.Scale);
        return new(function(a.Round(scale).Unscaled, b.Round(scale).Unscaled), scale);
    }

    private static BigInteger LeastMultiple(BigInteger a, BigInteger b) =>
        a.IsZero ? a : BigInteger.Abs(a * b) / BigInteger.GreatestCommonDivisor(a, b);

    private static int ScaleOf(Datum scale) => (int)Math.Clamp(scale.Long, -Numeric.MaxDigits, Numeric.MaxDigits);

    private static Datum Toward(Numeric value, int sign) => value.Truncate(0) is var whole
        && Math.Sign(Numeric.Compare(value, whole)) == sign
        ? Datum.Of(new Numeric(whole.Unscaled + sign, 0)) : Datum.Of(whole);

    private static T NonZero<T>(T divisor) where T : INumber<T> =>
        T.IsZero(divisor) ? throw new SqlException(SqlState.DivisionByZero, "division by zero") : divisor;

    private static Datum Finite(double result, Datum a, Datum b) =>
        double.IsFinite(result) || !double.IsFinite(a.Double) || !double.IsFinite(b.Double) ? Datum.Of(result)
        : throw OutOfDomain();

    private static SqlException OutOfDomain() =>
        new(SqlState.OutOfRange, "the argument or the result of a function is out of range");
}
