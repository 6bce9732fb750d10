using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Connect.Objects.Columns;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>Converts between columns and the JSON of Iceberg's schemas.</summary>
internal static class IcebergTypes
{
    /// <exception cref="ConnectorException">A column has a type that the sink does not write.</exception>
    public static Column Parse(string name, JsonNode type, bool ignoresCase)
    {
        if (type is JsonObject)
            return (string?)type["type"] switch
            {
                "list" => new(name, ColumnTypes.List, Part("element")),
                "map" => new(name, ColumnTypes.Map, Part("key") with { IsRequired = true }, Part("value")),
                _ => new(name, ColumnTypes.Struct, [.. type["fields"]!.AsArray().Select(field =>
                    Parse((string)field!["name"]!, field["type"]!, ignoresCase) with
                    {
                        Id = (int)field["id"]!, IsRequired = (bool)field["required"]!, Doc = (string?)field["doc"],
                    })])
                {
                    IgnoresCase = ignoresCase,
                },
            };
        if (((string)type!).Split('(', ',', ')') is ["decimal", var precision, var scale, _])
            return new(name, ColumnTypes.Decimal(
                int.Parse(precision, CultureInfo.InvariantCulture), int.Parse(scale, CultureInfo.InvariantCulture)));
        return new(name, ColumnTypes.Named((string)type!) ?? throw new ConnectorException(
            $"column {name} has the type {type}, which the sink does not write", "use a table without that column"));

        Column Part(string part) => Parse(part, type[part]!, ignoresCase) with
        {
            Id = (int)type[$"{part}-id"]!,
            IsRequired = (bool?)type[$"{part}-required"] ?? false,
        };
    }

    /// <summary>Iceberg forbids floats as identifier fields, so a key with one is not declared.</summary>
    public static JsonObject SchemaOf(Column root, int id, IEnumerable<int> key)
    {
        var identifiers = key.ToList();
        if (root.All.Any(column => column.Kind == LogicalKind.Float && identifiers.Contains(column.Id)))
            identifiers.Clear();
        var schema = TypeOf(root).AsObject();
        schema["schema-id"] = id;
        schema["identifier-field-ids"] = new JsonArray([.. identifiers.Select(field => (JsonNode)field)]);
        return schema;
    }

    /// <summary>Leaves out what has only been null or empty, because its type is not known yet.</summary>
    public static Column? Known(Column column)
    {
        Column[] children = [.. column.Children.Select(Known).OfType<Column>()];
        return column.Type.IsInferred || (column.Kind == LogicalKind.Struct ? children.Length == 0
            : children.Length < column.Children.Length) ? null : column with { Children = children };
    }

    /// <summary>Gives an id to each column below the parent that has none, level by level as catalogs do.</summary>
    public static Column Numbered(Column parent, ref int lastId)
    {
        var children = parent.Children.ToArray();
        for (var i = 0; i < children.Length; i++)
            children[i] = children[i].HasId ? children[i] : children[i] with { Id = ++lastId };
        for (var i = 0; i < children.Length; i++)
            children[i] = Numbered(children[i], ref lastId);
        return parent with { Children = children };
    }

    private static JsonNode TypeOf(Column column)
    {
        if (column.Children.Length == 0)
            return column.Type.Label!;
        var type = new JsonObject { ["type"] = column.Type.Label };
        if (column.Kind == LogicalKind.Struct)
        {
            type["fields"] = new JsonArray([.. column.Children.Select(FieldOf)]);
            return type;
        }
        foreach (var part in column.Children)
        {
            (type[$"{part.Name}-id"], type[part.Name]) = (part.Id, TypeOf(part));
            if (part.Name != "key")
                type[$"{part.Name}-required"] = part.IsRequired;
        }
        return type;
    }

    private static JsonObject FieldOf(Column column)
    {
        var field = new JsonObject
        {
            ["id"] = column.Id,
            ["name"] = column.Name,
            ["required"] = column.IsRequired,
            ["type"] = TypeOf(column),
        };
        if (column.Doc is not null)
            field["doc"] = column.Doc;
        return field;
    }
}
