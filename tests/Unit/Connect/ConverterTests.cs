using System.Text;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Unit.Connect;

/// <summary>What outbox users set as key.converter and value.converter.</summary>
public sealed class ConverterTests
{
    private const string Binary = "io.debezium.converters.BinaryDataConverter";
    private const string Delegate = "delegate.converter.type";

    private static readonly Schema Row = Schema.Struct("t.Key", null,
        new Field("id", Schema.Int32), new Field("name", Schema.String.AsOptional()),
        new Field("gone", Schema.String.AsOptional()));

    [Theory]
    [InlineData("org.apache.kafka.connect.storage.StringConverter", "Struct{id=7,name=a \"b\"}", "a \"b\"", "AQI=")]
    [InlineData("io.debezium.converters.BinaryDataConverter", "{\"id\":7,\"name\":\"a \\\"b\\\"\",\"gone\":null}",
        "\"a \\\"b\\\"\"", "\u0001\u0002")]
    public void ValuesAreWrittenPlain(string converter, string row, string text, string bytes)
    {
        var config = Config(converter, ($"{Delegate}.schemas.enable", "false"));
        Assert.True(config.ChangesRecords());
        var values = config.ValueConverter();
        var name = Value.Of("a \"b\"");
        Assert.Equal(row, Text(values.Write(Row, Value.Of(new Struct(Row, [Value.Of(7), name, default])))));
        Assert.Equal(text, Text(values.Write(Schema.String, name)));
        Assert.Equal(bytes, Text(values.Write(Schema.Bytes, Value.OfJson("\"AQI=\""))));
        Assert.Null(values.Write(null, default));
    }

    [Fact]
    public void TheDelegateGetsWhatIsNotBytesAndItsOwnSettings()
    {
        var values = Config(Binary, (Delegate, ConverterPlugins.String)).ValueConverter();
        Assert.Equal("a", Text(values.Write("t", Schema.String, Value.Of("a"))));
        Assert.Equal([1, 2], values.Write("t", Schema.Bytes, Value.OfJson("\"AQI=\"")));

        var wrong = Assert.Throws<ConfigException>(
            () => Config(Binary, (Delegate, ConverterPlugins.Avro), ($"{Delegate}.use.schema.id", "x")));
        Assert.Equal($"value.converter.{Delegate}.use.schema.id", wrong.Key);
    }

    [Theory]
    [InlineData("context.name.strategy", "io.confluent.kafka.serializers.context.NullContextNameStrategy")]
    [InlineData("value.schema.id.serializer", "io.confluent.kafka.serializers.schema.id.PrefixSchemaIdSerializer")]
    [InlineData("rule.executors", "")]
    public void ConfluentsSettingThatChangesRecordsIsAcceptedOnlyAtItsDefault(string name, string standard)
    {
        Config(ConverterPlugins.Avro, (name, standard));
        var wrong = Assert.Throws<ConfigException>(() => Config(ConverterPlugins.Avro, (name, "com.example.Own")));
        Assert.StartsWith($"value.converter.{name}: is not supported", wrong.Message);
    }

    private static ConnectorConfig Config(string converter, params (string Name, string Value)[] settings) =>
        PostgresConfig.Of(new Dictionary<string, string>(
            settings.ToDictionary(it => $"value.converter.{it.Name}", it => it.Value))
        {
            ["topic.prefix"] = "shop",
            ["database.hostname"] = "h",
            ["database.user"] = "u",
            ["database.dbname"] = "d",
            ["value.converter"] = converter,
        });

    private static string Text(byte[]? written) => Encoding.UTF8.GetString(written!);
}
