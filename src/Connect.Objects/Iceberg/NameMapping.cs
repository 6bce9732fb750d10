using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Objects.Columns;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// The table property that lists the field names of each column id. As in Iceberg's own sink, a column that it does not
/// list has its own name, and a name that two columns have belongs to the later one.
/// </summary>
internal static class NameMapping
{
    public const string Property = "schema.name-mapping.default";

    /// <summary>Returns the columns with <see cref="Column.MappedIds"/>.</summary>
    /// <exception cref="ConnectorException">The text is no name mapping.</exception>
    public static Column Apply(Column root, string json, string table)
    {
        var names = new Dictionary<int, string[]>();
        try
        {
            Collect(JsonNode.Parse(json), names);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException
            or ArgumentException)
        {
            throw new ConnectorException(
                $"the property {Property} of table {table} is not a name mapping", "correct or remove it", e);
        }
        return Mapped(root, names);
    }

    private static void Collect(JsonNode? fields, Dictionary<int, string[]> names)
    {
        foreach (var field in fields?.AsArray().OfType<JsonNode>() ?? [])
        {
            if ((int?)field["field-id"] is { } id && field["names"]?.AsArray() is [_, ..] listed)
                names[id] = [.. listed.Select(name => (string?)name).OfType<string>()];
            Collect(field["fields"], names);
        }
    }

    private static Column Mapped(Column parent, Dictionary<int, string[]> names)
    {
        var ids = new Dictionary<string, int>();
        foreach (var column in parent.Kind == LogicalKind.Struct ? parent.Children : [])
        {
            foreach (var name in names.GetValueOrDefault(column.Id) ?? [column.Name])
            {
                if (name == column.Name)
                    ids.Remove(name);
                else
                    ids[name] = column.Id;
            }
        }
        return parent with
        {
            MappedIds = ids.Count > 0 ? ids : null,
            Children = [.. parent.Children.Select(child => Mapped(child, names))],
        };
    }
}
