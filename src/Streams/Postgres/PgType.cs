using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>A type of PostgreSQL, and the SQL type that holds its values.</summary>
/// <param name="Length">The bytes of a value; -1 if that varies.</param>
/// <param name="Element">Null unless it is an array.</param>
public sealed record PgType(int Oid, string Name, SqlType Type, short Length, int ArrayOid, PgType? Element = null)
{
    public const int Json = 114, Jsonb = 3802, ObjectId = 26, Padded = 1042, Varchar = 1043;

    internal const int UnknownOid = 705;

    /// <summary>The first type of each kind is the one that results have.</summary>
    private static readonly PgType[] Scalars =
    [
        new(16, "bool", SqlType.Boolean, 1, 1000), new(17, "bytea", SqlType.Bytea, -1, 1001),
        new(20, "int8", SqlType.BigInt, 8, 1016), new(21, "int2", SqlType.SmallInt, 2, 1005),
        new(23, "int4", SqlType.Integer, 4, 1007), new(25, "text", SqlType.Text, -1, 1009),
        new(700, "float4", SqlType.Real, 4, 1021), new(701, "float8", SqlType.Double, 8, 1022),
        new(1082, "date", SqlType.Date, 4, 1182), new(1083, "time", SqlType.Time, 8, 1183),
        new(1114, "timestamp", SqlType.Timestamp, 8, 1115), new(1184, "timestamptz", SqlType.TimestampTz, 8, 1185),
        new(1186, "interval", SqlType.Interval, 16, 1187), new(1700, "numeric", SqlType.Numeric, -1, 1231),
        new(2950, "uuid", SqlType.Uuid, 16, 2951), new(Jsonb, "jsonb", SqlType.Json, -1, 3807),
        new(Json, "json", SqlType.Json, -1, 199), new(Varchar, "varchar", SqlType.Text, -1, 1015),
        new(Padded, "bpchar", SqlType.Text with { IsPadded = true }, -1, 1014),
        new(19, "name", SystemTypes.Name, 64, 1003), new(ObjectId, "oid", SystemTypes.Oid, 4, 1028),
        new(18, "char", SystemTypes.Char, 1, 1002), Identifier(24, "regproc", 1008),
        Identifier(2202, "regprocedure", 2207), Identifier(2205, "regclass", 2210), Identifier(2206, "regtype", 2211),
        Identifier(4089, "regnamespace", 4090), Identifier(4096, "regrole", 4097),
    ];

    public static IReadOnlyList<PgType> All { get; } =
    [
        .. Scalars,
        .. Scalars.Select(it => it.ArrayType()),
        new(22, "int2vector", SystemTypes.Int2Vector, -1, 0, Scalars.First(it => it.Name == "int2")),
        new(30, "oidvector", SystemTypes.OidVector, -1, 0, Scalars.First(it => it.Name == "oid")),
    ];

    /// <summary>PostgreSQL's own types whose values are text in the engine. <see cref="PgTypes"/> adds them.</summary>
    internal static IReadOnlyList<PgType> HeldAsText { get; } =
    [
        Other(869, Network.Inet, 1041), Other(650, Network.Cidr, 651),
        Other(829, MacAddresses.Short, 1040) with { Length = 6 },
        Other(774, MacAddresses.Long, 775) with { Length = 8 },
        .. Ranges("int4", 3904, 4451, 6150), .. Ranges("num", 3906, 4532, 6151), .. Ranges("ts", 3908, 4533, 6152),
        .. Ranges("tstz", 3910, 4534, 6153), .. Ranges("date", 3912, 4535, 6155), .. Ranges("int8", 3926, 4536, 6157),
    ];

    internal static IEqualityComparer<PgType> ByOid { get; } =
        EqualityComparer<PgType>.Create((a, b) => a?.Oid == b?.Oid);

    internal string Schema { get; init; } = SchemaNames.Catalog;

    /// <summary>As in pg_type.typtype: base, domain, enum, range or multirange.</summary>
    internal char Kind { get; init; } = 'b';

    /// <summary>A domain's base type, a range's subtype, or a multirange's range type.</summary>
    internal PgType? Base { get; init; }

    /// <summary>The source or the object of the catalog that defines it; null if every user may see it.</summary>
    internal string? Owner { get; init; }

    /// <summary>The type whose formats a domain has; for any other type, itself.</summary>
    internal PgType Underlying => Kind == 'd' ? Base!.Underlying : this;

    internal bool IsHeldAsText => Kind != 'd' && Type is { Kind: TypeKind.Text, OtherName: not null };

    /// <summary>Whether its text is not that of its values, as regclass shows a name for a number.</summary>
    public bool IsSymbolic => SystemTypes.IsIdentifier(Type.Element ?? Type) || SystemTypes.IsVector(Type);

    public static PgType? Find(long oid) => All.FirstOrDefault(it => it.Oid == oid);

    public static PgType? Named(string name) => All.FirstOrDefault(it => it.Name == name);

    /// <summary>Maps, structs and arrays of arrays, which PostgreSQL lacks, are jsonb.</summary>
    public static PgType Of(SqlType type) => type switch
    {
        { Kind: TypeKind.Map or TypeKind.Struct } or { Element.Kind: TypeKind.Array } => Find(Jsonb)!,
        { Name: not null, Labels: null } when All.FirstOrDefault(it => it.Type == type) is { } named => named,
        { Kind: TypeKind.Array } => Find(Of(type.Element!).ArrayOid)!,
        { IsPadded: true } => Find(Padded)!,
        { Kind: TypeKind.Text, Precision: not null } => Find(Varchar)!,
        { Kind: TypeKind.Unknown } => Of(SqlType.Text),
        _ => ByKind[type.Kind],
    };

    private static Dictionary<TypeKind, PgType> ByKind =>
        field ??= Scalars.DistinctBy(it => it.Type.Kind).ToDictionary(it => it.Type.Kind);

    /// <summary>The precision and the scale as one number, PostgreSQL's typmod.</summary>
    public static int ModifierOf(SqlType type) => type.Precision is not { } precision ? -1 : type.Kind switch
    {
        TypeKind.Numeric => ((precision << 16) | (type.Scale ?? 0)) + 4,
        TypeKind.Text => Math.Min(precision, int.MaxValue - 4) + 4,
        _ => precision,
    };

    /// <summary>The name that format_type returns for a type of pg_catalog.</summary>
    /// <param name="modifier">Null if it is not known, and negative if there is none.</param>
    public string Format(int? modifier) => Oid switch
    {
        _ when Type.Name is { } name => name,
        _ when Element is not null => $"{Element.Format(modifier)}[]",
        Varchar => modifier is null or < 4 ? "character varying" : $"character varying({modifier - 4})",
        Padded => modifier is null ? "character" : modifier < 4 ? "bpchar" : $"character({modifier - 4})",
        _ when Of(Type) != this => Name,
        _ when modifier is null or < 0 => $"{Type}",
        _ when Type.Kind == TypeKind.Numeric => $"numeric({(modifier - 4) >> 16},{(modifier - 4) & 0xffff})",
        _ => $"{Type with { Precision = modifier }}",
    };

    internal PgType ArrayType() =>
        new(ArrayOid, $"_{Name}", SqlType.ArrayOf(Type), -1, 0, this) { Schema = Schema, Owner = Owner };

    private static PgType Other(int oid, string name, int arrayOid) =>
        new(oid, name, SqlType.Other(name).AsDeclared(), -1, arrayOid);

    private static PgType[] Ranges(string prefix, int oid, int multirangeOid, int multirangeArrayOid)
    {
        var name = $"{prefix}range";
        var range = Other(oid, name, oid + 1) with { Kind = 'r', Base = Of(SqlRange.Subtypes[name]) };
        var multirange = Other(multirangeOid, $"{prefix}multirange", multirangeArrayOid);
        return [range, multirange with { Kind = 'm', Base = range }];
    }

    private static PgType Identifier(int oid, string name, int arrayOid) =>
        new(oid, name, SystemTypes.Identifier(name), 4, arrayOid);
}
