using System.Globalization;
using Millrace.Connect.ClickHouse.Config;
using Millrace.Schemas.Types;
using static Millrace.Connect.ClickHouse.Sessions.SqlText;

namespace Millrace.Connect.ClickHouse.Types;

/// <summary>How RowBinary encodes a type.</summary>
internal enum Form
{
    Unsupported,
    Number,
    Float,
    Bool,
    Time,
    String,
    FixedString,
    Json,
    Uuid,
    Enum,
    Address,
    Array,
    Map,
    Tuple,
}

/// <summary>A type of ClickHouse. Immutable.</summary>
/// <param name="Logical">The values that it holds.</param>
/// <param name="Width">The bytes of a value; 0 if they vary.</param>
internal sealed record ColumnType(Form Form, DataType Logical, int Width = 0)
{
    private const long StartOfYearZero = -62_167_219_200, EndOfYear9999 = 253_402_300_799;

    private static readonly (long Min, long Max) Calendar =
        (StartOf(ClickHouseScheme.FirstYear), StartOf(ClickHouseScheme.LastYear + 1) - 1);

    public bool IsNullable { get; private init; }

    public bool IsUnsigned { get; private init; }

    /// <summary>An array's element, a map's key and value, or a tuple's members.</summary>
    public IReadOnlyList<ColumnType> Parts { get; private init; } = [];

    /// <summary>Its name as a member of a tuple; null if it has none.</summary>
    public string? Member { get; private init; }

    public Dictionary<string, int> Labels { get; private init; } = [];

    public bool IsSupported => Form != Form.Unsupported && Parts.All(part => part.IsSupported);

    /// <param name="hasAllYears">Whether DateTime64 has the years 0 to 9999, as it does since 26.7.</param>
    public static ColumnType Parse(string text, bool hasAllYears = false)
    {
        var (name, arguments) = (FirstToken(text), Arguments(text));
        var type = name switch
        {
            "Nullable" => Inner(arguments[0]) with { IsNullable = true },
            "LowCardinality" or "SimpleAggregateFunction" => Inner(arguments[^1]),
            "Array" => new(Form.Array, new(LogicalKind.Array)) { Parts = arguments.ConvertAll(Inner) },
            "Nested" => Inner($"Array(Tuple{text[name.Length..]})"),
            "Map" => new(Form.Map, new(LogicalKind.Map)) { Parts = arguments.ConvertAll(Inner) },
            "Tuple" => new(Form.Tuple, new(LogicalKind.Struct)) { Parts = arguments.ConvertAll(MemberOf) },
            "DateTime64" => Ticks(Number(arguments[0]), hasAllYears ? (StartOfYearZero, EndOfYear9999) : Calendar),
            _ => Scalar(name, arguments),
        };
        return type with { Logical = type.Logical with { Label = text } };

        ColumnType Inner(string part) => Parse(part, hasAllYears);

        ColumnType MemberOf(string part) => part[FirstToken(part).Length..] is [' ', .. var rest]
            ? Inner(rest) with { Member = Unquoted(FirstToken(part)) }
            : Inner(part);
    }

    private static ColumnType Scalar(string name, List<string> arguments) => name switch
    {
        ['I', 'n', 't', >= '1' and <= '9', ..] => Integer(Number(name[3..]), isUnsigned: false),
        ['U', 'I', 'n', 't', .. var bits] => Integer(Number(bits), isUnsigned: true),
        "Float32" => new(Form.Float, new(LogicalKind.Float) { Bits = 32 }, 4),
        "Float64" => new(Form.Float, new(LogicalKind.Float) { Bits = 64 }, 8),
        "Decimal" => Decimal(Number(arguments[0]), Number(arguments[1])),
        "Bool" => new(Form.Bool, new(LogicalKind.Boolean), 1),
        "String" => new(Form.String, new(LogicalKind.String)),
        "FixedString" => new(Form.FixedString, new(LogicalKind.String), Number(arguments[0])),
        "JSON" => new(Form.Json, new(LogicalKind.Json)),
        "UUID" => new(Form.Uuid, new(LogicalKind.Uuid), 16),
        "IPv4" or "IPv6" => new(Form.Address, new(LogicalKind.Other), name == "IPv4" ? 4 : 16),
        "Date" => new(Form.Time, new(LogicalKind.Date) { Range = (0, (Temporal.SecondsPerDay << 16) - 1) }, 2),
        "Date32" => new(Form.Time, new(LogicalKind.Date) { Range = Calendar }, 4),
        "DateTime" => Ticks(0, (0, uint.MaxValue)) with { Width = 4 },
        "Enum8" or "Enum16" => new(Form.Enum, new(LogicalKind.String), name == "Enum8" ? 1 : 2)
        {
            Labels = arguments.ToDictionary(it => Unquoted(FirstToken(it)), it => Number(it.Split('=')[^1])),
        },
        _ => new(Form.Unsupported, new(LogicalKind.Other)),
    };

    /// <summary>A logical integer has at most 64 bits with a sign, so a wider one counts as a decimal.</summary>
    private static ColumnType Integer(int bits, bool isUnsigned)
    {
        DataType logical = bits > (isUnsigned ? 32 : 64)
            ? new(LogicalKind.Decimal) { Scale = 0 }
            : new(LogicalKind.Integer) { Bits = bits, Range = isUnsigned ? (0, (1L << bits) - 1) : null };
        return new(Form.Number, logical, bits / 8) { IsUnsigned = isUnsigned };
    }

    private static ColumnType Decimal(int digits, int scale) => new(Form.Number,
        new(LogicalKind.Decimal) { Precision = digits, Scale = scale },
        digits switch { <= 9 => 4, <= 18 => 8, <= 38 => 16, _ => 32 });

    private static ColumnType Ticks(int digits, (long Min, long Max) seconds)
    {
        var perSecond = (long)ExactNumber.PowerOfTen(digits);
        var most = long.MaxValue / perSecond - 1;
        var logical = new DataType(LogicalKind.ZonedTimestamp)
        {
            Scale = digits,
            NanosPerUnit = Temporal.NanosPerSecond / perSecond,
            Range = (Math.Max(seconds.Min, -most), Math.Min(seconds.Max, most)),
        };
        return new(Form.Time, logical, 8);
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static long StartOf(int year) => new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero).ToUnixTimeSeconds();
}
