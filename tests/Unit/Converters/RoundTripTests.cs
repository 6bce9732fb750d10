using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.Json;
using CsCheck;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Serdes;
using Millrace.Shared;
using Millrace.Unit.Properties;

namespace Millrace.Unit.Converters;

/// <summary>Every value comes back from each converter as it went in, with its logical type.</summary>
public sealed class RoundTripTests
{
    private const string KeepsNull = "ignore.default.for.nullables=true";

    private static readonly Gen<string> Text =
        Gen.OneOf(Gen.Int[0, 0x7f], Gen.Int[0x80, 0xd7ff], Gen.Int[0xe000, 0x10ffff])
        .Select(char.ConvertFromUtf32).Array[0, 70].Select(string.Concat);

    private static readonly Gen<Schema> Scalars = Gen.OneOf(
        Schema.Boolean, Schema.Int8, Schema.Int16, Schema.Int32, Schema.Int64, Schema.Float, Schema.Double,
        Schema.String, Schema.Bytes, LogicalTypes.Decimal(2, 60), LogicalTypes.Decimal(-3, null),
        Schema.Int32.Named(LogicalTypes.Date),
        Schema.Int32.Named(LogicalTypes.Time), Schema.Int64.Named(LogicalTypes.Timestamp),
        Schema.Int64.Named("io.debezium.time.MicroTimestamp"), Schema.String.Named("io.debezium.data.Json"),
        Schema.String.Named("io.debezium.data.Enum", 1, ("allowed", "a,\"b\\\n")));

    [Theory]
    [InlineData("avro", 300)]
    [InlineData("protobuf", 40)]
    [InlineData("protobuf", 20, "wrapper.for.nullables=true")]
    [InlineData("json-schema", 100, "json.fail.invalid.schema=false")]
    [InlineData("json-schema", 50, "decimal.format=NUMERIC")]
    public void GeneratedValuesSurvive(string converter, int cases, params string[] settings) => Gen
        .Frequency((9, Structs(2)), (1, Schemas(1)))
        .SelectMany(schema => ValuesOf(schema with { Optional = false }).Array[8].Select(values => (schema, values)))
        .Check(it =>
        {
            var registry = new MemoryRegistry();
            var (writer, reader) =
                (registry.Converter(converter, [KeepsNull, .. settings]), registry.Converter("avro"));
            foreach (var value in it.values)
            {
                var bytes = writer.Write("t", it.schema, value)!;
                var read = reader.Read("t", bytes);
                Assert.Equal(Shown(it.schema, value), Shown(read.Schema!, read.Value));
                if (it.schema.Fields is not null)
                    Assert.Equal(bytes, writer.WriteJson("t", it.schema, value.ToJson()).ToArray());
            }
            Assert.Single(registry.Versions);
        }, cases);

    /// <summary>The fast path takes Debezium's events, and writes the same bytes as the general one.</summary>
    [Fact]
    public void AvroOfRecordedEventsIsTheSameOnBothPaths()
    {
        var (count, transcoded, output) = (0, 0, new WireOutput());
        foreach (var records in Recorded("*").GroupBy(record => record.Schema))
        {
            var converter = new MemoryRegistry().Converter("avro", "scrub.invalid.names=true");
            var transcoder = new AvroTranscoder(records.Key, replacesNull: true);
            foreach (var (schema, json) in records.Take(40))
            {
                (output.Length, count) = (0, count + 1);
                if (!transcoder.TryWrite(json, output))
                    continue;
                Assert.Equal(
                    converter.Write("t", schema, JsonPayload.Open(schema, json))![5..], output.Written.ToArray());
                transcoded++;
            }
        }
        Assert.InRange(count, 2000, int.MaxValue);
        Assert.InRange(transcoded, count * 0.97, count);
    }

    [Theory]
    [InlineData("avro", "types-*")]
    [InlineData("protobuf", "types-*y")]
    [InlineData("json-schema", "types-*e")]
    [InlineData("avro", "*", Explicit = true)]
    [InlineData("protobuf", "*", Explicit = true)]
    [InlineData("json-schema", "*", Explicit = true)]
    public void RecordedEventsSurvive(string name, string cases)
    {
        var converter = new MemoryRegistry { Level = CompatibilityLevel.None }
            .Converter(name, KeepsNull, "scrub.invalid.names=true");
        var records = Recorded(cases).ToList();
        Assert.NotEmpty(records);
        foreach (var (schema, json) in records)
        {
            var read = converter.Read("t", [.. converter.WriteJson("t", schema, json)]);
            var given = JsonPayload.Open(schema, json);
            var expected =
                Coercion.To(SchemaChanges.WithOptional(schema, SchemaChanges.NullIn(given).ToHashSet()), schema, given);
            Assert.Equal(Shown(schema, expected), Shown(read.Schema!, read.Value));
        }
    }

    [Fact]
    public void TheFastPathDoesNotAllocate()
    {
        var converter = new MemoryRegistry().Converter("avro");
        var records = Recorded("dml-full").Concat(Recorded("names-avro")).ToList();
        for (var round = 0; round < 100; round++)
            WriteAll();

        Assert.Equal((true, 0), (records.Count > 1, Allocations.Of(WriteAll, limit: 0)));

        void WriteAll()
        {
            foreach (var (schema, json) in records)
                converter.WriteJson(schema.Name!, schema, json);
        }
    }

    /// <summary>The keys and values that Debezium wrote, each with its schema.</summary>
    private static IEnumerable<(Schema Schema, byte[] Json)> Recorded(string cases)
    {
        foreach (var folder in Directory.GetDirectories(Checkout.File("tests", "Data", "debezium-postgres"), cases)
            .Order())
        {
            var schemas = Lines(folder, "schemas.jsonl")
                .Where(it => it.GetProperty("schema").ValueKind == JsonValueKind.Object)
                .ToLookup(it => ($"{it.GetProperty("topic")}", $"{it.GetProperty("of")}"),
                    it => JsonSchemas.Parse(it.GetProperty("schema")));
            foreach (var record in Lines(folder, "events.jsonl"))
            {
                foreach (var part in (string[])["key", "value"])
                {
                    // Which of several schemas a record has is not recorded, so such topics are left out.
                    if (schemas[($"{record.GetProperty("topic")}", part)].ToList() is [{ Fields: not null } schema]
                        && record.GetProperty(part) is { ValueKind: JsonValueKind.Object } payload
                        && !payload.TryGetProperty("payload", out _))
                        yield return (schema, Encoding.UTF8.GetBytes(payload.GetRawText()));
                }
            }
        }

        static IEnumerable<JsonElement> Lines(string folder, string file) =>
            (File.Exists(Path.Combine(folder, file)) ? File.ReadLines(Path.Combine(folder, file)) : [])
                .Select(line => JsonElement.Parse(line));
    }

    /// <summary>A value with the type of each part. Floating point numbers are shown by their bits.</summary>
    private static string Shown(Schema schema, Value value) => value.Kind switch
    {
        DataKind.Null => "null",
        DataKind.Struct => $"{{{string.Join(',', schema.Fields!.Zip(value.Struct!.Values,
            (field, member) => $"{SchemaNames.Scrubbed(field.Name)}:{Shown(field.Schema, member)}"))}}}",
        DataKind.Array => $"[{string.Join(',', value.Items.Select(item => Shown(schema.Items!, item)))}]",
        DataKind.Map => $"<{string.Join(',',
            value.Entries.Select(entry => $"{Shown(schema.Keys!, entry.Key)}={Shown(schema.Values!, entry.Value)}"))}>",
        _ => $"{schema.Type} {schema.Name} {string.Concat((schema.Parameters ?? []).Order())} " + schema.Type switch
        {
            "float" => $"{BitConverter.SingleToInt32Bits(float.Parse(value.Text!, CultureInfo.InvariantCulture)):x}",
            "double" => $"{BitConverter.DoubleToInt64Bits(value.AsDouble):x}",
            _ => value.Text,
        },
    };

    private static Gen<Schema> Schemas(int depth) => (depth == 0 ? Scalars : Gen.Frequency(
            (6, Scalars), (1, Schemas(depth - 1).Select(Schema.ArrayOf)), (1, Structs(depth - 1)),
            (1, Gen.OneOf(Schema.String, Schema.Int32).Select(Schemas(depth - 1), Schema.MapOf))))
        .Select(Gen.Bool, (schema, isOptional) => schema with { Optional = isOptional });

    private static Gen<Schema> Structs(int depth) => Schemas(depth)
        .SelectMany(schema => schema.Type is "struct" or "array" or "map" ? Gen.Const(schema)
            : Gen.Frequency((2, Gen.Const(schema)), (1, ValuesOf(schema with { Optional = false })
                .Select(value => schema with { Default = Encoding.UTF8.GetString(value.ToJson()) }))))
        .Array[1, 9].Select(Gen.OneOf<string?>("a.b-c.Value", "Value", null), (fields, name) =>
            Schema.Struct(name!, null, [.. fields.Select((field, i) => new Field($"f_{i}", field))]));

    private static Gen<Value> ValuesOf(Schema schema)
    {
        var values = schema.Type switch
        {
            "boolean" => Gen.Bool.Select(Value.Of),
            "int8" => Gen.SByte.Select(n => Value.Of(n)),
            "int16" => Gen.Short.Select(n => Value.Of(n)),
            "int32" => Gen.OneOf(Gen.Int, Gen.OneOf(int.MinValue, int.MaxValue)).Select(n => Value.Of(n)),
            "int64" => Gen.OneOf(Gen.Long, Gen.OneOf(long.MinValue, long.MaxValue, 1, 12, 123)).Select(Value.Of),
            "float" => Gen.OneOf(Gen.Float, Gen.Float.Special, Gen.Const(-0f)).Select(Value.OfFloat),
            "double" => Gen.OneOf(Gen.Double, Gen.Double.Special, Gen.Const(-0d)).Select(Value.OfDouble),
            "string" => Text.Select(Value.Of),
            "bytes" when LogicalTypes.IsDecimal(schema) => Gen.Byte.Array[1, 20]
                .Select(bytes => Value.OfBytes(new BigInteger(bytes).ToByteArray(isBigEndian: true))),
            "bytes" => Gen.Byte.Array[0, 200].Select(bytes => Value.OfBytes(bytes)),
            "array" => ValuesOf(schema.Items!)
                .Array[0, schema.Items!.Type == "boolean" ? 200 : 3].Select(Value.OfItems),
            "map" => ValuesOf(schema.Keys!).Select(ValuesOf(schema.Values!), KeyValuePair.Create).Array[0, 3]
                .Select(entries => Value.OfEntries([.. entries.DistinctBy(entry => entry.Key)])),
            _ => schema.Fields!.Aggregate(Gen.Const(Array.Empty<Value>()), (some, field) =>
                some.Select(ValuesOf(field.Schema), (first, next) => (Value[])[.. first, next]))
                .Select(fields => Value.Of(new Struct(schema, fields))),
        };
        return schema.Optional ? Gen.Frequency((3, values), (1, Gen.Const(new Value()))) : values;
    }
}
