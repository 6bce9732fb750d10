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

/// <summary>A type of PostgreSQL that is text, numeric or jsonb here, but has other operators.</summary>
internal enum TypeVariant
{
    None,
    Varchar,
    Money,
    Hstore,

    /// <summary>PostgreSQL's json, which keeps its text.</summary>
    Json,

    /// <summary>What a function that returns rows has taken from such a value. It is mostly a scalar or is taken apart.
    /// </summary>
    JsonPart,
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

    /// <summary>Text that is compared without regard to case.</summary>
    public static readonly SqlType Citext = Text with { Name = "citext" };

    /// <summary>Also tells apart the types that differ only in their <see cref="Declared"/> names.</summary>
    internal static readonly IEqualityComparer<SqlType> WithDeclared =
        EqualityComparer<SqlType>.Create((a, b) => a == b && a?.Leaf.Declared == b?.Leaf.Declared);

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

    /// <summary>The catalog's name of the relation whose rows an unresolved name can stand for.</summary>
    internal string? Relation { get; init; }

    /// <summary>Where the name of an unresolved type is written.</summary>
    internal Position At { get; init; }

    /// <summary>That of text; null for the query's default. As in PostgreSQL, it does not make another type.</summary>
    internal Collation? Collation { get; private init; }

    /// <summary>Only the binding depends on it, so it does not make another type.</summary>
    internal TypeVariant Variant { get; init; }

    /// <summary>The name by which clients know it. It does not make another type, and an array's is its elements'.
    /// </summary>
    internal TypeName? Declared { get; init; }

    /// <summary>Whether it is a network type, or an array of one, that is compared as in PostgreSQL.</summary>
    internal bool IsAddress => Leaf.Declared is not null
        && OtherName is Network.Inet or Network.Cidr or MacAddresses.Short or MacAddresses.Long;

    /// <summary>The length of an array that is a model's embedding, for sinks. It does not make another type.</summary>
    internal int? Dimensions { get; init; }

    /// <summary>The zone in which a timestamptz is converted; null for UTC. No expression's type has one.</summary>
    internal SqlTimeZone? Zone { get; private init; }

    /// <summary>The type of an array's innermost elements, or else this.</summary>
    internal SqlType Leaf => Kind == TypeKind.Array ? Element!.Leaf : this;

    /// <summary>The source's name of a type, or of an array's elements, that is text only here.</summary>
    internal string? OtherName => Leaf.Collation is { Provider: CollationProvider.OtherType } it ? it.Locale : null;

    internal bool IsCollatable => Leaf is { Kind: TypeKind.Text, Labels: null };

    internal bool HasInstant => Has(static type => type.Kind == TypeKind.TimestampTz);

    /// <summary>Whether it has text of which several spellings are equal.</summary>
    internal bool IgnoresCase => Has(static type => type == Citext || type.Collation?.InMySql is not null);

    internal bool HasMoney => Has(static type => type.Variant == TypeVariant.Money);

    /// <summary>Whether the source has its values as they were written, and not in jsonb's form.</summary>
    internal bool IsWrittenJson => Kind == TypeKind.Json && Variant is TypeVariant.Json or TypeVariant.JsonPart;

    public bool HasJson => Has(static type => type.Kind == TypeKind.Json);

    public bool IsInteger => Kind is >= TypeKind.SmallInt and <= TypeKind.BigInt;

    public bool IsFloat => Kind is TypeKind.Real or TypeKind.Double;

    public bool IsNumber => Kind is >= TypeKind.SmallInt and <= TypeKind.Double;

    public bool IsTimestamp => Kind is TypeKind.Timestamp or TypeKind.TimestampTz;

    /// <summary>The type without precision and scale.</summary>
    public SqlType Plain => Precision is null ? this
        : new SqlType(Kind) { IsPadded = IsPadded, Collation = Collation, Variant = Variant };

    public static SqlType Enum(IEnumerable<string> labels) => Text with { Labels = [.. labels] };

    /// <summary>A name that the parser does not know. The binder looks it up.</summary>
    public static SqlType Unresolved(string name, Position at = default) => Unknown with { Name = name, At = at };

    public static SqlType ArrayOf(SqlType element) => new(TypeKind.Array) { Element = element };

    public static SqlType MapOf(SqlType value) => new(TypeKind.Map) { Element = value };

    public static SqlType StructOf(IEnumerable<SqlField> fields) => new(TypeKind.Struct) { Fields = [.. fields] };

    /// <inheritdoc cref="OtherName"/>
    internal static SqlType Other(string name) => Text.With(new Collation(CollationProvider.OtherType, name));

    internal static SqlType RowOf(IEnumerable<SqlField> fields) => StructOf(fields) with { IsRow = true };

    /// <summary>Writes a name so that the parser reads it unchanged.</summary>
    public static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    /// <summary>The same text or array of text with a collation.</summary>
    internal SqlType With(Collation? collation) =>
        Leaf.Collation == collation ? this : Map(text => text with { Collation = collation });

    /// <summary>The same type with its <see cref="Declared"/> name, if it is citext or is text only here.</summary>
    internal SqlType AsDeclared() => Declared is not null || Kind != TypeKind.Text ? this : this with
    {
        Declared = this == Citext ? TypeName.Citext : OtherName is { } name ? TypeName.BuiltIn(name) : null,
    };

    /// <summary>The same type, whose instants are written and read in a zone.</summary>
    internal SqlType In(SqlTimeZone zone) => zone.IsUtc || !HasInstant ? this : Zoned(zone);

    /// <summary>Replaces each type within it that has no elements or fields.</summary>
    internal SqlType Map(Func<SqlType, SqlType> map) => Kind < TypeKind.Array ? map(this) : this with
    {
        Element = Element?.Map(map),
        Fields = [.. Fields.Select(field => field with { Type = field.Type.Map(map) })],
    };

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

    internal bool Has(Func<SqlType, bool> isWanted) =>
        isWanted(this) || Element?.Has(isWanted) == true || Fields.Any(field => field.Type.Has(isWanted));

    private SqlType Zoned(SqlTimeZone zone) =>
        Map(type => type.Kind == TypeKind.TimestampTz ? type with { Zone = zone } : type);
}
