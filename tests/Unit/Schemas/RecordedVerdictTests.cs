using System.Text;
using System.Text.Json;
using Millrace.Schemas.Formats;
using static Millrace.Unit.Schemas.Recorded;

namespace Millrace.Unit.Schemas;

/// <summary>Every recorded answer is equal, except those that docs/schemas/formats.md lists.</summary>
public sealed class RecordedVerdictTests
{
    [Fact]
    public void AvroSchemasAreAcceptedAndPrintedAsInJava() => AllEqual(729, Rows("avro-parsing"), row =>
    {
        var isNew = TryParse(SchemaFormat.Avro, row.Text("schema"), isNew: true) is not null;
        var stored = (AvroSchema?)TryParse(SchemaFormat.Avro, row.Text("schema"), isNew: false);
        var hasSymbolsWithoutNames = row.Optional("error")?.EndsWith("Null name", StringComparison.Ordinal) == true;
        return ($"{row.Flag("validStrict")} {row.Flag("validLenient")} " + (hasSymbolsWithoutNames ? ""
                : $"{row.Optional("toString")} {row.Optional("pcf")} {row.Optional("logicalType")}"),
            $"{isNew} {stored is not null} " + (hasSymbolsWithoutNames ? ""
                : $"{stored?.Canonical} {stored?.ParsingForm} {stored?.Root.LogicalType}"));
    });

    [Fact]
    public void AvroPairsGetJavasFindings() => AllEqual(1273, Rows("avro-compatibility", "pair"), row =>
        (Backward(row.Texts("registryMessages")), Check(Avro(row.Text("writer")), Avro(row.Text("reader")))));

    [Fact]
    public void AvroHistoriesGetConfluentsMessagesAtEveryLevel() =>
        AllEqual(60, Rows("avro-compatibility", "history"), row =>
        {
            var versions = row.Texts("versions").Select((text, i) => (Version: i + 1, Schema: Avro(text))).ToArray();
            Verdict Check(JsonProperty level, int earlier) => Compatibility.Check(
                Compatibility.ParseLevel(level.Name)!.Value, versions[earlier].Schema, versions[..earlier]);
            var levels = row.GetProperty("version3").EnumerateObject().ToList();
            Assert.Equal(7, levels.Count);
            Assert.All(row.GetProperty("version2").EnumerateObject(),
                level => Assert.Equal(level.Value.GetBoolean(), Check(level, 1).IsCompatible));
            var actual = levels.Select(level => Check(level, 2));
            return (string.Join('\n', levels.SelectMany(level =>
                    level.Value.Texts("messages").Prepend($"{level.Value.Flag("compatible")}"))),
                string.Join('\n', actual.SelectMany(verdict => verdict.Messages.Prepend($"{verdict.IsCompatible}"))
                    .Where(message => !message.StartsWith("{oldSchemaVersion", StringComparison.Ordinal))));
        });

    [Fact]
    public void AvroValuesFitAndTheirBeginningsDoNot() => AllEqual(501, Rows("avro-binary", "value"), row =>
    {
        var (schema, bytes) = (Avro(row.Text("schema")), Convert.FromBase64String(row.Text("binary")));
        var blocked = Convert.FromBase64String(row.Optional("binaryBlocked") ?? row.Text("binary"));
        var isExact = ((AvroSchema)schema).Root.Kind == AvroKind.Bytes || (schema.Validate([.. bytes, 0]) is not null
            && (bytes.Length == 0 || schema.Validate(bytes.AsSpan(..^1)) is not null));
        return (null, schema.Validate(bytes) ?? schema.Validate(blocked) ?? (isExact ? null : "another length fits"));
    });

    [Fact]
    public void MalformedAvroThatJavaRefusesDoesNotFit() =>
        AllEqual(22, Rows("avro-binary", "malformed").Where(row => row.Optional("error") is not null), row =>
        {
            // As a field, because top-level bytes have no length in the registry's wire format.
            var schema =
                Avro($$"""{"type":"record","name":"W","fields":[{"name":"f","type":{{row.Text("schema")}}}]}""");
            return ("field 'f", schema.Validate(Convert.FromBase64String(row.Text("binary")))?[..8]);
        });

    [Fact]
    public void StoredAndNormalizedTextsAreConfluents() => AllEqual(65, Rows("normalize"), row =>
    {
        var (format, text) = (SchemaFormats.Parse(row.Text("schemaType"))!.Value, row.Text("schema"));
        var isNew = TryParse(format, text, isNew: true) is not null;

        // protoc compiles the edition of the row protobuf-061, which Confluent refuses.
        if (row.Optional("error") is not null)
            return ($"{row.Text("id") == "protobuf-061"}", $"{isNew}");
        var schema = ParsedSchema.Parse(format, text, isNew: false);

        // The row avro-022 was recorded without the check of defaults that registration applies.
        return ($"{row.Flag("validates") && row.Text("id") != "avro-022"} {row.Optional("name")} "
            + $"{row.Text("canonical")} {row.Optional("normalized") ?? row.Text("canonical")}",
            $"{isNew} {schema.Name} {schema.Canonical} {schema.Normalized}");
    });

    [Fact]
    public void ProtobufPairsGetConfluentsFindings() => AllEqual(1594, Rows("protobuf-compatibility"), row =>
        (Backward(row.GetProperty("confluent").Texts("messages")),
            Check(Proto(row.Text("old")), Proto(row.Text("new")))));

    [Fact]
    public void ProtobufFilesKeepTheirTextsAndIndexes() => AllEqual(6, Rows("protobuf-messages", "schema"), row =>
    {
        var schema = Proto(row.Text("proto"));
        foreach (var message in row.GetProperty("messageIndexes").EnumerateObject())
        {
            var indexes = message.Value.Deserialize<int[]>();
            Assert.Equal(indexes, schema.IndexesOf(message.Name));
            Assert.Equal($".{message.Name}", schema.MessageAt(indexes));
        }

        return (row.Text("confluentCanonical") + row.Text("confluentNormalized") + row.Text("confluentNormalized"),
            schema.Canonical + schema.Normalized + Proto(schema.Formatted("serialized")).Normalized);
    });

    [Fact]
    public void ProtobufMessagesFit()
    {
        var schemas =
            Rows("protobuf-messages", "schema").ToDictionary(row => row.Text("schema"), row => row.Text("proto"));
        AllEqual(125, Rows("protobuf-messages", "message"), row =>
        {
            var schema = Proto(schemas[row.Text("schema")]);
            return (row.Optional("error") is null ? null : "field 'a' is required but missing",
                schema.Validate(
                    Convert.FromBase64String(row.Optional("bytes") ?? ""), schema.IndexesOf(row.Text("message"))));
        });
    }

    [Fact]
    public void JsonSchemaPairsGetConfluentsFindings() => AllEqual(1878, Rows("jsonschema-compatibility"), row =>
    {
        var (old, now, answer) = (Json(row.Text("old")), Json(row.Text("new")), row.GetProperty("confluent"));

        // Confluent repeats a finding for two further levels of a recursive schema.
        var messages =
            answer.Texts("messages").Where(text => !text.Contains("#/properties/n/", StringComparison.Ordinal));
        return ($"{answer.Flag("backward")} {answer.Flag("backwardLenient")} {Backward(messages)}",
            $"{Check(old, now).Length == 0} {Check(old, now, lenient: true).Length == 0} {Check(old, now)}");
    });

    [Fact]
    public void JsonValuesFitAsTheSpecificationSays() =>
        AllEqual(643, Rows("jsonschema-validation").Where(row => row.TryGetProperty("expected", out _)), row =>
            ($"{row.Flag("expected")}",
                $"{Json(row.Text("schema")).Validate(Encoding.UTF8.GetBytes(row.Text("instance"))) is null}"));

    /// <summary>The measurement behind docs/internals/decisions/0006-schema-parsers.md.</summary>
    [Fact]
    public void TheDotNetAvroLibraryDoesNotGiveJavasVerdicts()
    {
        var (verdicts, texts) = (0, 0);
        foreach (var row in Rows("avro-parsing"))
        {
            string? text = null;
            _ = Record.Exception(() => text = global::Avro.Schema.Parse(row.Text("schema")).ToString());
            verdicts += text is not null != row.Flag("validStrict") ? 1 : 0;
            texts += text is not null && row.Flag("validStrict") && text != row.Text("toString") ? 1 : 0;
        }

        Assert.Equal((368, 133), (verdicts, texts));
    }

    private static ParsedSchema Avro(string text) => ParsedSchema.Parse(SchemaFormat.Avro, text, isNew: false);

    private static ParsedSchema Json(string text) => ParsedSchema.Parse(SchemaFormat.Json, text);

    private static ProtobufSchema Proto(string text) => (ProtobufSchema)ParsedSchema.Parse(SchemaFormat.Protobuf, text);
}
