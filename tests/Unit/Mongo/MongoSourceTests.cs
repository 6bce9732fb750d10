using System.Text;
using System.Text.Json.Nodes;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Mongo.Events;
using Millrace.Connect.Mongo.Source;
using MongoDB.Bson;

namespace Millrace.Unit.Mongo;

/// <summary>The MongoDB source's properties, positions and reading of BSON.</summary>
public sealed class MongoSourceTests
{
    [Theory]
    [InlineData("mongodb.connection.string", "http://user:secret@db")]
    [InlineData("mongodb.connection.string", "mongodb://user:secret@db/?authMechanism=MONGODB-AWS")]
    [InlineData("mongodb.hosts", "rs0/db:port", "mongodb.connection.string")]
    [InlineData("capture.mode", "oplog")]
    [InlineData("capture.scope", "database", "capture.target")]
    [InlineData("cursor.oversize.handling.mode", "skip", "cursor.oversize.skip.threshold")]
    [InlineData("cursor.pipeline", "{$match: {}}")]
    [InlineData("cursor.pipeline", "[{$match: {}}")]
    [InlineData("cursor.pipeline", "[] []")]
    [InlineData("field.exclude.list", "app.password")]
    [InlineData("field.renames", "app.a.b:c.d")]
    [InlineData("heartbeat.action.query", "db.beat.insertOne({})")]
    [InlineData("snapshot.collection.filter.overrides", "a.b", "snapshot.collection.filter.overrides.a.b")]
    public void RefusesAWrongValueByItsProperty(string key, string value, string? blamed = null)
    {
        var error = Assert.ThrowsAny<ConfigException>(
            () => Config((key, value), (key == "mongodb.hosts" ? ClientSettings.Url : "name", "")));

        Assert.Contains(error.Problems, problem => problem.Key == (blamed ?? key));
        Assert.DoesNotContain("secret", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("rs0/a:27017, b:27018", "mongodb://a:27017,b:27018/?replicaSet=rs0")]
    [InlineData("a", "mongodb://a")]
    public void ReadsTheOldListOfHosts(string hosts, string url) =>
        Assert.Equal(url, Config(("mongodb.hosts", hosts), (ClientSettings.Url, "")).All[ClientSettings.Url]);

    [Fact]
    public void RefusesADeepPipelineWithoutParsingIt() => Assert.Contains("100 levels",
        Assert.ThrowsAny<ConfigException>(() => Config(("cursor.pipeline", new string('[', 100_000)))).Message,
        StringComparison.Ordinal);

    [Fact]
    public void LiteralListsMatchOnlyTheirNames()
    {
        var rules = new MongoKind()
            .ContextOf(Config(("filters.match.mode", "literal"), ("collection.include.list", "app.a+, app.b"))).Tables;

        Assert.Equal([true, true, false, false], "a+ b aa B".Split(' ').Select(c => rules.Includes("app", c)));
    }

    /// <summary>debezium/debezium#4148 and richardwilly98/elasticsearch-river-mongodb#103.</summary>
    [Theory]
    [InlineData("*.*.in.secret", "{in: [[{secret: 1, k: 2}]]}", false, """{"in": [[{"k": 2}]]}""")]
    [InlineData("app.a.b.secret", "{secret: 1, b: {secret: 2}}", false, """{"b": {"secret": 2}}""")]
    [InlineData("a*.a.*.secret", "{secret: 1}", false, """{"secret": 1}""")]
    [InlineData("app.*.in", "{'in.0.x': 1, inner: 2}", true, """{"inner": 2}""")]
    [InlineData("app.*.in.secret", "{'in.3': {secret: 1, k: 2}}", true, """{"in.3": {"k": 2}}""")]
    public void ExcludesFieldsOfTheCollectionNamedADotB(string rule, string document, bool isUpdate, string expected) =>
        Assert.Equal(expected, Json(document, isUpdate, ("field.exclude.list", rule)));

    [Fact]
    public void RenamesMaySwapNamesButNotTakeOne()
    {
        Assert.Equal("""{"y": 1,"x": 2}""", Json("{x: 1, y: 2}", false, ("field.renames", "app.*.x:y,app.*.y:x")));
        Assert.Throws<ConnectorException>(() => Json("{x: 1, y: 2}", false, ("field.renames", "app.*.x:y")));
    }

    /// <summary>The .NET driver does not write this subtype, so no replayed case has it.</summary>
    [Fact]
    public void OldBinaryLosesItsSecondLength() => Assert.Equal("""{"$binary": "AAEC","$type": "02"}""",
        Encoding.UTF8.GetString(
            ExtendedJson.Of(BsonType.Binary, [7, 0, 0, 0, 2, 3, 0, 0, 0, 0, 1, 2], JsonForm.Document)));

    [Fact]
    public void DamagedBsonIsRefusedOrRead()
    {
        var whole = BsonDocument.Parse(
            "{a: 'text', b: [1, 2.5, {c: /x/i}], d: BinData(2, 'AAEC'), e: NumberDecimal('1'),"
            + " f: {$code: 'g', $scope: {h: ISODate('2020-01-01')}}, i: Timestamp(1, 2), j: MinKey}").ToBson();
        var (random, refused) = (new Random(1), 0);
        for (var round = 0; round < 3000; round++)
        {
            var damaged = whole.ToArray();
            damaged[random.Next(damaged.Length)] = (byte)random.Next(random.Next(2) == 0 ? 20 : 256);
            var error = Record.Exception(
                () => ExtendedJson.Of(BsonType.Document, damaged, (JsonForm)(round % 3)).Length);
            Assert.True(error is null or FormatException, $"{Convert.ToHexString(damaged)}: {error}");
            refused += error is null ? 0 : 1;
        }
        Assert.InRange(refused, 300, 2700);
    }

    [Fact]
    public void PositionsSurviveTheirJsonAndDebeziumsSnapshotIsNone()
    {
        var stored = JsonNode.Parse("""
            {"sec":-1,"ord":-1,"initsync":true,
            "resume_token":"MQAAAAJfZGF0YQAhAAAAODI2QjJGOEZENDAwMDAwMDE1MkIwNDI5Mjk2RTE0MDQAAA=="}
            """)!.AsObject();
        var position = MongoPosition.Parse(stored);

        Assert.True(new MongoKind().IsInSnapshot(stored));
        Assert.Equal("Timestamp(1798279124, 21)", position.Describe());
        Assert.All([position with { Next = position.Next + 1, Deployment = "d" }, position with { Token = "" }],
            other => Assert.Equal(other, MongoPosition.Parse(other.ToJson())));
        Assert.All(["{}", """{"sec":-1,"ord":1}""", """{"resume_token":"00"}""", """{"resume_token":"x"}"""],
            json => Assert.Throws<FormatException>(() => MongoPosition.Parse(JsonNode.Parse(json)!.AsObject())));
    }

    [Fact]
    public void APasswordKeepsItsSpaces() =>
        Assert.Equal(" secret ", Config(("mongodb.password", " secret ")).All["mongodb.password"]);

    private static string Json(string document, bool isUpdate, (string, string) rule) =>
        Encoding.UTF8.GetString(ExtendedJson.Of(BsonType.Document, BsonDocument.Parse(document).ToBson(),
            isUpdate ? JsonForm.Update : JsonForm.Document, FieldRules.Of(Config(rule), "app", "a.b")));

    private static ConnectorConfig Config(params (string Key, string Value)[] more)
    {
        var properties =
            new Dictionary<string, string> { ["topic.prefix"] = "p", [ClientSettings.Url] = "mongodb://db" };
        foreach (var (key, value) in more)
            properties[key] = value;
        return SourceSettings.All.Validate(properties.Where(property => property.Value.Length > 0).ToDictionary());
    }
}
