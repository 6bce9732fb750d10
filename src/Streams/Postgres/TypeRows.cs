using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>The rows of pg_type, pg_enum and pg_range.</summary>
internal sealed class TypeRows(CatalogObjects objects)
{
    public IEnumerable<CatalogRow> Types => objects.VisibleTypes.Select(Type);

    public IEnumerable<CatalogRow> Labels =>
        from type in objects.VisibleTypes
        where type.Kind == 'e'
        from label in type.Type.Labels!.Index()
        select new CatalogRow
        {
            ["oid"] = type.Oid + label.Index,
            ["enumtypid"] = type.Oid,
            ["enumsortorder"] = label.Index + 1.0,
            ["enumlabel"] = label.Item,
        };

    public IEnumerable<CatalogRow> Ranges =>
        from multirange in objects.VisibleTypes
        where multirange.Kind == 'm'
        select new CatalogRow
        {
            ["rngtypid"] = multirange.Base!.Oid,
            ["rngsubtype"] = multirange.Base.Base!.Oid,
            ["rngmultitypid"] = multirange.Oid,
        };

    private static long ForArray(PgType type, string procedure) => type.Element?.ArrayOid == type.Oid
        ? ObjectIdentifiers.Procedures.First(it => it.Name == procedure).Oid : 0;

    private static string CategoryOf(PgType wire) => wire.Type.Kind switch
    {
        _ when wire.Type == SystemTypes.Char => "Z",
        _ when wire.Type.IsNumber => "N",
        TypeKind.Array => "A",
        TypeKind.Boolean => "B",
        TypeKind.Text when wire.Kind == 'e' => "E",
        TypeKind.Text when wire.Kind is 'r' or 'm' => "R",
        TypeKind.Text when wire.Name is Network.Inet or Network.Cidr => "I",
        TypeKind.Text when !wire.IsHeldAsText => "S",
        TypeKind.Date or TypeKind.Time or TypeKind.Timestamp or TypeKind.TimestampTz => "D",
        TypeKind.Interval => "T",
        _ => "U",
    };

    private CatalogRow Type(PgType type) => new()
    {
        ["oid"] = type.Oid,
        ["typname"] = type.Name,
        ["typnamespace"] = objects.SchemaOf(type).Oid,
        ["typowner"] = CatalogObjects.Server.Oid,
        ["typlen"] = type.Length,
        ["typbyval"] = type is { Length: > 0 and <= 8, Underlying.IsHeldAsText: false },
        ["typtype"] = $"{type.Kind}",
        ["typcategory"] = CategoryOf(type.Underlying),
        ["typisdefined"] = true,
        ["typdelim"] = ",",
        ["typelem"] = type.Element?.Oid ?? 0,
        ["typarray"] = type.ArrayOid,
        ["typinput"] = ForArray(type, "array_in"),
        ["typoutput"] = ForArray(type, "array_out"),
        ["typreceive"] = ForArray(type, "array_recv"),
        ["typsend"] = ForArray(type, "array_send"),
        ["typalign"] = "i",
        ["typstorage"] = "p",
        ["typbasetype"] = type.Kind == 'd' ? type.Base!.Oid : 0,
        ["typtypmod"] = type is { Kind: 'd', Base.Kind: not 'd' } ? PgType.ModifierOf(type.Type) : -1,
        ["typcollation"] = CatalogRows.CollationOf(type),
    };
}
