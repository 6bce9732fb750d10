using System.Text;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Unit.Converters;

/// <summary>With use.latest.version, a sink reads old records as the subject's latest version has them.</summary>
public sealed class LatestVersionTests
{
    private const string Cents = """{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}""";
    private const string Tenths = """{"type":"bytes","logicalType":"decimal","precision":9,"scale":1}""";
    private readonly MemoryRegistry _registry = new();

    [Theory]
    [InlineData("\"int\"", """["null","string","long"]""", "5", """{"string":null,"long":5}""")]
    [InlineData("""["null","string"]""", """["bytes","null"]""", "\"a\"", "\"YQ==\"")]
    [InlineData("""{"type":"array","items":"float"}""", """{"type":"array","items":"double"}""", "[0.5]", "[0.5]")]
    [InlineData("""{"type":"enum","name":"E","symbols":["A","B"]}""",
        """{"type":"enum","name":"E","symbols":["A"],"default":"A"}""", "\"B\"", "\"A\"")]
    [InlineData(Cents, Tenths, "1.50", "1.5")]
    [InlineData(Cents, Tenths, "1.55", null)]
    [InlineData("\"long\"", "\"double\"", "9007199254740993", null)]
    [InlineData("""["null","int"]""", "\"int\"", "null", null)]
    public void AvroIsResolvedByAliasesDefaultsAndPromotions(string old, string latest, string json, string? expected)
    {
        string? Read() => ReadAsLatest("AVRO",
            $$"""{"type":"record","name":"P","fields":[{"name":"gone","type":"int"},{"name":"a","type":{{old}}}]}""",
            $$"""
            {"type":"record","name":"P","fields":[{"name":"b","aliases":["a"],"type":{{latest}}},
            {"name":"plan","type":"string","default":"free"}]}
            """, $$"""{"gone":1,"a":{{json}}}""");
        if (expected is null)
            Assert.Equal("b", Assert.Throws<FieldException>(Read).Field);
        else
            Assert.Equal($$"""{"b":{{expected}},"plan":"free"}""", Read());
    }

    [Fact]
    public void ProtobufIsReadByNumberFromTheMessageOfTheSameName() => Assert.Equal("""{"email":"a","plan":""}""",
        ReadAsLatest("PROTOBUF", "syntax = 'proto3'; message P { string mail = 1; }",
            "syntax = 'proto3'; message O {} message P { string email = 1; string plan = 2; }", """{"mail":"a"}"""));

    [Fact]
    public void TheLatestVersionWithTheMetadataIsWritten()
    {
        foreach (var (index, major) in "112".Index())
        {
            _registry.Add("t-value", "AVRO", "\"string\"");
            _registry.Versions[index] = _registry.Versions[index] with
            {
                Metadata = $$$"""{"properties":{"major":"{{{major}}}"}}""",
            };
        }

        Assert.Equal([0, 0, 0, 0, 2, 2, (byte)'a'], Write("1"));
        Assert.Contains("has the metadata major=3", Assert.Throws<SubjectException>(() => Write("3")).Problem);

        byte[] Write(string major) => _registry
            .Converter("avro", "auto.register.schemas=false", $"use.latest.with.metadata=major={major}")
            .Write("t", Schema.String, Value.Of("a"))!;
    }

    private string? ReadAsLatest(string type, string old, string latest, string json)
    {
        _registry.Add("t-value", type, old);
        var bytes = new SubjectEncoder(() => _registry, "t-value").Encode(Encoding.UTF8.GetBytes(json));
        _registry.Add("t-value", type, latest);
        var (schema, value) = _registry.Converter("avro", "use.latest.version=true").Read("t", bytes);
        return Logical.Text(schema, value);
    }
}
