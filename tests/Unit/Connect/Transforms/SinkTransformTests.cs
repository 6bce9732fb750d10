using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Unit.Connect.Transforms;

/// <summary>The transforms, converters and zones that configurations of the originals' sinks have.</summary>
public sealed class SinkTransformTests
{
    private const string Debezium = "io.debezium.connector.jdbc.transforms.";
    private const string Confluent = "io.confluent.connect.transforms.";

    [Theory]
    [InlineData("snake_case", "shop.lineItems2", "x_shop_line_items_2")]
    [InlineData("camel_case", "shop.LINE__items", "x_shopLineItems")]
    [InlineData("UPPER_CASE", "shop.items", "x_SHOP.ITEMS")]
    public void ATopicIsRestyled(string style, string topic, string expected) => Assert.Equal(expected,
        Records.Chain(("transforms.t.type", Debezium + "CollectionNameTransformation"),
                ("transforms.t.collection.naming.style", style), ("transforms.t.collection.naming.prefix", "x_"))
            .Apply(Records.Tombstone(1) with { Topic = topic })!.Topic);

    [Fact]
    public void TheFieldsOfRowsAndKeysAreRestyled()
    {
        var chain = Records.Chain(("transforms.t.type", Debezium + "FieldNameTransformation"),
            ("transforms.t.column.naming.style", "upper_case"), ("transforms.t.column.naming.suffix", "_"));

        var update = chain.Apply(Records.Event(1, "\"new\"", "\"paid\"", "u"))!.Envelope!;

        Assert.Equal("new", update.Child("before")!["STATUS_"].Text);
        Assert.Equal("paid", update.Child("after")!["STATUS_"].Text);
        Assert.Equal("orders", update.Child("source")!["table"].Text);
        Assert.Equal("""{"ID_":1}""", Records.Text(chain.Apply(Records.Tombstone(1))!.Key));
    }

    [Fact]
    public void TombstonesAreDroppedOrRefused()
    {
        var type = ("transforms.t.type", Confluent + "TombstoneHandler");

        Assert.Null(Records.Chain(type).Apply(Records.Tombstone(1)));
        Assert.NotNull(Records.Chain(type).Apply(Records.Created(1, "null")));
        Assert.Throws<ConnectorException>(
            () => Records.Chain(type, ("transforms.t.behavior", "fail")).Apply(Records.Tombstone(1)));
    }

    [Theory]
    [InlineData("Value", "op", "false", "c")]
    [InlineData("Header", "h", "false", "x")]
    [InlineData("Value", "before", "true", Records.Topic)]
    [InlineData("Value", "before", "false", null)]
    [InlineData("Key", "id", "true", null)]
    public void TheTopicComesFromTheRecord(string part, string field, string skips, string? topic)
    {
        var chain = Records.Chain(("transforms.t.type", $"{Confluent}ExtractTopic${part}"),
            ("transforms.t.field", field), ("transforms.t.skip.missing.or.null", skips));
        if (topic is null)
            Assert.Throws<ConnectorException>(() => chain.Apply(Records.Created(1, "null")));
        else
            Assert.Equal(topic, chain.Apply(Records.Created(1, "null"))!.Topic);
    }

    [Theory]
    [InlineData("ShortConverter", -2, "FFFE")]
    [InlineData("IntegerConverter", 258, "00000102")]
    [InlineData("LongConverter", long.MinValue, "8000000000000000")]
    public void NumbersAreBigEndian(string name, long number, string hex)
    {
        var converter = ConverterPlugins.Create(name, "key", new Dictionary<string, string>());

        Assert.Equal(hex, Convert.ToHexString(converter.Write(null, Value.Of(number))!));
        Assert.Equal(number, converter.Read("t", Convert.FromHexString(hex)).Value.AsInt64);
        Assert.Throws<FormatException>(() => converter.Read("t", [1]));
        Assert.Throws<FormatException>(() => converter.Write(null, Value.Of("1")));
    }

    [Theory]
    [InlineData("GMT+8", 480)]
    [InlineData("+08:00", 480)]
    [InlineData("UTC-0330", -210)]
    [InlineData("JST", 540)]
    [InlineData("Etc/GMT+8", -480)]
    [InlineData("+19", null)]
    [InlineData("Nowhere", null)]
    public void ZonesHaveJavasNames(string name, int? minutes) =>
        Assert.Equal(minutes, (int?)JavaZones.Find(name)?.GetUtcOffset(DateTimeOffset.UnixEpoch).TotalMinutes);
}
