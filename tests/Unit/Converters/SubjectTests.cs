using System.Text;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Lookup;

namespace Millrace.Unit.Converters;

/// <summary>Which schemas the converters register or look up, and what they do when the registry refuses.</summary>
public sealed class SubjectTests
{
    private const string Manual = "auto.register.schemas=false";
    private static readonly Field Id = new("id", Schema.Int32);
    private static readonly Field Note = new("note", Schema.String.AsOptional());
    private readonly MemoryRegistry _registry = new();

    /// <summary>The expected text has the members that Confluent's converter writes for Debezium, in its order.
    /// </summary>
    [Fact]
    public void AvroHasConfluentsForm()
    {
        var schema = Envelope(new Field("id", Schema.Int32 with { Default = "0" }), new Field("small", Schema.Int16),
            new Field("total", LogicalTypes.Decimal(2, 10).AsOptional()), new Field("state",
                Schema.String.Named("io.debezium.data.Enum", 1, ("allowed", "a,b"))
                    .AsOptional() with
                { Default = "\"a\"" }));
        var bytes = Write(_registry.Converter("avro"), schema, """{"id":-1,"small":64,"total":"B8Y=","state":null}""");

        Assert.Equal("""
            {"type":"record","name":"Envelope","namespace":"s.t","fields":[{"name":"before","type":["null",
            {"type":"record","name":"Value","fields":[{"name":"id","type":{"type":"int","connect.default":0},
            "default":0},
            {"name":"small","type":{"type":"int","connect.type":"int16"}},{"name":"total","type":["null",
            {"type":"bytes",
            "scale":2,"precision":10,"connect.version":1,"connect.parameters":{"scale":"2",
            "connect.decimal.precision":"10"},"connect.name":"org.apache.kafka.connect.data.Decimal",
            "logicalType":"decimal"}],"default":null},{"name":"state","type":[{"type":"string","connect.version":1,
            "connect.parameters":{"allowed":"a,b"},"connect.default":"a","connect.name":"io.debezium.data.Enum"},
            "null"],
            "default":"a"}],"connect.name":"s.t.Value"}],"default":null},{"name":"after","type":["null","Value"],
            "default":null}],"connect.version":2,"connect.name":"s.t.Envelope"}
            """.ReplaceLineEndings(""), Assert.Single(_registry.Versions).Schema.Text);
        Assert.Equal("0000000001" + "0002" + "01" + "8001" + "020407C6" + "000261", Convert.ToHexString(bytes));
    }

    [Theory]
    [InlineData("TopicNameStrategy", "t-value")]
    [InlineData("io.confluent.kafka.serializers.subject.RecordNameStrategy", "s.t.Envelope")]
    [InlineData("TopicRecordNameStrategy", "t-s.t.Envelope")]
    public void TheStrategyNamesTheSubject(string strategy, string subject)
    {
        var (converter, schema) =
            (_registry.Converter("avro", $"value.subject.name.strategy={strategy}"), Envelope(Id));
        foreach (var equal in new[] { schema, schema, Envelope(Id) })
            Write(converter, equal, """{"id":1}""");
        Assert.Equal((subject, 1), (Assert.Single(_registry.Versions).Subject, _registry.Requests));
    }

    [Theory]
    [InlineData("avro")]
    [InlineData("protobuf")]
    [InlineData("json-schema")]
    public void ANewColumnIsANewVersionAndAForbiddenChangeIsNamed(string name)
    {
        var converter = _registry.Converter(name);
        var first = Write(converter, Envelope(Id), """{"id":1}""");
        var second = Write(converter, Envelope(Id, Note), """{"id":2,"note":"n"}""");
        Assert.Equal([1, 2], _registry.Versions.Select(it => it.Version));
        Assert.Equal(("""{"id":1}""", """{"id":2,"note":"n"}"""), (After(first), After(second)));

        var changed = Envelope(Id, Note with { Schema = Schema.Double.AsOptional() });
        var refused = Assert.Throws<SubjectException>(() => Write(converter, changed, """{"id":3,"note":1.5}"""));
        Assert.StartsWith("the subject t-value does not allow the new schema, in which \"note\" changed from string to "
            + "double. The registry says: ", refused.Problem);
        _registry.Level = CompatibilityLevel.None;
        Assert.Equal("""{"id":3,"note":1.5}""", After(Write(converter, changed, """{"id":3,"note":1.5}""")));
    }

    [Theory]
    [InlineData("avro")]
    [InlineData("json-schema")]
    public void ARequiredFieldThatHoldsNullBecomesOptionalAndStaysSo(string name)
    {
        var total = new Field("total", LogicalTypes.Decimal(2, 10));
        var (converter, schema) = (_registry.Converter(name), Envelope(Id, total));
        Write(converter, schema, """{"id":1,"total":"AQ=="}""");
        Assert.Equal("""{"id":2,"total":null}""", After(Write(converter, schema, """{"id":2,"total":null}""")));

        const string Wider = """{"id":3,"total":"AQ==","note":null}""";
        Assert.Equal(Wider, After(Write(_registry.Converter(name), Envelope(Id, total, Note), Wider)));
        Assert.Equal(3, _registry.Versions.Count);
    }

    [Fact]
    public void WithoutRegistrationTheSchemaMustExist()
    {
        Write(_registry.Converter("avro"), Envelope(Id), """{"id":1}""");
        var converter = _registry.Converter("avro", Manual);
        Assert.Equal("""{"id":2}""", After(Write(converter, Envelope(Id), """{"id":2}""")));
        Assert.Contains("\"note\" was added", Assert.Throws<SubjectException>(
            () => Write(converter, Envelope(Id, Note), """{"id":2,"note":null}""")).Problem);
        Assert.Single(_registry.Versions);
    }

    [Theory]
    [InlineData("use.latest.version=true", "latest")]
    [InlineData("use.schema.id=1", "id")]
    public void ARegisteredSchemaIsWrittenByNameAndWithoutLoss(string choice, string kind)
    {
        _registry.Add("t-value", "AVRO", """
            {"type":"record","name":"R","fields":[{"name":"extra","type":"string","default":"x"},
            {"name":"at","type":{"type":"long","logicalType":"timestamp-millis"}},{"name":"id","type":"long"},
            {"name":"total","type":{"type":"bytes","logicalType":"decimal","precision":9,"scale":3}}]}
            """);
        var row = Schema.Struct("Row", null, Id, new Field("total", LogicalTypes.Decimal(2, 9)),
            new Field("at", Schema.Int64.Named("io.debezium.time.MicroTimestamp")));
        var (converter, wider) =
            (_registry.Converter("avro", Manual, choice), row with { Fields = [.. row.Fields!, Note] });
        const string Expected = """{"extra":"x","at":"1970-01-01T00:00:00.002","id":7,"total":0.010}""";

        Assert.Equal(Expected, Again(converter, row, """{"id":7,"total":"AQ==","at":2000}"""));
        Assert.Equal("at", Assert.Throws<FieldException>(
            () => Again(converter, row, """{"id":7,"total":"AQ==","at":2001}""")).Field);
        const string Noted = """{"id":7,"total":"AQ==","at":2000,"note":"n"}""";
        Assert.EndsWith(
            "lacks \"note\"", Assert.Throws<SubjectException>(() => Again(converter, wider, Noted)).Problem);
        Assert.Equal(Expected,
            Again(_registry.Converter("avro", Manual, choice, $"{kind}.compatibility.strict=false"), wider, Noted));

        static string? Again(RegistryConverter converter, Schema schema, string json) =>
            converter.Read("t", [.. converter.WriteJson("t", schema, Encoding.UTF8.GetBytes(json))])
                is var (read, value)
                ? Logical.Text(read, value) : null;
    }

    [Theory]
    [InlineData("int64", "double", "9007199254740992", "9007199254740993")]
    [InlineData("int32", "float", "-16777216", "16777217")]
    [InlineData("double", "float", "0.1", "0.123456789")]
    public void ANumberIsNotRoundedToFitARegisteredSchema(string from, string to, string fitting, string rounded)
    {
        _registry.Add("t-value", "AVRO", $$"""{"type":"record","name":"R","fields":[{"name":"n","type":"{{to}}"}]}""");
        var converter = _registry.Converter("avro", Manual, "use.latest.version=true");
        var row = Schema.Struct("Row", null, new Field("n", new Schema(from)));
        Assert.Equal(Value.OfJson(fitting).AsDouble, converter.Read("t", Encode(fitting)).Value.Struct!["n"].AsDouble);
        Assert.Equal("n", Assert.Throws<FieldException>(() => Encode(rounded)).Field);

        byte[] Encode(string n) => [.. converter.WriteJson("t", row, Encoding.UTF8.GetBytes($$"""{"n":{{n}}}"""))];
    }

    [Theory]
    [InlineData("avro")]
    [InlineData("protobuf")]
    public void AnInvalidFieldNameIsRefusedOrScrubbed(string name)
    {
        var schema = Envelope(new Field("1 é", Schema.Int32));
        var refused = Assert.Throws<SubjectException>(() => Write(_registry.Converter(name), schema, """{"1 é":1}"""));
        Assert.Matches("(?s)\"1 é\".*field.name.adjustment.mode", refused.Message);
        Assert.Equal("""{"x1__C3_A9":1}""",
            After(Write(_registry.Converter(name, "scrub.invalid.names=true"), schema, """{"1 é":1}""")));
    }

    [Fact]
    public void AnOutageIsRetriableADenialIsNotAndAnUnknownIdIsABadRecord()
    {
        var bytes = Write(_registry.Converter("avro"), Envelope(Id), """{"id":1}""");
        var reader = _registry.Converter("avro");
        _registry.Failure = new RegistryException(RegistryException.Unavailable, "down");
        Assert.Throws<IOException>(() => reader.Read("t", bytes));
        _registry.Failure = new RegistryException(40301, "denied");
        Assert.Throws<SubjectException>(() => reader.Read("t", bytes));
        _registry.Failure = null;
        Assert.Contains("no schema 9", Assert.Throws<FormatException>(() => reader.Read("t", [0, 0, 0, 0, 9])).Message);
        Assert.Contains("JsonConverter", Assert.Throws<FormatException>(() => reader.Read("t", [.. "{}"u8])).Message);

        byte[] header = [1, .. _registry.Versions[0].Guid!.Value.ToByteArray(bigEndian: true)];
        Assert.Equal(
            reader.Read("t", bytes).Value, reader.Read("t", bytes[5..], [new("__value_schema_id", header)]).Value);
    }

    [Theory]
    [InlineData("schemas.enable=false", "has no such setting")]
    [InlineData("enhanced.avro.schema.support=true", "has no such setting")]
    [InlineData("use.latest.version=true", "needs auto.register.schemas=false")]
    [InlineData("basic.auth.credentials.source=SASL_INHERIT", "USER_INFO")]
    [InlineData("basic.auth.user.info=ann:secret", "it needs schema.registry.url")]
    [InlineData("bearer.auth.credentials.source=OAUTHBEARER_AZURE_IMDS", "STATIC_TOKEN")]
    [InlineData("schema.registry.url=ftp://localhost", "http or https")]
    [InlineData("value.subject.name.strategy=com.example.Own", "RecordNameStrategy")]
    public void ASettingWithoutEffectIsReported(string setting, string expected)
    {
        var properties = $"""
            topic.prefix=s database.hostname=localhost database.user=u database.dbname=d
            value.converter={ConverterPlugins.Avro} value.converter.{setting}
            """.Split(' ', '\n').Select(it => it.Split('=')).ToDictionary(pair => pair[0], pair => pair[1]);
        string? warning = null;
        var refusal = Record.Exception(() => warning = string.Concat(PostgresConfig.Of(properties).Ignored));
        Assert.Contains(expected, (refusal as ConfigException)?.Message ?? warning);
    }

    private static Schema Envelope(params Field[] columns)
    {
        var row = Schema.Struct("s.t.Value", null, columns).AsOptional();
        return Schema.Struct("s.t.Envelope", 2, new Field("before", row), new Field("after", row));
    }

    private static byte[] Write(RegistryConverter converter, Schema schema, string row) =>
        [.. converter.WriteJson("t", schema, Encoding.UTF8.GetBytes($$"""{"before":null,"after":{{row}}}"""))];

    private string After(byte[] bytes) => $"{_registry.Converter("avro").Read("t", bytes).Value.Struct!["after"]}";
}
