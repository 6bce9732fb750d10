using Millrace.Pipelines.Types;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Web.EventCode;

/// <summary>The C# classes of the rows of views, tables and streams, in the JSON that SQL writes.</summary>
internal static class RowClasses
{
    /// <param name="name">That of the object that is exported.</param>
    public static string Of(string name, IEnumerable<Relation> relations)
    {
        var file = new CSharpFile($"{new Identifiers().Add(name)}Rows");
        foreach (var relation in relations)
        {
            var columns = relation.Columns.Select(column => new CSharpProperty(
                column.Name, TypeOf(column.Type, $"{relation.Name} {column.Name}", file), column.IsNotNull)).ToList();
            file.Class(file.NewName($"{relation.Name} row"), columns);
        }
        return $"{file}";
    }

    /// <param name="place">Names an enum that has no name of its own.</param>
    private static CSharpType TypeOf(SqlType type, string place, CSharpFile file) => type.Kind switch
    {
        _ when type.Labels is { } labels => file.Enum(type.Declared?.Name ?? type.Name ?? place, labels),
        TypeKind.Array => TypeOf(type.Element!, place, file).List(),
        TypeKind.Boolean => new("bool"),
        TypeKind.SmallInt or TypeKind.Integer => new("int"),
        TypeKind.BigInt => new("long"),
        TypeKind.Numeric => CSharpType.Decimal,
        TypeKind.Real => new("float"),
        TypeKind.Double => new("double"),
        TypeKind.Text => CSharpType.Text,
        TypeKind.Bytea => CSharpType.Bytes,
        TypeKind.Uuid => new("System.Guid"),
        TypeKind.Date => new("System.DateOnly"),
        TypeKind.Time => new("System.TimeOnly"),
        TypeKind.Interval => CSharpType.Interval,
        TypeKind.Timestamp => new("System.DateTime", IsConverted: true),
        TypeKind.TimestampTz => new("System.DateTimeOffset", IsConverted: true),
        _ => CSharpType.Json,
    };
}
