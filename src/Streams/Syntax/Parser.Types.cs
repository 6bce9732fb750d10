using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

public sealed partial class Parser
{
    private static readonly Dictionary<string, SqlType> TypeNames = new (string Names, SqlType Type)[]
    {
        ("boolean bool", SqlType.Boolean), ("smallint int2 tinyint", SqlType.SmallInt),
        ("integer int int4", SqlType.Integer), ("bigint int8", SqlType.BigInt),
        ("numeric decimal dec", SqlType.Numeric), ("real float4", SqlType.Real),
        ("double float8 float", SqlType.Double), ("text varchar string character", SqlType.Text),
        ("bytea bytes varbinary", SqlType.Bytea), ("uuid", SqlType.Uuid), ("jsonb json", SqlType.Json),
        ("date", SqlType.Date), ("time", SqlType.Time), ("timestamp", SqlType.Timestamp),
        ("timestamptz timestamp_ltz", SqlType.TimestampTz), ("interval", SqlType.Interval),
        ("oid", SqlType.Unresolved("oid")), ("name", SqlType.Unresolved("name")),
    }.SelectMany(row => row.Names.Split(' '), (row, name) => (name, row.Type)).ToDictionary();

    /// <summary>The names of the types in the text that only the catalog knows.</summary>
    private readonly HashSet<string> _namedTypes = [];

    internal static IEnumerable<string> KnownTypes => TypeNames.Keys;

    /// <summary>The names of the types in a statement that only the catalog knows.</summary>
    internal static IReadOnlySet<string> NamedTypesIn(string statement)
    {
        var parser = new Parser(statement);
        parser.ParseStatement();
        return parser._namedTypes;
    }

    private CreateType ParseCreateType(Name name)
    {
        if (name.Schema is not null || !Accept("as", "enum"))
            throw SqlException.Unsupported("a type other than an enum in the schema public", name.At);
        if (TypeNames.ContainsKey(name.Text) || name.Text is "char" or "bpchar" or "map" or "struct" or "row")
            throw new SqlException(SqlState.InvalidName, $"type \"{name}\" already exists", name.At);
        return new CreateType(name, ParseLabels() with { Name = name.Text });
    }

    private SqlType ParseType() => Nested(() =>
    {
        var type = ParseElementType();
        if (Accept("array"))
            return SqlType.ArrayOf(type);
        for (var depth = _depth; Accept("[", "]"); depth++)
            type = depth < Limits.Depth ? SqlType.ArrayOf(type) : throw Limits.TooDeep(Current.At);
        return type;
    });

    private SqlType ParseElementType()
    {
        var isQualified = Accept("pg_catalog", ".") || Accept("public", ".");
        var isQuoted = Current.Kind == TokenKind.QuotedName;
        var name = ParseLabel();
        if (Accept("."))
            return Unresolved(new Name(ParseLabel().Text, name.At) { Schema = name.Text, IsQualified = true });
        if (name.Text is "array" or "map" or "struct" or "row")
            return ParseComposite(name);
        if (name.Text == "enum" && Is("("))
            return ParseLabels();
        if (name.Text == "char" && Accept("varying"))
            name = name with { Text = "varchar" };
        if ((name.Text == "char" && !isQuoted) || name.Text == "bpchar"
            || (name.Text == "character" && !Accept("varying")))
            return ParsePadded(name);
        if (name.Text == "bit" && !isQuoted && !isQualified)
            return ParseBits(name);
        if (name.Text is "geometry" or "geography" && Is("("))
            InParentheses(() => Separated(Advance));
        if (!TypeNames.TryGetValue(name.Text, out var type))
        {
            _namedTypes.Add(name.Text);
            return Unresolved(name with { IsQualified = isQualified });
        }
        if (name.Text == "float" && Is("("))
            return InParentheses(() => ParseInteger(1, 53)) <= 24 ? SqlType.Real : SqlType.Double;
        if (name.Text is "varchar" or "character")
            type = type with { Variant = TypeVariant.Varchar };
        if (name.Text == "double")
            Accept("precision");
        if ((type.Kind is TypeKind.Numeric or TypeKind.Text or TypeKind.Time or TypeKind.Interval || type.IsTimestamp)
            && Accept("("))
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

    private SqlType Unresolved(Name name) =>
        SqlType.Unresolved($"{name}", name.At) with { Relation = $"{Resolved(name with { IsOptional = true })}" };

    /// <summary>As in PostgreSQL, only the keyword has a length of 1 by default.</summary>
    private SqlType ParseBits(Name name)
    {
        _namedTypes.Add(name.Text);
        return Unresolved(name) with { Precision = Is("(") ? InParentheses(() => ParseInteger(1, int.MaxValue)) : 1 };
    }

    private SqlType ParseLabels()
    {
        var at = Current.At;
        var labels = InParentheses(() => Separated(
            () => Current.Kind == TokenKind.String ? Advance().Text : throw Unexpected("a label in single quotes")));
        return labels.Distinct().Count() == labels.Count ? SqlType.Enum(labels)
            : throw new SqlException(SqlState.InvalidDefinition, "the labels of an enum must differ", at);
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

        // The lexer takes the end of array<array<int>> for an operator.
        if (close == ">" && Is(">>"))
            _tokens[_index] = Current with { Text = ">" };
        else
            Expect(close);
        return type;
    }
}
