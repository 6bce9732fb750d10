using System.Globalization;
using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>The types regclass, regtype and their kin, which turn names into OIDs and back.</summary>
internal sealed class ObjectIdentifiers(CatalogObjects objects)
{
    /// <summary>The functions by which drivers recognise array types. The catalog lists no others.</summary>
    public static IReadOnlyList<NamedOid> Procedures { get; } =
        [new(750, "array_in"), new(751, "array_out"), new(2400, "array_recv"), new(2401, "array_send")];

    /// <summary>Returns the type that shows its values as names, if the type is an identifier.</summary>
    public SqlType Shown(SqlType type) => !SystemTypes.IsIdentifier(type) ? type : type with
    {
        Output = value => value.Long == 0 ? "-"
            : NameOf(type.Name!, value.Long) ?? value.Long.ToString(CultureInfo.InvariantCulture),
    };

    /// <summary>Looks up the object that a text names.</summary>
    /// <param name="isRequired">Whether a name that does not exist is an error, and not NULL.</param>
    public Expr Lookup(Expr name, SqlType type, bool isRequired)
    {
        var lookup = Functions.Strict(text => OidOf(type.Name!, text.Text) is { } oid ? Datum.Of(oid)
            : isRequired ? throw Undefined(type.Name!, text.Text) : default);
        return Expr.Call(isRequired ? "cast" : $"to_{type.Name}", Shown(type), [name.Cast(SqlType.Text)], lookup);
    }

    private static SqlException Undefined(string type, string name) => type switch
    {
        "regclass" => new(SqlState.UndefinedTable, $"relation \"{name}\" does not exist"),
        "regnamespace" => new(SqlState.UndefinedSchema, $"schema \"{name}\" does not exist"),
        "regtype" => new(SqlState.UndefinedObject, $"type \"{name}\" does not exist"),
        "regrole" => new(SqlState.UndefinedObject, $"role \"{name}\" does not exist"),
        _ => new(SqlState.UndefinedFunction, $"function \"{name}\" does not exist"),
    };

    private long? TypeOidOf(string text)
    {
        var isArray = text.EndsWith("[]", StringComparison.Ordinal);
        var isChar = text.Equals("char", StringComparison.OrdinalIgnoreCase); // Without quotes it is character(1).
        var names = Identifiers.Split(isArray ? text[..^2] : text);
        if (!isChar && names is [_] or [_, _]
            && objects.TypeOf(names is [var schema, _] ? schema : null, names[^1]) is { } known)
            return isArray && known.ArrayOid != 0 ? known.ArrayOid : known.Oid;
        try
        {
            var type = Parser.ParseType(text);
            return (type.Element ?? type).Kind == TypeKind.Unknown ? null
                : type == SqlType.Text && text.Contains("var", StringComparison.OrdinalIgnoreCase) ? PgType.Varchar
                : PgType.Of(type).Oid;
        }
        catch (SqlException)
        {
            return null;
        }
    }

    private IEnumerable<NamedOid> Candidates(string type) => type switch
    {
        "regnamespace" => objects.Schemas.Select(it => it.Schema),
        "regrole" => objects.Roles,
        _ => Procedures,
    };

    private string? NameOf(string type, long oid) => type switch
    {
        "regclass" => objects.ClassOf(oid) is not { } relation ? null
            : objects.IsOnPath(relation) ? Identifiers.Quote(relation.Name) : relation.QualifiedName,
        "regtype" => objects.TypeOf(oid) is { } found ? objects.Format(found, null) : null,
        _ => Candidates(type).FirstOrDefault(it => it.Oid == oid) is { } named ? Identifiers.Quote(named.Name) : null,
    };

    private long? OidOf(string type, string text)
    {
        if (uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var oid) || text == "-")
            return oid;
        if (type == "regtype")
            return TypeOidOf(text);
        var names = Identifiers.Split(text) ?? throw new SqlException(SqlState.InvalidName, "invalid name syntax");
        return (type, names) switch
        {
            ("regclass", [var name]) => objects.ClassOf(null, name)?.Oid,
            ("regclass", [_, _] or [PgConnection.Database, _, _]) => objects.ClassOf(names[^2], names[^1])?.Oid,
            (not "regclass", [_] or [SchemaNames.Catalog, _]) =>
                Candidates(type).FirstOrDefault(it => it.Name == names[^1])?.Oid,
            _ => null,
        };
    }
}
