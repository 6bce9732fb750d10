using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>The types that only the catalog has. Each is held as a general type, and converts as that one does.
/// </summary>
internal static class SystemTypes
{
    public static readonly SqlType Oid = SqlType.BigInt with { Name = "oid" },
        Name = SqlType.Text with { Name = "name" }, Char = SqlType.Text with { Name = "\"char\"" },
        Int2Vector = Vector("int2vector", SqlType.SmallInt), OidVector = Vector("oidvector", Oid);

    /// <summary>An OID that is shown as the name of its object; <see cref="ObjectIdentifiers"/> knows the names.
    /// </summary>
    public static SqlType Identifier(string name) => SqlType.BigInt with { Name = name };

    public static bool IsIdentifier(SqlType type) =>
        type is { Kind: TypeKind.BigInt, Name: ['r', 'e', 'g', ..] };

    /// <summary>Whether it is an array that is shown with spaces, and whose subscripts start at 0.</summary>
    public static bool IsVector(SqlType type) => type == Int2Vector || type == OidVector;

    private static SqlType Vector(string name, SqlType element) => SqlType.ArrayOf(element) with
    {
        Name = name,
        Output = value => string.Join(' ', value.Items.Select(item => item.Long)),
    };
}
