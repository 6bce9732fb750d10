namespace Millrace.Streams.Values;

/// <summary>The numeric kinds are in the order in which they convert implicitly.</summary>
public enum TypeKind
{
    /// <summary>A string literal, a NULL or a parameter that takes its type from its context.</summary>
    Unknown,
    Boolean,
    SmallInt,
    Integer,
    BigInt,
    Numeric,
    Real,
    Double,
    Text,
    Bytea,
    Uuid,
    Json,
    Time,
    Interval,
    Date,
    Timestamp,
    TimestampTz,
    Array,
    Map,
    Struct,
}

/// <summary>A field of a struct.</summary>
public sealed record SqlField(string Name, SqlType Type);

/// <summary>A SQL type. <see cref="Datum"/> says how its values are held.</summary>
public sealed record SqlType(TypeKind Kind)
{
    public static readonly SqlType Unknown = new(TypeKind.Unknown), Boolean = new(TypeKind.Boolean),
        SmallInt = new(TypeKind.SmallInt), Integer = new(TypeKind.Integer), BigInt = new(TypeKind.BigInt),
        Numeric = new(TypeKind.Numeric), Real = new(TypeKind.Real), Double = new(TypeKind.Double),
        Text = new(TypeKind.Text), Bytea = new(TypeKind.Bytea), Uuid = new(TypeKind.Uuid), Json = new(TypeKind.Json),
        Time = new(TypeKind.Time), Interval = new(TypeKind.Interval), Date = new(TypeKind.Date),
        Timestamp = new(TypeKind.Timestamp), TimestampTz = new(TypeKind.TimestampTz);

    /// <summary>The digits of a numeric, the fractional digits of a time, or the length of a varchar.</summary>
    public int? Precision { get; init; }

    public int? Scale { get; init; }

    /// <summary>The type of an array's elements or of a map's values. The keys of a map are text.</summary>
    public SqlType? Element { get; init; }

    public IReadOnlyList<SqlField> Fields { get; init; } = [];

    /// <summary>Whether it is character(n): its values end in spaces, which comparisons and casts ignore.</summary>
    public bool IsPadded { get; init; }

    /// <summary>The name of an enum or of a type of the catalog, whose values are held like its kind's.</summary>
    public string? Name { get; init; }

    /// <summary>The labels of an enum, in their order; null for any other type. Its values are text.</summary>
    public IReadOnlyList<string>? Labels { get; init; }

    /// <summary>Writes a value of a type of the catalog whose text is not its kind's, such as regclass.</summary>
    public Func<Datum, string>? Output { get; init; }

    /// <summary>Whether a struct is a whole row, which has PostgreSQL's JSON, text and tests for NULL.</summary>
    internal bool IsRow { get; private init; }

    /// <summary>Where the name of an unresolved type is written.</summary>
    internal Position At { get; init; }

    public bool HasJson => Kind == TypeKind.Json || Element?.HasJson == true || Fields.Any(it => it.Type.HasJson);

    public bool IsInteger => Kind is >= TypeKind.SmallInt and <= TypeKind.BigInt;

    public bool IsFloat => Kind is TypeKind.Real or TypeKind.Double;

    public bool IsNumber => Kind is >= TypeKind.SmallInt and <= TypeKind.Double;

    public bool IsTimestamp => Kind is TypeKind.Timestamp or TypeKind.TimestampTz;

    /// <summary>The type without precision and scale.</summary>
    public SqlType Plain => Precision is null ? this : new SqlType(Kind) { IsPadded = IsPadded };

    public static SqlType Enum(IEnumerable<string> labels) => Text with { Labels = [.. labels] };

    /// <summary>A name that the parser does not know. The binder looks it up.</summary>
    public static SqlType Unresolved(string name, Position at = default) => Unknown with { Name = name, At = at };

    public static SqlType ArrayOf(SqlType element) => new(TypeKind.Array) { Element = element };

    public static SqlType MapOf(SqlType value) => new(TypeKind.Map) { Element = value };

    public static SqlType StructOf(IEnumerable<SqlField> fields) => new(TypeKind.Struct) { Fields = [.. fields] };

    internal static SqlType RowOf(IEnumerable<SqlField> fields) => StructOf(fields) with { IsRow = true };

    /// <summary>Writes a name so that the parser reads it unchanged.</summary>
    public static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    public bool Equals(SqlType? other) => other is not null && Kind == other.Kind && Precision == other.Precision
        && Scale == other.Scale && IsPadded == other.IsPadded && Element == other.Element
        && Fields.SequenceEqual(other.Fields) && Name == other.Name && (Labels ?? []).SequenceEqual(other.Labels ?? []);

    public override int GetHashCode() => HashCode.Combine(Kind, Precision, Scale);

    /// <summary>The name as PostgreSQL shows it, which the parser accepts.</summary>
    public override string ToString()
    {
        var size = Precision is null ? "" : Scale is null ? $"({Precision})" : $"({Precision},{Scale})";
        return Kind switch
        {
            _ when Name is not null => Kind == TypeKind.Unknown ? Quote(Name) : Name,
            _ when Labels is not null => $"enum({string.Join(", ", Labels.Select(SqlText.Quote))})",
            TypeKind.Double => "double precision",
            TypeKind.Text when IsPadded => Precision is null ? "bpchar" : "character" + size,
            TypeKind.Text when Precision is not null => "character varying" + size,
            TypeKind.Json => "jsonb",
            TypeKind.Time => $"time{size} without time zone",
            TypeKind.Timestamp => $"timestamp{size} without time zone",
            TypeKind.TimestampTz => $"timestamp{size} with time zone",
            TypeKind.Array => $"{Element}[]",
            TypeKind.Map => $"map<text, {Element}>",
            TypeKind.Struct => $"struct<{string.Join(", ", Fields.Select(it => $"{Quote(it.Name)} {it.Type}"))}>",
            _ => Kind.ToString().ToLowerInvariant() + size,
        };
    }
}
