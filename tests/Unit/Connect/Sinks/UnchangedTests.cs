using Millrace.Client.Consuming;
using Millrace.Connect.Http.Requests;
using Millrace.Connect.Http.Search;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using Millrace.Unit.Connect.Transforms;
using static System.StringComparison;

namespace Millrace.Unit.Connect.Sinks;

/// <summary>An update whose status is a placeholder, and whose tags are named by the header, on its way to a sink.
/// </summary>
public sealed class UnchangedTests
{
    private const string Unwrap = "ExtractNewRecordState";

    private static readonly ConnectRecord Update =
        Records.Event(1, null, $"\"{ChangeReader.DefaultPlaceholder}\"|2|null|[null]", "u") with
        {
            Headers = [RecordHeader.Text(ChangeReader.UnchangedHeader, """["tags"]""")],
        };

    [Theory]
    [InlineData("", "status,tags")]
    [InlineData(Unwrap + ";Cast$Value spec=status:int32", "status,tags")]
    [InlineData(Unwrap + ";TimestampConverter$Value field=status target.type=Date format=yyyy", "status,tags")]
    [InlineData(Unwrap + ";ReplaceField$Value renames=tags:labels", "status,labels")]
    [InlineData(Unwrap + ";MaskField$Value fields=status", "tags")]
    [InlineData(Unwrap + ";HeaderFrom$Value fields=tags headers=h operation=move", "status")]
    [InlineData("Flatten$Value", "after.status,after.tags")]
    [InlineData("TimezoneConverter converted.timezone=+02:00", "status,tags")]
    [InlineData("Filter condition=value.after.tags!=null&&value.after.status!='new'", "status,tags")]
    [InlineData("Filter condition=value.after.status=='__debezium_unavailable_value'", "status,tags")]
    public void ASinksTransformsPassItOn(string transforms, string expected)
    {
        var item = Convert(new SearchSink(), transforms, Update);
        Assert.Null(item.Failure);
        Assert.Equal(expected, string.Join(',', JsonText.Strings(item.Record!.UnchangedFields())));
        Assert.DoesNotContain(item.Record.Headers, header => header.Value.IsUnchanged);
    }

    [Theory]
    [InlineData(Unwrap + ";ValueToKey fields=status")]
    [InlineData(Unwrap + ";ExtractField$Value field=tags")]
    [InlineData(Unwrap + ";HoistField$Value field=row")]
    [InlineData("Filter condition=value.after.status.startsWith('a')")]
    [InlineData("Filter condition=value.after.status=~'a'")]
    public void WhatNeedsItsContentIsRefused(string transforms) =>
        Assert.Contains("unchanged", Convert(new SearchSink(), transforms, Update).Failure?.Reason, Ordinal);

    [Theory]
    [InlineData("Cast$Value spec=at:int32", "cannot be cast to int32")]
    [InlineData("TimestampConverter$Value field=at target.type=Timestamp", "another unit than unix.precision")]
    [InlineData("TimestampConverter$Value field=at target.type=Timestamp unix.precision=microseconds", "")]
    public void ATransformNeitherWrapsANumberNorMisreadsItsUnit(string transform, string reason)
    {
        var created = Records.Created(1, "null|1|null|null|1719835200500000");
        var failure = Convert(new SearchSink(), $"{Unwrap};{transform}", created).Failure;
        Assert.Equal(reason.Length == 0, failure is null);
        Assert.Contains(reason, failure?.Reason ?? "", Ordinal);
    }

    [Fact]
    public void ADocumentIsNotCreatedWithoutItsUnchangedField() => Assert.Equal("status",
        Assert.Throws<SinkRecordException>(
            () => Documents.RefuseIfPartial(Convert(new SearchSink(), "", Update).Record!)).Field);

    [Fact]
    public void ARowThatLooksLikeAnEventIsNotUnwrapped()
    {
        var (schema, value) = new JsonConverter(withSchemas: false, replaceNull: false)
            .Read("t", """{"op":"swap","before":"a","after":"b","source":{"app":"web"}}"""u8.ToArray());
        var row = new ConnectRecord("t") { ValueSchema = schema, Value = value };
        Assert.Same(row, TransformChain.Of(PropertiesOf(Unwrap), _ => { })!.Apply(row));
    }

    [Fact]
    public void ATargetThatAppendsGetsNoPlaceholder()
    {
        var record = Convert(new HttpSink(), Unwrap, Update).Record!;
        Assert.Equal("""{"id":1,"qty":2,"price":null,"at":null,"zoned":null}""",
            Logical.Text(record.ValueSchema, record.Value));
    }

    [Fact]
    public void ASnapshotHasNoPlaceholders()
    {
        var read = Records.Event(1, null, $"\"{ChangeReader.DefaultPlaceholder}\"", "r");
        Assert.Equal(ChangeReader.DefaultPlaceholder, Convert(new SearchSink(), "", read).Record!.Row!["status"].Text);
    }

    [Theory]
    [InlineData(Unwrap + ";ReplaceField$Value renames=tags:qty,qty:tags", "", "status,qty")]
    [InlineData(Unwrap + ";ReplaceField$Value exclude=tags,status", "", "")]
    [InlineData("Flatten$Value delimiter=_", "", "after_status,after_tags")]
    [InlineData(Unwrap + ";HoistField$Value field=row", "Flatten$Value delimiter=_", "row_status,row_tags")]
    public void ASourcesTransformsRewriteTheHeader(string inSource, string inSink, string expected)
    {
        var chain = TransformChain.Of(PropertiesOf(inSource), _ => { })!;
        var sent = UnchangedHeader.Rewrite(chain, Update, chain.Apply(Update)!);
        var record = Convert(new SearchSink(), inSink, sent).Record!;
        Assert.Equal(expected, string.Join(',', JsonText.Strings(record.UnchangedFields())));
    }

    [Theory]
    [InlineData("id", false)]
    [InlineData("status", true)]
    public void ADeleteWithASubstituteInItsKeyRemovesNoOtherRow(string verbatim, bool isApplied)
    {
        var tombstone = Update with
        {
            ValueSchema = null,
            Value = default,
            Headers = [RecordHeader.Text(ChangeReader.VerbatimHeader, $$"""{"{{verbatim}}":"0000-00-00"}""")],
        };
        var item = Convert(new SearchSink(), "", tombstone);

        Assert.Null(item.Failure);
        Assert.Equal(isApplied, item.Record is not null);
        Assert.NotNull(Convert(new HttpSink(), "", tombstone).Record);
    }

    [Fact]
    public void ARefusalNamesThePlaceBothTypesAndTheProperty()
    {
        var refusal = Assert.Throws<ConversionException>(() => Fit.Require(Schema.Double.Logical, Value.OfDouble(0.5),
            new DataType(LogicalKind.Integer) { Label = "bigint" }, Loss.Truncation, "price"));
        var raw = new ReadRecord(0, 7, DateTimeOffset.UnixEpoch, null, null, []);
        var failure = new RecordFailure(new("orders", 0), raw, RecordFailure.Put, "c", refusal);
        Assert.Equal("topic orders, partition 0, offset 7, field price: the target cannot take the record: a value of "
            + "type double does not fit type bigint: it would be rounded", failure.ToString());
        Assert.Contains("add rounding to conversion.losses.allowed", failure.Remedy, Ordinal);
    }

    [Fact]
    public void AStructuredTimeStaysAnObjectInJson()
    {
        var schema = Schema.Struct("io.debezium.time.StructuredDate", 1,
            new Field("year", Schema.Int32), new Field("month", Schema.Int8), new Field("day", Schema.Int8));
        var date = new Struct(schema, [Value.Of(2024), Value.Of(2), Value.Of(29)]);
        Assert.Equal("""{"year":2024,"month":2,"day":29}""", Logical.Text(schema, Value.Of(date)));
    }

    private static SinkItem Convert(ISink sink, string transforms, ConnectRecord record)
    {
        var properties = PropertiesOf(transforms);
        properties["name"] = properties["connector.class"] = properties["topics"] = "t";
        properties[sink is HttpSink ? "http.api.url" : "connection.url"] = "http://127.0.0.1:1";
        var config = new SinkPlugin(sink).Validate(properties);
        var json = new JsonConverter(withSchemas: true, replaceNull: false);
        var raw = new ReadRecord(0, 0, DateTimeOffset.UnixEpoch, json.Write(record.KeySchema, record.Key),
            json.Write(record.ValueSchema, record.Value),
            [.. record.Headers.Select(h => KeyValuePair.Create(h.Name, (byte[]?)h.Value.Utf8.ToArray()))]);
        return new SinkPipeline(config, _ => { }, sink).Convert(new("t", 0), raw);
    }

    /// <param name="transforms">Each is its type and its properties, with spaces between; semicolons separate them.
    /// </param>
    private static Dictionary<string, string> PropertiesOf(string transforms)
    {
        var steps = transforms.Split(';', StringSplitOptions.RemoveEmptyEntries);
        var properties = steps.SelectMany((step, i) => $"type={step}".Split(' ').Select(p => $"transforms.t{i}.{p}"))
            .Select(property => property.Split('=', 2)).ToDictionary(pair => pair[0], pair => pair[1]);
        properties["transforms"] = string.Join(',', steps.Select((_, i) => $"t{i}"));
        return properties;
    }
}
