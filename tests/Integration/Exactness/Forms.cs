using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Millrace.Integration.Exactness;

/// <summary>
/// Decides whether what a target's driver read is the value that the source's driver read, without Millrace's code.
/// Both are text; bytes are hexadecimal digits after \x, and containers are JSON.
/// </summary>
internal static partial class Forms
{
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    public static bool AreEqual(Family family, bool isArray, string? expected, string? found)
    {
        if (expected is null || found is null || expected == found)
            return expected == found;
        try
        {
            return isArray ? AreEqualArrays(family, JsonNode.Parse(expected), JsonNode.Parse(found))
                : AreEqualScalars(family, expected, found);
        }
        catch (Exception e) when (e is FormatException or System.Text.Json.JsonException or OverflowException)
        {
            return false;
        }
    }

    public static string Hex(byte[] bytes) => @"\x" + Convert.ToHexStringLower(bytes);

    private static bool AreEqualArrays(Family family, JsonNode? expected, JsonNode? found) =>
        expected is not JsonArray items ? AreEqual(family, isArray: false, expected?.ToString(), found?.ToString())
        : found is JsonArray others && items.Count == others.Count
            && items.Zip(others).All(pair => AreEqualArrays(family, pair.First, pair.Second));

    private static bool AreEqualScalars(Family family, string expected, string found) => family switch
    {
        Family.Padded => expected.TrimEnd(' ') == found.TrimEnd(' '),
        Family.Boolean => expected[0] == 't' == (char.ToLowerInvariant(found[0]) is 't' or '1'),
        Family.Integer or Family.Decimal => Number(expected) == Number(found),
        Family.Single => ((float)Real(expected)).Equals((float)Real(found)),
        Family.Double => Real(expected).Equals(Real(found)),
        Family.Bytes => Bytes(expected).SequenceEqual(Bytes(found)),
        Family.Bits => Bits(found).Contains(BigInteger.Parse("0" + expected, NumberStyles.BinaryNumber, Invariant)),
        Family.Time => Times(TimeParts.AsText(found)).Contains(Time(expected)),
        Family.Interval => Interval(expected) == Interval(TimeParts.AsText(found)),
        Family.Json => Json(JsonNode.Parse(expected)) == Json(JsonNode.Parse(found)),
        Family.Document => Json(JsonNode.Parse(expected))
            == Json(JsonNode.Parse(Regex.Replace(found, "\"([0-9.]+)\"", "$1"))),
        Family.Members => Members(expected).SequenceEqual(Members(found)),
        Family.Numbers => Coordinates(expected).SetEquals(Coordinates(found)),
        _ => false,
    };

    private static double Real(string text) => double.Parse(Special(text) ?? text, Invariant);

    private static string? Special(string text) => text.ToUpperInvariant() switch
    {
        "NAN" => "NaN",
        "INFINITY" or "POSITIVE_INFINITY" or "INF" => "Infinity",
        "-INFINITY" or "NEGATIVE_INFINITY" or "-INF" => "-Infinity",
        _ => null,
    };

    /// <summary>The significant digits and their exponent.</summary>
    private static string Number(string text)
    {
        if (Special(text) is { } special)
            return special;
        var number = Matched(NumberPattern(), string.Concat(text.Where(c => c is not ('$' or ','))));
        var digits = number["whole"].Value + number["fraction"].Value;
        var zeros = digits.Length - digits.TrimEnd('0').Length;
        var exponent = Whole(number["exponent"]) - number["fraction"].Length + zeros;
        return digits.Trim('0') is "" ? "0" : $"{number["sign"]}{digits.Trim('0')}e{exponent}";
    }

    private static byte[] Bytes(string text) =>
        text.StartsWith(@"\x", StringComparison.Ordinal) ? Convert.FromHexString(text[2..])
            : Convert.FromBase64String(text);

    /// <summary>A target has bits as a boolean, a number, binary digits, or Debezium's little-endian bytes.</summary>
    private static BigInteger[] Bits(string text) =>
        text.ToLowerInvariant() is "t" or "true" or "f" or "false" ? [char.ToLowerInvariant(text[0]) == 't' ? 1 : 0]
        : text.Length == 0 || !text.All(char.IsAsciiDigit) ? [new BigInteger(Bytes(text), isUnsigned: true)]
        : text.All(c => c is '0' or '1') ? [BigInteger.Parse("0" + text, NumberStyles.BinaryNumber, Invariant)]
        : [BigInteger.Parse(text, Invariant)];

    /// <summary>A target without such a type keeps the event's count of days or of parts of a second.</summary>
    private static string[] Times(string text) => BigInteger.TryParse(text, Invariant, out var count)
        ? [.. ((long[])[86_400_000_000_000, 1_000_000, 1000, 1]).Select(nanos => $"{count * nanos}+0")]
        : [Time(text)];

    /// <summary>Nanoseconds since 1970 or midnight, and the offset. A date that no calendar has stays text.</summary>
    private static string Time(string text)
    {
        if (Special(text) is { } special)
            return special;
        var time = Matched(TimePattern(), text);
        var (month, day) = ((int)Whole(time["month"]), (int)Whole(time["day"]));
        if (time["year"].Success && (month == 0 || day == 0))
            return Regex.Replace(text, @"\.0+$", "");
        var year = time["bc"].Success ? 1 - Whole(time["year"]) : Whole(time["year"]);
        var cycles = (long)Math.Floor((year - 2000) / 400.0); // the calendar repeats after 400 years
        var days = !time["year"].Success ? 0 : cycles * 146_097
            + new DateOnly((int)(year - cycles * 400), month, day).DayNumber - new DateOnly(1970, 1, 1).DayNumber;
        var ofDay = ((Whole(time["hour"]) * 60 + Whole(time["minute"])) * 60 + Whole(time["second"]))
            * (BigInteger)1_000_000_000 + long.Parse(time["fraction"].Value.PadRight(9, '0'), Invariant);
        var offset = time["zone"].Value.Replace(":", "", StringComparison.Ordinal).PadRight(5, '0');
        return $"{days * (BigInteger)86_400_000_000_000 + (time["minus"].Success ? -ofDay : ofDay)}"
            + $"+{int.Parse(offset, Invariant)}";
    }

    private static (decimal Months, decimal Days, decimal Seconds) Interval(string text)
    {
        var parts = Matched(IntervalPattern(), text);
        return (Part("years") * 12 + Part("months"), Part("days"),
            (Part("hours") * 3600 + Part("minutes") * 60 + Part("seconds")) * (parts["minus"].Success ? -1 : 1));

        decimal Part(string name) => parts[name].Success ? decimal.Parse(parts[name].Value, Invariant) : 0;
    }

    private static string Json(JsonNode? node) => node switch
    {
        JsonObject members => string.Join(',', members.Select(it => $"{it.Key}:{Json(it.Value)}").Order()),
        JsonArray items => $"[{string.Join(',', items.Select(Json))}]",
        _ when node?.GetValueKind() == System.Text.Json.JsonValueKind.Number => Number(node.ToString()),
        _ => node?.ToJsonString() ?? "null",
    };

    private static IEnumerable<string> Members(string text) =>
        JsonNode.Parse(text) is JsonObject members
            ? members.Select(it => $"{it.Key.TrimStart('$')}={it.Value ?? "(null)"}").Order()
            : throw new FormatException();

    /// <summary>The numbers of a shape in text, in Debezium's struct or in well-known binary.</summary>
    private static HashSet<double> Coordinates(string text)
    {
        if (text.StartsWith(@"\x", StringComparison.Ordinal))
            return WkbCoordinates(Bytes(text));
        if (text.StartsWith("SRID=0;", StringComparison.Ordinal))
            return WkbCoordinates(Convert.FromHexString(text["SRID=0;".Length..]));
        if (text.StartsWith('{') && text.Contains(':', StringComparison.Ordinal))
            return [.. JsonNode.Parse(text)!.AsObject().SelectMany(member => member switch
            {
                { Value: null } or { Key: "srid" or "extensions" } => [],
                { Key: "wkb" } => WkbCoordinates(Bytes(member.Value.ToString())),
                _ => Coordinates(member.Value.ToString()),
            })];
        return [.. RealPattern().Matches(text).Select(number => Real(number.Value))];
    }

    /// <summary>The coordinates fill the end of the bytes, after a header of fewer than 16.</summary>
    private static HashSet<double> WkbCoordinates(byte[] wkb) =>
        [.. wkb[(wkb.Length % 16)..].Chunk(8).Select(bytes => BinaryPrimitives.ReadDoubleLittleEndian(bytes))];

    private static long Whole(Group group) => group.Success ? long.Parse(group.Value, Invariant) : 0;

    private static GroupCollection Matched(Regex pattern, string text) =>
        pattern.Match(text) is { Success: true } match ? match.Groups : throw new FormatException(text);

    [GeneratedRegex(@"^(?<sign>-?)(?<whole>\d*)(\.(?<fraction>\d*))?([eE](?<exponent>[-+]?\d+))?$")]
    private static partial Regex NumberPattern();

    [GeneratedRegex(@"-?\d+(\.\d+)?([eE][-+]?\d+)?")]
    private static partial Regex RealPattern();

    [GeneratedRegex(@"^((?<year>[-+]?\d+)-(?<month>\d\d)-(?<day>\d\d))?[ T]?"
        + @"((?<minus>-)?(?<hour>\d+):(?<minute>\d\d)(:(?<second>\d\d)(\.(?<fraction>\d+))?)?)?"
        + @"(Z|(?<zone>[-+]\d\d(:\d\d)?))?(?<bc> BC)?$")]
    private static partial Regex TimePattern();

    /// <summary>ISO 8601, or PostgreSQL's default style, in which SQL shows an interval.</summary>
    [GeneratedRegex(@"^P((?<years>-?\d+)Y)?((?<months>-?\d+)M)?((?<days>-?\d+)D)?"
        + @"(T((?<hours>-?\d+)H)?((?<minutes>-?\d+)M)?((?<seconds>-?[\d.]+)S)?)?$"
        + @"|^(?=.)((?<years>[-+]?\d+) years? ?)?((?<months>[-+]?\d+) mons? ?)?((?<days>[-+]?\d+) days? ?)?"
        + @"(((?<minus>-)|\+)?(?<hours>\d+):(?<minutes>\d\d):(?<seconds>[\d.]+))?$")]
    private static partial Regex IntervalPattern();
}
