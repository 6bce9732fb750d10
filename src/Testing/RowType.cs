using System.ComponentModel.DataAnnotations.Schema;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Millrace.Schemas.Data;

namespace Millrace.Testing;

/// <summary>The columns that the properties of a class stand for.</summary>
internal sealed class RowType
{
    /// <exception cref="ArgumentException">A property has a type that no column has.</exception>
    public RowType(Type type)
    {
        Columns =
        [
            .. from property in Options.GetTypeInfo(type).Properties
               where property is { Get: not null, IsExtensionData: false }
               let declared = AttributeOf<ColumnAttribute>(property)?.TypeName
               select new RowColumn(property.Name, property.Get!, ColumnType.Of(property.PropertyType, declared)
                   ?? throw new ArgumentException($"The property for column {property.Name} of {type.Name} has the "
                       + $"type {property.PropertyType}, which no column has. Use a string for the column's text, "
                       + "JsonElement for jsonb, or leave the property out with [NotMapped].")),
        ];
        Schema = Schema.Struct(type.Name, null, [.. Columns.Select(it => new Field(it.Name, it.Type.Schema))]);
    }

    /// <summary>Names the columns and the labels of enums, as their attributes say or else as Npgsql does.</summary>
    public static JsonSerializerOptions Options { get; } = new()
    {
        TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { ApplyMapping } },
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.SnakeCaseLower, allowIntegerValues: false) },
    };

    public IReadOnlyList<RowColumn> Columns { get; }

    public Schema Schema { get; }

    public Struct RowOf(object row) =>
        new(Schema, Columns.Select(column => column.Type.ValueOf(column.Get(row))).ToArray());

    private static void ApplyMapping(JsonTypeInfo type)
    {
        foreach (var property in type.Properties.ToList())
        {
            if (AttributeOf<NotMappedAttribute>(property) is not null)
                type.Properties.Remove(property);
            else
                property.Name = AttributeOf<ColumnAttribute>(property)?.Name ?? property.Name;
        }
    }

    private static T? AttributeOf<T>(JsonPropertyInfo property)
        where T : Attribute => (property.AttributeProvider as MemberInfo)?.GetCustomAttribute<T>();
}

internal sealed record RowColumn(string Name, Func<object, object?> Get, ColumnType Type);
