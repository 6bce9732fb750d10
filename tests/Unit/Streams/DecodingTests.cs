using System.Text.Json;
using Millrace.Schemas.Changes;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Formats;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Unit.Streams;

/// <summary>A record's value reaches its column exactly, is known to be unchanged, or is refused.</summary>
public sealed class DecodingTests
{
    private const string Micros = """ "type":"int64","name":"io.debezium.time.MicroTimestamp" """;
    private const string Padded = """ "type":"string","parameters":{"__debezium.source.column.type":"BPCHAR"} """;
    private const string Events = "WITH (format = 'debezium-json')";

    [Theory]
    [InlineData("timestamp", Micros, "1500", "1970-01-01 00:00:00.0015")]
    [InlineData("timestamp(3)", Micros, "1500", "it would be rounded")]
    [InlineData("date", Micros, "1500", "it would lose its time of day")]
    [InlineData("timestamp", """ "type":"int64" """, "1500", "its unit is unknown")]
    [InlineData("real", """ "type":"double" """, "0.123456789012", "it would be rounded")]
    [InlineData("bytea", """ "type":"string" """, "\"abcd\"", "whether it is Base64")]
    [InlineData("text", """ "type":"bytes","name":"io.debezium.data.Bits","parameters":{"length":"10"} """,
        "\"BQ==\"", "1|0000000101")]
    [InlineData("timestamp", Micros, "253402300800000000", "SQL has the years 1 to 9999")]
    [InlineData("numeric", """ "type":"string" """, "\"1200\"", "1|1200")]
    [InlineData("timestamp", """ "type":"string" """, "\"2024-01-01T00:00:00+01:00\"", "its offset from UTC")]
    public void ATypedValueIsExactOrRefused(string column, string schema, string value, string expected)
    {
        var row = Decode($"(id int PRIMARY KEY, x {column})", Typed(schema, value));
        Assert.Contains(expected, row, StringComparison.Ordinal);
    }

    [Fact]
    public void AnOptionAllowsOnlyTheLossThatItNames()
    {
        const string Table = "(id int PRIMARY KEY, x date) WITH (allowed_losses = ";
        Assert.Equal("Put 1|1970-01-01", Decode($"{Table}'truncation')", Typed(Micros, "1500")));
        Assert.Contains("time of day", Decode($"{Table}'rounding')", Typed(Micros, "1500")), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("timestamp(3)", Micros, "1500", "00:00:00.002")]
    [InlineData("varchar(3)", Padded, "\"DE \"", "1|DE ")]
    [InlineData("int", """ "type":"double" """, "4.5", "it would be rounded")]
    [InlineData("date", Micros, "1500", "it would lose its time of day")]
    public void AReleasedDeclarationKeepsWhatItDid(string column, string schema, string value, string expected)
    {
        var relation = RelationOf($"(id int PRIMARY KEY, x {column})", rules: 0);
        Assert.Contains(
            expected, Decode(DecoderOf(relation), relation, Typed(schema, value)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("(id int PRIMARY KEY, x text)", "Put 1|DE")]
    [InlineData("(id int, x char(3) PRIMARY KEY)", "Put 1|DE ")]
    [InlineData("(id int, x text PRIMARY KEY)", "declare it as char(n)")]
    public void AKeyKeepsThePaddingThatItsDeletionHas(string table, string expected) =>
        Assert.EndsWith(expected, Decode(table, Typed(Padded, "\"DE \"")), StringComparison.Ordinal);

    [Fact]
    public void AConnectorsEventsWithoutAKeyAreReported()
    {
        const string Event = """{"op":"c","source":{"connector":"postgresql"},"after":{"id":1}}""";
        var relation = RelationOf($"(id int PRIMARY KEY) {Events}");
        var decoder = DecoderOf(relation);
        Decode(decoder, relation, Event, """{"id":1}""");
        Assert.Null(decoder.Mismatch);
        Decode(decoder, relation, Event);
        Assert.Contains("have no key", decoder.Mismatch?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void AnUpdateOfAFieldInAnotherCaseLeavesTheColumn()
    {
        var relation = RelationOf($"(_id int PRIMARY KEY, t int) {Events}");
        var decoder = DecoderOf(relation);
        Decode(decoder, relation, JsonSerializer.Serialize(new { op = "c", after = """{"_id":1,"t":1,"T":2}""" }));
        var update = new { op = "u", updateDescription = new { updatedFields = """{"T":3}""" } };
        Assert.Equal("Put 1|unchanged", Decode(decoder, relation, JsonSerializer.Serialize(update), """{"id":"1"}"""));
    }

    [Fact]
    public void ADecimalWithoutASchemaIsNotGuessed()
    {
        const string Columns = "(id int PRIMARY KEY, x numeric(10)) WITH (format = 'debezium-json'";
        const string Event = """{"op":"c","after":{"id":1,"x":"1200"}}""";
        Assert.Contains("both a number and Base64", Decode($"{Columns})", Event), StringComparison.Ordinal);
        Assert.Equal("Put 1|1200", Decode($"{Columns}, decimal_handling = 'string')", Event));
    }

    [Fact]
    public void HeadersSayWhatAnEventCannot()
    {
        const string Table = $"(id int PRIMARY KEY, x numeric) {Events}";
        const string Event = """{"op":"u","after":{"id":1,"x":null}}""";
        Assert.Equal("Put 1|unchanged", Decode(Table, Event, header: (ChangeReader.UnchangedHeader, """["x"]""")));
        Assert.Contains("column \"x\"", Decode(Table, Event, header: (ChangeReader.VerbatimHeader, """{"x":"NaN"}""")),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"a": {"$numberLong": "5"}, "other.part": 1}""", "Put 1|5||unchanged")]
    [InlineData("""{"c.part": 1}""", "a part of field \"c\"")]
    public void APartialUpdateOfMongoDbLeavesOtherFieldsUnchanged(string updatedFields, string expected)
    {
        var updateDescription = new { updatedFields, removedFields = (string[])["b"] };
        var row = Decode($"(_id int PRIMARY KEY, a int, b int, c jsonb) {Events}",
            JsonSerializer.Serialize(new { op = "u", updateDescription }), """{"id":"1"}""");
        Assert.Contains(expected, row, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("numeric(4, 2)", """{"$numberDecimal": "1.25"}""", "Put 1|1.25")]
    [InlineData("numeric(4, 2)", """{"$numberDecimal": "1.255"}""", "it would be rounded")]
    [InlineData("float8", """{"$numberLong": "9007199254740993"}""", "it would be rounded")]
    [InlineData("float8", """{"$numberDouble": "-Infinity"}""", "Put 1|-Infinity")]
    [InlineData("float8", "NaN", "Put 1|NaN")]
    [InlineData("text", """{"$code": "f()"}""", "Put 1|f()")]
    [InlineData("timestamptz", """{"$date": {"$numberLong": "-1000"}}""", "Put 1|1969-12-31 23:59:59+00")]
    [InlineData("timestamptz", """{"$date": 1500}""", "Put 1|1970-01-01 00:00:01.5+00")]
    [InlineData("date", """{"$date": 1500}""", "it would lose its time of day")]
    [InlineData("bytea", """{"$binary": "AP8=", "$type": "00"}""", @"Put 1|\x00ff")]
    [InlineData("jsonb", """[1.50, "a", {"b": null}]""", """Put 1|[1.50, "a", {"b": null}]""")]
    [InlineData("jsonb", "\"a\"", "Put 1|\"a\"")]
    public void AValueOfMongoDbIsExactOrRefused(string column, string value, string expected)
    {
        var record = JsonSerializer.Serialize(new { op = "c", after = $$"""{"_id": 1, "x": {{value}}}""" });
        Assert.Contains(
            expected, Decode($"(_id int PRIMARY KEY, x {column}) {Events}", record), StringComparison.Ordinal);
    }

    [Fact]
    public void TheOrderOfAnEventsMembersDoesNotMatter() => Assert.Equal("Put 1|2", Decode(
        $"(id int PRIMARY KEY, x int) {Events}", """{"op":"u","after":{"id":1,"x":2},"before":{"id":1,"x":1}}"""));

    [Theory]
    [InlineData("""{"id":1,"x":"a","__deleted":"true"}""", "", "Delete 1|a")]
    [InlineData("""{"id":1,"x":"__debezium_unavailable_value"}""", "", "Put 1|unchanged")]
    [InlineData("""{"op":"c","source":{"ts_ms":1},"after":{"id":1}}""", "", "is a Debezium change event")]
    [InlineData("""{"id":1,"op":"swap","before":"a","after":"b","source":"web"}""", "", "Put 1|")]
    [InlineData("""{"x":"a"}""", "\0\0\0\a", "Put 7|a")]
    public void APlainRecordIsReadByWhatItIs(string value, string key, string expected) =>
        Assert.Contains(expected, Decode("(id int PRIMARY KEY, x text)", value, key), StringComparison.Ordinal);

    [Theory]
    [InlineData("event.profile=exact", "")]
    [InlineData("event.profile=exact skipped.operations=d column.mask.with.3.chars=a.b.c",
        "skipped.operations column.mask.*")]
    [InlineData("event.profile=exact transforms=f transforms.f.type=ExtractNewRecordState "
        + "transforms.f.replace.null.with.default=true", "transforms.f.replace.null.with.default transforms.f")]
    [InlineData("connector.class=MongoDbConnector event.profile=exact cursor.pipeline=[] transforms=f,m "
        + "transforms.f.type=a.ExtractNewDocumentState transforms.f.drop.tombstones=true "
        + "transforms.m.type=a.MaskField$Value",
        "cursor.pipeline transforms.f.delete.tombstone.handling.mode transforms.m")]
    [InlineData("connector.class=MongoDbConnector", "provide.transaction.metadata")]
    [InlineData("connector.class=com.mongodb.kafka.connect.MongoSourceConnector", "")]
    [InlineData("connector.class=io.confluent.connect.jdbc.JdbcSourceConnector", "connector.class")]
    [InlineData("connector.class=MySqlConnector decimal.handling.mode=double", "skipped.operations "
        + "provide.transaction.metadata value.converter.replace.null.with.default decimal.handling.mode "
        + "bigint.unsigned.handling.mode enable.time.adjuster event.profile")]
    public void TheSettingsThatAlterACopyAreNamed(string settings, string expected)
    {
        var properties = settings.Split(' ').Select(it => it.Split('=')).ToDictionary(it => it[0], it => it[1]);
        Assert.Equal(expected, string.Join(' ', ExactProfile.Differences(properties).Select(it => it.Property)));
    }

    private static string Typed(string schema, string value) => $$$"""
        {"schema":{"type":"struct","fields":[{"field":"id","type":"int32"},{"field":"x",{{{schema}}}}]},
         "payload":{"id":1,"x":{{{value}}}}}
        """;

    private static Relation RelationOf(string table, int rules = CatalogEntry.ExactRules)
    {
        var entry = new CatalogEntry("t", ObjectKind.Table, $"CREATE TABLE t {table}", "t") { Rules = rules };
        return Catalog.Empty.With("t", entry).RelationOf(entry);
    }

    private static RowDecoder DecoderOf(Relation relation) =>
        new(relation, Enumerable.Range(0, relation.Columns.Count));

    private static string Decode(string table, string value, string key = "", (string, string)? header = null)
    {
        var relation = RelationOf(table);
        return Decode(DecoderOf(relation), relation, value, key, header);
    }

    /// <summary>Returns the kind of change and its row, or the error.</summary>
    private static string Decode(
        RowDecoder decoder, Relation relation, string value, string key = "", (string, string)? header = null)
    {
        var row = new Datum[Source.WidthOf(relation)];
        try
        {
            var kind = decoder.Decode(0, ViewTests.RecordOf(value, key, header), row);
            return $"{kind} " + string.Join('|', relation.Columns.Zip(
                row, (column, it) => Source.IsUnchanged(it) ? "unchanged" : SqlText.Format(it, column.Type)));
        }
        catch (SqlException e)
        {
            return e.Message;
        }
    }
}
