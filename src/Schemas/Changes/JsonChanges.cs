using System.Text.Json;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Schemas.Changes;

/// <summary>Reads JSON for those who do not know its converter, such as the command line. Thread-safe.</summary>
public static class JsonChanges
{
    [ThreadStatic]
    private static JsonRecords? _typed;

    [ThreadStatic]
    private static JsonRecords? _plain;

    /// <summary>Reads a key or value with the schema that it has, or else with an inferred one; null if it is no JSON.
    /// </summary>
    public static Value Read(byte[] json)
    {
        var mayHaveSchema = json.AsSpan().IndexOf("\"payload\""u8) >= 0;
        if (mayHaveSchema && TryRead(_typed ??= new(withSchemas: true, replaceNull: false), json) is { } typed)
            return typed;
        var plain = TryRead(_plain ??= new(withSchemas: false, replaceNull: false), json) ?? default;

        // The payload does not match its schema.
        return plain.Struct is { Values.Count: 2 } both && both.Schema.IndexOf("schema") >= 0
            && both.Schema.IndexOf("payload") >= 0 ? both["payload"] : plain;
    }

    /// <summary>Returns a change event's parts; null for any other value.</summary>
    public static Change? EventOf(Value value)
    {
        try
        {
            return ChangeReader.Read(value) is { IsEnvelope: true } change ? change : null;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    /// <summary>A row as JSON that people can read: decimals are numbers, times ISO 8601, and unchanged fields are left
    /// out. A value that does not fit its logical type stays as the record has it.</summary>
    public static string Readable(Struct row)
    {
        var output = new JsonOutput();
        output.Raw((byte)'{');
        foreach (var (field, value) in row.Schema.Fields!.Zip(row.Values).Where(it => !it.Second.IsUnchanged))
        {
            if (output.Length > 1)
                output.Raw((byte)',');
            output.String(field.Name);
            output.Raw((byte)':');
            output.Raw(value.Verbatim is { } text ? Value.Of(text).ToJson() : Readable(field.Schema, value));
        }
        output.Raw((byte)'}');
        return System.Text.Encoding.UTF8.GetString(output.Written);
    }

    private static byte[] Readable(Schema schema, Value value)
    {
        try
        {
            var output = new JsonOutput();
            Logical.WriteJson(schema, value, output);
            return output.ToArray();
        }
        catch (Exception e) when (e is FormatException or OverflowException or JsonException)
        {
            return value.ToJson();
        }
    }

    private static Value? TryRead(JsonRecords records, byte[] json)
    {
        try
        {
            return records.Read(json).Value;
        }
        catch (FormatException)
        {
            return null;
        }
    }
}
