using System.Text;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Writes the Avro schema of a Connect schema in the form of Confluent's AvroConverter, so that a subject which that
/// converter filled continues without a new version.
/// </summary>
internal sealed class AvroText(bool hasMetadata, bool scrubs)
{
    public const string Package = "io.confluent.connect.avro";
    public const string Unnamed = Package + ".ConnectDefault";
    public const string MapEntry = Package + ".MapEntry";
    public const string Precision = "connect.decimal.precision";
    private const int DefaultPrecision = 64;

    private readonly JsonOutput _output = new();

    /// <summary>The fields of each record that is defined so far, as JSON, by its full name.</summary>
    private readonly Dictionary<string, string> _records = [];

    /// <summary>Whether a map is an Avro map. All others are arrays of entries.</summary>
    public static bool HasTextKeys(Schema map) => map.Keys is { Type: "string", Optional: false };

    /// <summary>The union's branch for null; -1 without a union. A default must be of the first branch.</summary>
    public static int NullBranch(Schema schema) => !schema.Optional ? -1 : HasDefault(schema) ? 1 : 0;

    /// <summary>A record that is null is a tombstone, so the outermost type is never a union.</summary>
    public string Of(Schema schema)
    {
        WriteType(schema, "");
        return Encoding.UTF8.GetString(_output.Written);
    }

    /// <summary>Avro does not allow NaN and the infinities, which are strings in JSON, as a union's default.</summary>
    private static bool HasDefault(Schema schema) => schema.Default is not (null or "null")
        && schema is not { Optional: true, Type: "float" or "double", Default: ['"', ..] };

    private static Schema EntryOf(Schema map) =>
        Schema.Struct(MapEntry, null, new Field("key", map.Keys!), new Field("value", map.Values!));

    private void Write(Schema schema, string space)
    {
        var branch = NullBranch(schema);
        _output.Raw(branch < 0 ? "" : branch == 0 ? "[\"null\"," : "[");
        WriteType(schema, space);
        _output.Raw(branch < 0 ? "" : branch == 0 ? "]" : ",\"null\"]");
    }

    private void WriteType(Schema schema, string space)
    {
        if (schema.Fields is not null)
        {
            WriteRecord(schema, space);
            return;
        }
        var start = _output.Length;
        var type = schema.Type switch
        {
            "int8" or "int16" or "int32" => "int",
            "int64" => "long",
            "map" when !HasTextKeys(schema) => "array",
            _ => schema.Type,
        };
        _output.Raw($"{{\"type\":\"{type}\"");
        var bare = _output.Length;
        if (type is "array" or "map")
        {
            _output.Raw(type == "map" ? ",\"values\":" : ",\"items\":");
            Write(type == "map" ? schema.Values! : schema.Items ?? EntryOf(schema), space);
        }
        WriteProperties(schema);
        var isBare = _output.Length == bare;
        if (isBare)
            _output.Truncate(start);
        _output.Raw(isBare ? $"\"{type}\"" : "}");
    }

    private void WriteRecord(Schema schema, string outer)
    {
        var (space, first) = SchemaNames.Split(schema.Name ?? Unnamed);
        space = space == "" ? outer : space; // A name without a namespace cannot be referred to from within one.
        var (fields, name) = (new Schema("struct") { Fields = schema.Fields }.ToString(), first);
        for (var n = 2; _records.GetValueOrDefault($"{space}.{name}", fields) != fields; n++)
            name = $"{first}{n}";
        if (!_records.TryAdd($"{space}.{name}", fields))
        {
            _output.String(space == outer ? name : $"{space}.{name}");
            return;
        }
        _output.Raw($"{{\"type\":\"record\",\"name\":\"{name}\"");
        _output.Raw(space == outer ? ",\"fields\":[" : $",\"namespace\":\"{space}\",\"fields\":[");
        foreach (var (i, adjusted) in SchemaNames.OfFields(schema, scrubs).Index())
        {
            var field = schema.Fields![i].Schema;
            _output.Raw($"{(i > 0 ? "," : "")}{{\"name\":\"{adjusted}\",\"type\":");
            Write(field, space);
            if (HasDefault(field))
                WriteDefault(",\"default\":", field);
            _output.Raw(field.Optional && !HasDefault(field) ? ",\"default\":null}" : "}");
        }
        _output.Raw("]");
        if (schema.Name != MapEntry)
            WriteProperties(schema);
        _output.Raw("}");
    }

    private void WriteProperties(Schema schema)
    {
        var logical = !schema.Logical.IsConnectTime ? null : schema.Logical.Kind switch
        {
            LogicalKind.Date => "date",
            LogicalKind.Time => "time-millis",
            _ => "timestamp-millis",
        };
        if (LogicalTypes.IsDecimal(schema))
        {
            var scale = LogicalTypes.ScaleOf(schema);
            var precision = schema.Logical.Precision is > 0 and var given ? given : DefaultPrecision;
            _output.Raw(FormattableString.Invariant($",\"scale\":{scale},\"precision\":{precision}"));

            // Avro's decimal has no such scales, and some readers refuse the whole schema then.
            logical = scale >= 0 && scale <= precision ? "decimal" : null;
        }
        if (hasMetadata || (logical is null && LogicalTypes.IsDecimal(schema)))
            WriteMetadata(schema);
        Member("logicalType", logical);
    }

    private void WriteMetadata(Schema schema)
    {
        Member("connect.doc", schema.Doc);
        if (schema.Version is { } version)
            _output.Raw(FormattableString.Invariant($",\"connect.version\":{version}"));
        if (schema.Parameters is { Count: > 0 } parameters)
        {
            _output.Raw(",\"connect.parameters\":");
            Value.OfEntries([.. parameters.Select(p => KeyValuePair.Create(Value.Of(p.Key), Value.Of(p.Value)))])
                .WriteJson(_output);
        }
        if (HasDefault(schema))
            WriteDefault(",\"connect.default\":", schema);
        Member("connect.name", schema.Name);
        Member("connect.type", schema.Type is "int8" or "int16" ? schema.Type : null);
    }

    private void WriteDefault(string member, Schema schema)
    {
        _output.Raw(member);
        DefaultOf(schema, Coercion.To(schema, schema, Value.OfJson(schema.Default!))).WriteJson(_output);
    }

    /// <summary>Avro's JSON has bytes as the characters U+0000 to U+00FF.</summary>
    private Value DefaultOf(Schema schema, Value value) => value.Kind switch
    {
        DataKind.Bytes => Value.Of(Encoding.Latin1.GetString(value.AsBytes.Span)),
        DataKind.Array => Value.OfItems([.. value.Items.Select(item => DefaultOf(schema.Items!, item))]),
        DataKind.Struct => Value.OfEntries([.. SchemaNames.OfFields(schema, scrubs).Select((name, i) =>
            KeyValuePair.Create(Value.Of(name), DefaultOf(schema.Fields![i].Schema, value.Struct!.Values[i])))]),
        DataKind.Map when HasTextKeys(schema) => Value.OfEntries(
            [.. value.Entries.Select(entry => KeyValuePair.Create(entry.Key, DefaultOf(schema.Values!, entry.Value)))]),
        DataKind.Map when EntryOf(schema) is var pair => Value.OfItems([.. value.Entries.Select(
            entry => DefaultOf(pair, Value.Of(new Struct(pair, [entry.Key, entry.Value]))))]),
        _ => value,
    };

    private void Member(string name, string? text)
    {
        if (text is null)
            return;
        _output.Raw($",\"{name}\":");
        _output.String(text);
    }
}
