using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Writes values as text or JSON by their logical types. A value that does not fit its schema throws
/// <see cref="FormatException"/> or <see cref="OverflowException"/>.
/// </summary>
public static class Logical
{
    private static readonly Schema Untyped = Schema.String;

    /// <summary>Returns a scalar as by <see cref="DataType.Text"/>, and a container as by <see cref="WriteJson"/>.
    /// </summary>
    public static string? Text(Schema? schema, Value value)
    {
        var type = DataType.Of(schema);
        if (value.Kind < DataKind.Array || type.Kind == LogicalKind.Decimal)
            return type.Text(value);
        var output = new JsonOutput();
        WriteJson(schema, value, output);
        return System.Text.Encoding.UTF8.GetString(output.Written);
    }

    /// <summary>
    /// Writes JSON for readers without the schema: decimals are numbers, dates and times ISO 8601. Unchanged fields are
    /// left out. A structured time stays an object of its parts, which is readable as it is.
    /// </summary>
    public static void WriteJson(Schema? schema, Value value, JsonOutput output)
    {
        var type = DataType.Of(schema);
        if (type.IsEncoded(value) && type.Kind == LogicalKind.Decimal)
            output.Raw(type.Text(value)!);
        else if (type.IsEncoded(value) && value.Struct is null)
            output.String(type.Text(value)!);
        else if (value.Kind == DataKind.String && JsonSchemaTypes.IsAny(schema))
            Codec.OfJsonText(value).WriteJson(output);
        else if (value.Struct is { Original.IsNull: false } read)
            read.Original.WriteJson(output);
        else if (value.Struct is { } row)
            WriteObject(row.Values.Count, row, static (row, i) => (row.Schema.Fields![i], row.Values[i]), output);
        else if (value.Kind == DataKind.Map)
            WriteObject(value.Entries.Count, (schema, value.Entries), static (map, i) => (
                new Field(Text(map.schema?.Keys, map.Entries[i].Key) ?? "null", map.schema?.Values ?? Untyped),
                map.Entries[i].Value), output);
        else if (value.Kind == DataKind.Array)
            WriteArray(schema?.Items, value.Items, output);
        else
            value.WriteJson(output);
    }

    private static void WriteObject<T>(int count, T owner, Func<T, int, (Field, Value)> member, JsonOutput output)
    {
        output.Raw((byte)'{');
        var start = output.Length;
        for (var i = 0; i < count; i++)
        {
            var (field, value) = member(owner, i);
            if (value.IsUnchanged)
                continue;
            if (output.Length > start)
                output.Raw((byte)',');
            output.String(field.Name);
            output.Raw((byte)':');
            WriteJson(field.Schema, value, output);
        }
        output.Raw((byte)'}');
    }

    private static void WriteArray(Schema? schema, IReadOnlyList<Value> items, JsonOutput output)
    {
        output.Raw((byte)'[');
        for (var i = 0; i < items.Count; i++)
        {
            if (i > 0)
                output.Raw((byte)',');
            WriteJson(schema, items[i], output);
        }
        output.Raw((byte)']');
    }
}
