using Millrace.Streams.Expressions;
using Millrace.Streams.Values;
using static Millrace.Streams.Flink.FlinkText;

namespace Millrace.Streams.Flink;

/// <summary>
/// Arithmetic. Flink's decimals have 38 digits and a scale that follows from the operands' types, so exact results need
/// operands of the right precision.
/// </summary>
internal static class NumberTerms
{
    /// <summary>The fractional digits of a quotient. PostgreSQL gives more only to one below 0.0001.</summary>
    public const int QuotientScale = 20;

    /// <summary>Flink keeps this scale whatever the precision of the operands.</summary>
    private const int MaxSafeScale = 6;
    private const int MaxScale = 30;

    public static FlinkTerm? Of(FlinkCall call)
    {
        if (!call.Type.IsNumber || !call.Expr.Args.All(arg => arg.Type.IsNumber))
            return null;
        if (call.Type.Kind == TypeKind.Numeric)
            return Exact(call);
        var text = call.Type.IsInteger ? Integer(call) : Float(call);
        return text is null ? null : new FlinkTerm(text);
    }

    /// <summary>Rounds a double half to even, as adding 2^52 does. Flink's ROUND rounds half away from zero.</summary>
    public static string Rounded(string value) => $"CASE WHEN ABS({value}) < 4503599627370496E0 THEN SIGN({value})"
        + $" * ((ABS({value}) + 4503599627370496E0) - 4503599627370496E0) ELSE {value} END";

    /// <summary>Converts to a decimal. Flink makes a value NULL that does not fit, so the job fails instead.</summary>
    public static string Fitted(FlinkTerm value, int precision, int scale) =>
        $"DECIMAL({precision}, {scale})" is var type && scale <= precision
            ? OrElse($"CAST({value} AS {type})", Failure($"out of range for {type}", value.Text, type))
            : throw Refused($"a numeric with {scale} fractional digits");

    /// <summary>Moves the point of a whole decimal to the left.</summary>
    public static string Shifted(string whole, int scale) =>
        scale == 0 ? whole : $"({whole} * 0.{new string('0', scale - 1)}1)";

    public static string Rescaled(FlinkTerm value, int scale) => scale <= Math.Max(MaxSafeScale, value.Scale)
        ? $"CAST({value} AS DECIMAL({MaxDigits}, {scale}))" : Fitted(value, MaxDigits, scale);

    /// <summary>
    /// Divides with PostgreSQL's scale: 16 digits, less four for each group of four digits by which the dividend is
    /// longer than the divisor. Each scale has a division of its own, since Flink's ROUND needs a constant one.
    /// </summary>
    public static FlinkTerm Quotient(FlinkTerm a, FlinkTerm b)
    {
        var least = Math.Max(a.Scale, b.Scale);
        if (least > QuotientScale / 2)
            throw Refused("a division of a quotient, an average or another numeric with over 10 fractional digits",
                "Round it first, or cast it to double precision.");
        var top = LeadingGroup(a);
        var bottom = LeadingGroup(b);
        var weight = $"{top.Weight} - {bottom.Weight} - CASE WHEN {top.Value} <= {bottom.Value} THEN 1 ELSE 0 END";
        var type = $"DECIMAL({MaxDigits}, {QuotientScale})";
        var quotients = Enumerable.Range(0, 6).Select(i => Math.Max(least, QuotientScale - (4 * i))).Distinct()
            .Select(scale => $"CAST({Divided(scale)} AS {type})").ToList();
        return new(OrElse($"ARRAY[{List(quotients)}][LEAST(GREATEST({weight} + 2, 1), {quotients.Count})]",
            Failure("a quotient is out of range", $"CAST({a} AS DOUBLE) / {b}", type)), QuotientScale, IsVarying: true);

        // Flink gives the fraction the digits that the dividend's type leaves, and at least six.
        string Divided(int scale) => scale < MaxSafeScale ? $"ROUND({Divided(QuotientScale - 4)}, {scale})"
            : $"CAST({a} AS DECIMAL({Math.Min(MaxDigits, MaxDigits - scale + a.Scale - b.Scale)}, {a.Scale}))"
                + $" / CAST({b} AS DECIMAL({MaxDigits}, {b.Scale}))";
    }

    /// <summary>The position and the value of the first group of four digits that is not zero.</summary>
    private static (string Weight, string Value) LeadingGroup(FlinkTerm number)
    {
        var groups = (number.Scale + 3) / 4;
        var whole = groups == 0 ? number.Text : $"CAST({number} * 1{new string('0', 4 * groups)} AS DECIMAL(38, 0))";
        var digits = $"CAST(ABS({whole}) AS STRING)";
        return ($"((CHAR_LENGTH({digits}) - 1) / 4 - {groups})",
            $"CAST(SUBSTR({digits}, 1, MOD(CHAR_LENGTH({digits}) - 1, 4) + 1) AS INT)");
    }

    private static string? Integer(FlinkCall call)
    {
        var args = call.Args.Select((arg, i) => call.TypeOf(i) == call.Type ? arg.Text
            : $"CAST({arg} AS {Type(call.Type)})").ToList();
        return (call.Name, args.Count) switch
        {
            ("+" or "-" or "*" or "/", 2) => $"({args[0]} {call.Name} {args[1]})",
            ("%", 2) => $"MOD({args[0]}, {args[1]})",
            ("-", 1) => $"(- {args[0]})",
            ("abs", 1) => $"ABS({args[0]})",
            _ => null,
        };
    }

    private static string? Float(FlinkCall call) => (call.Name, call.Args.Length) switch
    {
        ("+" or "-" or "*" or "/", 2) => $"({call[0]} {call.Name} {call[1]})",
        ("-", 1) => $"(- {call[0]})",
        ("round", 1) => Rounded(call[0].Text),
        ("trunc", 1) => $"(SIGN({call[0]}) * FLOOR(ABS({call[0]})))",
        ("abs" or "floor" or "ceil" or "sign" or "sqrt" or "exp" or "ln" or "log10" or "power" or "radians" or "degrees"
            or "sin" or "cos" or "tan" or "asin" or "acos" or "atan" or "atan2", _) =>
            $"{call.Name.ToUpperInvariant()}({List(call.Args)})",
        _ => null,
    };

    private static FlinkTerm? Exact(FlinkCall call)
    {
        var a = call[0];
        var scale = call.Args.Max(arg => arg.Scale);
        var both = new FlinkTerm("", scale, call.Args.Any(arg => arg.IsVarying));
        return (call.Name, call.Args.Length) switch
        {
            ("+" or "-", 2) => both.With(scale <= MaxSafeScale ? $"({a} {call.Name} {call[1]})"
                : $"({Fitted(a, MaxDigits - 1, scale)} {call.Name} {Fitted(call[1], MaxDigits - 1, scale)})"),
            ("*", 2) => both with { Text = Product(call), Scale = a.Scale + call[1].Scale },
            ("/", 2) => Quotient(a, call[1]),
            ("%", 2) => both.With($"MOD({Rescaled(a, scale)}, {Rescaled(call[1], scale)})"),
            ("-", 1) => a.With($"(- {a})"),
            ("abs", 1) => a.With($"ABS({a})"),
            ("trim_scale", 1) => a with { IsVarying = a.Scale > 0 },
            ("sign" or "floor" or "ceil", 1) =>
                new($"CAST({call.Name.ToUpperInvariant()}({a}) AS DECIMAL({MaxDigits}, 0))"),
            ("round" or "trunc", var count) when (count == 1 ? 0 : call.Long(1)) is { } digits
                and >= -MaxScale and <= MaxScale && (int)Math.Max(digits, 0) is var kept =>
                new(Rescaled(a.With($"{(call.Name == "round" ? "ROUND" : "TRUNCATE")}({a}, {digits})"), kept), kept),
            _ => null,
        };
    }

    /// <summary>The operands share the digits that the product's fraction leaves, the shorter one first.</summary>
    private static string Product(FlinkCall call)
    {
        var scale = call[0].Scale + call[1].Scale;
        if (scale <= MaxSafeScale)
            return $"({call[0]} * {call[1]})";
        if (scale > MaxScale)
            throw Refused($"a product with more than {MaxScale} fractional digits", "Round its factors first.");
        var left = Digits(call.Expr.Args[0]);
        var right = Digits(call.Expr.Args[1]);
        var digits = MaxDigits - 1 - scale;
        left = left < right ? Math.Min(left, digits / 2) : digits - Math.Min(right, digits / 2);
        return $"({Fitted(call[0], left + call[0].Scale, call[0].Scale)} * "
            + $"{Fitted(call[1], digits - left + call[1].Scale, call[1].Scale)})";

        static int Digits(Expr factor) => factor is { Kind: ExprKind.Literal, Value.IsNull: false }
            ? Math.Max(1, factor.Value.Numeric.Exponent)
            : factor.Type.Precision - (factor.Type.Scale ?? 0) ?? MaxDigits;
    }
}
