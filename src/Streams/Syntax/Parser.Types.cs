using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

public sealed partial class Parser
{
    private static readonly Dictionary<string, SqlType> TypeNames = new (string Names, SqlType Type)[]
    {
        ("boolean bool", SqlType.Boolean), ("smallint int2 tinyint", SqlType.SmallInt),
        ("integer int int4", SqlType.Integer), ("bigint int8 oid", SqlType.BigInt),
        ("numeric decimal dec", SqlType.Numeric), ("real float4", SqlType.Real),
        ("double float8 float", SqlType.Double), ("text varchar string character name", SqlType.Text),
        ("bytea bytes varbinary", SqlType.Bytea), ("uuid", SqlType.Uuid), ("jsonb json", SqlType.Json),
        ("date", SqlType.Date), ("time", SqlType.Time), ("timestamp", SqlType.Timestamp),
        ("timestamptz timestamp_ltz", SqlType.TimestampTz), ("interval", SqlType.Interval),
    }.SelectMany(row => row.Names.Split(' '), (row, name) => (name, row.Type)).ToDictionary();

    private SqlType ParseType() => Nested(() =>
    {
        var type = ParseElementType();
        for (var depth = _depth; Accept("[", "]"); depth++)
            type = depth < Limits.Depth ? SqlType.ArrayOf(type) : throw Limits.TooDeep(Current.At);
        return type;
    });

    private SqlType ParseElementType()
    {
        Accept("pg_catalog", ".");
        var name = ParseLabel();
        if (name.Text is "array" or "map" or "struct" or "row")
            return ParseComposite(name);
        if (name.Text is "char" or "bpchar" || (name.Text == "character" && !Accept("varying")))
            return ParsePadded(name);
        if (!TypeNames.TryGetValue(name.Text, out var type))
            throw SqlException.Unknown(SqlState.UndefinedObject, "type", name.Text, TypeNames.Keys, name.At);
        if (name.Text == "double")
            Accept("precision");
        if ((type.Kind is TypeKind.Numeric or TypeKind.Text or TypeKind.Time || type.IsTimestamp) && Accept("("))
        {
            type = type with
            {
                Precision = type.Kind == TypeKind.Numeric ? ParseInteger(1, Numeric.MaxDigits)
                    : type.Kind == TypeKind.Text ? ParseInteger(1, int.MaxValue) : ParseInteger(0, 6),
            };
            if (type.Kind == TypeKind.Numeric)
                type = type with { Scale = Accept(",") ? ParseInteger(0, type.Precision!.Value) : 0 };
            Expect(")");
        }
        if (type.Kind is not (TypeKind.Timestamp or TypeKind.Time) || Accept("without", "time", "zone")
            || !(Accept("with", "time", "zone") || Accept("with", "local", "time", "zone")))
            return type;
        return type.Kind == TypeKind.Timestamp ? type with { Kind = TypeKind.TimestampTz }
            : throw SqlException.Unsupported("time with time zone", name.At);
    }

    private SqlType ParsePadded(Name name)
    {
        const int MaxLength = 10_485_760; // PostgreSQL's
        var type = SqlType.Text with { IsPadded = true, Precision = name.Text == "bpchar" ? null : 1 };
        if (!Accept("("))
            return type;
        type = type with { Precision = ParseInteger(1, MaxLength) };
        Expect(")");
        return type;
    }

    private SqlType ParseComposite(Name name)
    {
        var close = Accept("(") ? ")" : Accept("<") ? ">" : throw Unexpected();
        if (name.Text == "map")
        {
            if (ParseType().Kind != TypeKind.Text)
                throw SqlException.Unsupported("a map whose keys are not text", name.At);
            Expect(",");
        }
        var type = name.Text switch
        {
            "array" => SqlType.ArrayOf(ParseType()),
            "map" => SqlType.MapOf(ParseType()),
            _ => SqlType.StructOf(Separated(() => new SqlField(ParseLabel().Text, ParseType()))),
        };
        Expect(close);
        return type;
    }
}
