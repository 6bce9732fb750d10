using System.Text;
using Millrace.Schemas.Formats;

namespace Millrace.Unit.Schemas;

/// <summary>Schemas and values beyond the limits are refused with a position, in bounded memory.</summary>
public sealed class BadSchemaTests
{
    private const string Proto3 = "syntax = \"proto3\";\n";
    private const StringComparison Ordinal = StringComparison.Ordinal;

    private static readonly Dictionary<string, (SchemaFormat Format, Func<string> Text, string Says)> Refused = new()
    {
        ["long"] = (SchemaFormat.Avro, () => new string(' ', SchemaLimits.MaxLength) + "\"int\"", "longer than"),
        ["deep JSON"] = (SchemaFormat.Json, () => Repeat("[", 500_000), "nested over 300"),
        ["deep Avro"] = (SchemaFormat.Avro,
            () => Repeat("{\"type\":\"array\",\"items\":", 65) + "\"int\"" + Repeat("}", 65), "deeper than 64"),
        ["deep subschemas"] = (SchemaFormat.Json, () => Repeat("{\"items\":", 65) + "{}" + Repeat("}", 65), "than 64"),
        ["deep messages"] = (SchemaFormat.Protobuf, () => Repeat("message M {", 90_000), "deeper than 64"),
        ["deep options"] = (SchemaFormat.Protobuf, () => "option (a) = " + Repeat("{a:", 90_000), "deeper than 64"),
        ["many messages"] = (SchemaFormat.Protobuf, () => Each(30_000, i => $"message M{i} {{}}", ""), "declarations"),
        ["many subschemas"] = (SchemaFormat.Json, () => $"{{\"allOf\":[{Each(60_000, _ => "{}")}]}}", "50000"),
        ["long name"] = (SchemaFormat.Avro, () => $"\"{new string('n', 2000)}\"", "longer than 1000"),
        ["long number"] = (SchemaFormat.Json, () => $"{{\"const\":{new string('9', 2000)}}}", "1000 digits"),
        ["half a pair"] = (SchemaFormat.Json, () => """{"title":"\ud800"}""", "surrogate"),
        ["$ref cycle"] = (SchemaFormat.Json,
            () => """{"allOf":[{"$ref":"#/definitions/a"}],"definitions":{"a":{"not":{"$ref":"#"}}}}""", "cycle"),
        ["$ref chain"] = (SchemaFormat.Json, () => Definitions(9000, next => next), "deeper than 64"),
        ["forking default"] = (SchemaFormat.Avro, () => Record("R",
            """{"name":"a","type":["R","null"],"default":{}},{"name":"b","type":"R","default":{}}"""), "default"),
        ["ambiguous lookahead"] = (SchemaFormat.Json, () => Pattern("^(?=(a+)+b)"), "backtracks"),
        ["missing import"] = (SchemaFormat.Protobuf, () => Proto3 + "import \"other.proto\";", "other.proto"),
    };

    public static TheoryData<string> Cases => [.. Refused.Keys];

    [Theory]
    [MemberData(nameof(Cases))]
    public void ASchemaBeyondALimitIsRefusedWithItsPosition(string name)
    {
        var (format, text, says) = Refused[name];
        var (schema, before) = (text(), GC.GetAllocatedBytesForCurrentThread());

        var refused = Assert.Throws<InvalidSchemaException>(() => ParsedSchema.Parse(format, schema));

        Assert.Contains(says, refused.Reason, Ordinal);
        Assert.Matches(@"^line \d+, column \d+$", refused.Position);
        Assert.InRange(refused.Message.Length, 0, 600);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 128 << 20);
    }

    [Theory]
    [InlineData(SchemaFormat.Avro, "{\"type\":\"array\",\r\n \"items\": \"nope\"}", "line 2, column 11")]
    [InlineData(SchemaFormat.Json, "\uFEFF{\n\"title\":\"é\", \"type\":\"nope\"}", "line 2, column 21")]
    [InlineData(SchemaFormat.Protobuf, Proto3 + "message M {\n  int32 a 1;\n}", "line 3, column 11")]
    [InlineData(SchemaFormat.Protobuf, Proto3 + "message M {\n  Nope a = 1;\n}", "line 3, column 3")]
    public void ThePositionIsThatOfTheMistake(SchemaFormat format, string text, string position) =>
        Assert.Equal(position, Assert.Throws<InvalidSchemaException>(() => ParsedSchema.Parse(format, text)).Position);

    [Theory]
    [InlineData("^(a+)+$", true)]
    [InlineData("(a|aa)*b", true)]
    [InlineData("(a|a)*b", true)]
    [InlineData("(x+x+)+y", true)]
    [InlineData(@"^(\w+\s?)*$", true)]
    [InlineData(@"^(?:[a-z]|\d|[0-5])+$", true)]
    [InlineData("^(.*,)+x", true)]
    [InlineData("^[a-z]+(-[a-z]+)*$", false)]
    [InlineData(@"^(\d+\.)*\d+$", false)]
    [InlineData("^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==)?$", false)]
    [InlineData(@"^[\w-.]+@([\w-]+\.)+[\w-]{2,4}$", false)]
    [InlineData(@"^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)+[a-z]{2,}$", false)]
    [InlineData("^(ab|ac)+$", false)]
    public void OnlyPatternsThatBacktrackExponentiallyAreRefused(string pattern, bool isRefused) =>
        Assert.Equal(isRefused, Recorded.TryParse(SchemaFormat.Json, Pattern(pattern), isNew: true) is null);

    [Fact]
    public void AStoredPatternThatBacktracksIsMatchedInLinearTime() => Assert.Equal(
        "the value does not match the pattern ^(a+)+$",
        ParsedSchema.Parse(SchemaFormat.Json, Pattern("^(a+)+$"), isNew: false)
            .Validate(Encoding.UTF8.GetBytes($"\"{new string('a', 200)}!\"")));

    [Fact]
    public void NothingIsReadFromDiskOrFetched()
    {
        using var server = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Loopback, 0);
        server.Start();
        var folder = Directory.CreateTempSubdirectory();
        var (json, proto) = (Path.Combine(folder.FullName, "a.json"), Path.Combine(folder.FullName, "a.proto"));
        File.WriteAllText(json, "{}");
        File.WriteAllText(proto, Proto3 + "message A {}");
        (SchemaFormat Format, string Text)[] schemas =
        [
            (SchemaFormat.Json, $$"""{"$ref":"http://{{server.LocalEndpoint}}/a.json"}"""),
            (SchemaFormat.Json, $$"""{"$ref":"file://{{json}}"}"""),
            (SchemaFormat.Protobuf, $"{Proto3}import \"{proto}\"; message M {{ A a = 1; }}"),
            (SchemaFormat.Protobuf,
                $"{Proto3}import \"{Path.GetRelativePath(".", proto)}\"; message M {{ A a = 1; }}"),
        ];
        var accepted = schemas.Where(one => Recorded.TryParse(one.Format, one.Text, isNew: true) is not null).ToList();
        folder.Delete(recursive: true);

        Assert.Empty(accepted);
        Assert.False(server.Pending());
    }

    [Theory]
    [InlineData(3, true, 1, "The references form a cycle (at s0 version 1 -> s1 version 1 -> s2 version 1 -> s0")]
    [InlineData(40, false, 1, "References are nested deeper than 32 levels")]
    [InlineData(2, false, 1001, "The schema has more than 1000 references")]
    public void ReferencesAreBounded(int depth, bool isCycle, int width, string says)
    {
        var refused = Assert.Throws<InvalidSchemaException>(() => SchemaReferences.Resolve(Level(0), reference =>
            ("{}", int.Parse(reference.Subject[1..]) + 1 is var next && (next < depth || isCycle)
                ? Level(next % depth) : [])));

        Assert.StartsWith(says, refused.Message, Ordinal);

        SchemaReference[] Level(int level) =>
            [.. Enumerable.Range(1, width).Select(i => new SchemaReference($"n{level}.{i}", $"s{level}", i))];
    }

    [Fact]
    public void ImportsThatFormACycleAreRefused() => Assert.Equal(
        "The imports form a cycle (at a -> b -> a)",
        Assert.Throws<InvalidSchemaException>(() => ParsedSchema.Parse(
            SchemaFormat.Protobuf, "import \"a\";", [new("a", "import \"b\";"), new("b", "import \"a\";")])).Message);

    [Fact]
    public void SchemasThatUnfoldExponentiallyAreHandledInBoundedSteps()
    {
        var json =
            ParsedSchema.Parse(SchemaFormat.Json, Definitions(30, next => $$"""{"allOf":[{{next}},{{next}}]}"""));
        Assert.Contains("too many steps", json.Validate("1"u8), Ordinal);
        Assert.Equal("", Recorded.Check(json, json));

        ParsedSchema Doubling(string leaf) => ParsedSchema.Parse(SchemaFormat.Avro, Enumerable.Range(1, 60).Aggregate(
            Record("R0", $$"""{"name":"x","type":"{{leaf}}"}"""),
            (inner, i) => Record($"R{i}", $$"""{"name":"a","type":{{inner}}},{"name":"b","type":"R{{i - 1}}"}""")));
        Assert.Null(Doubling("null").Validate([]));
        Assert.Equal(SchemaLimits.MaxFindings, Recorded.Check(Doubling("null"), Doubling("int")).Split('\n').Length);
    }

    [Fact]
    public void ACheckThatNeedsTooManyComparisonsIsIncompatible()
    {
        ParsedSchema Union(int from) => ParsedSchema.Parse(
            SchemaFormat.Json, $$"""{"oneOf":[{{Each(600, i => $$"""{"const":{{from + i}}}""")}}]}""");

        Assert.Equal("", Recorded.Check(Union(0), Union(0)));
        Assert.Contains("more than 1000000 comparisons", Recorded.Check(Union(0), Union(1000)), Ordinal);
    }

    [Fact]
    public void DeepValuesAndHugeCountsEndQuickly()
    {
        var list = ParsedSchema.Parse(SchemaFormat.Avro, Record("L", """{"name":"next","type":["null","L"]}"""));
        var nulls = ParsedSchema.Parse(SchemaFormat.Avro, """{"type":"array","items":"null"}""");
        var groups = ParsedSchema.Parse(SchemaFormat.Protobuf, Proto3 + "message M {}");

        Assert.EndsWith("nested deeper than 300 levels", list.Validate([.. Enumerable.Repeat<byte>(2, 99_999)]));
        Assert.Null(nulls.Validate([0xFE, 0xFF, 0xFF, 0xFF, 0x0F, 0]));
        Assert.EndsWith("nested deeper than 100 levels", groups.Validate([.. Enumerable.Repeat<byte>(0x0B, 99_999)]));
        Assert.Contains("depth of 300", ParsedSchema.Parse(SchemaFormat.Json, "{}")
            .Validate(Encoding.UTF8.GetBytes(Repeat("[", 99_999))), Ordinal);
    }

    /// <summary>Prints what the largest schemas that the limits allow cost.</summary>
    [Fact(Explicit = true)]
    public void TheLargestSchemasAreParsedAndComparedInBoundedMemory()
    {
        const int Half = (SchemaLimits.MaxDeclarations / 2) - 1;
        (SchemaFormat, string)[] schemas =
        [
            (SchemaFormat.Avro, Record("R", Each(30_000, i => $$"""{"name":"f{{i}}","type":"int"}"""))),
            (SchemaFormat.Json,
                $$$"""{"properties":{{{{Each(35_000, i => $$"""  "f{{i}}":{"type":"string"}""")}}}}}"""),
            (SchemaFormat.Json,
                $$"""{"allOf":[{{Each(SchemaLimits.MaxLinearPatterns, i => Pattern($@"^\p{{L}}{{1,999}}{i}"))}}]}"""),
            (SchemaFormat.Protobuf, Proto3 + Each(Half, i => $"message M{i} {{ M{Half - 1} f = 1; }}", "\n")),
            (SchemaFormat.Protobuf, $"{Proto3}message M {{{Each(2 * Half, i => $"M f{i} = {20_000 + i};", "")}}}"),
            (SchemaFormat.Protobuf, $"{Proto3}message M {{{Each(2 * Half, i => $"Nope f{i} = 1;", "")}}}"),
            (SchemaFormat.Protobuf, $"{Proto3}import 'confluent/meta.proto'; message M {{ M f = 1 "
                + $"[(confluent.field_meta) = {{{Repeat("tags: 'a' ", SchemaLimits.MaxOptions - 1)}}}]; }}"),
        ];
        foreach (var (format, text) in schemas)
        {
            var (before, started) = (GC.GetAllocatedBytesForCurrentThread(), Environment.CpuUsage.TotalTime);
            if (Recorded.TryParse(format, text, isNew: true) is { } schema)
                Assert.Equal("", Recorded.Check(schema, schema));
            var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
            TestContext.Current.TestOutputHelper!.WriteLine($"{format}, {text.Length} characters: {allocated >> 20} MB "
                + $"allocated, {(Environment.CpuUsage.TotalTime - started).TotalMilliseconds:F0} ms of CPU");
            Assert.InRange(allocated, 0, 1 << 30);
        }
    }

    private static string Repeat(string text, int count) => Each(count, _ => text, "");

    private static string Each(int count, Func<int, string> text, string separator = ",") =>
        string.Join(separator, Enumerable.Range(0, count).Select(text));

    private static string Pattern(string pattern) => System.Text.Json.JsonSerializer.Serialize(new { pattern });

    private static string Record(string name, string fields) =>
        $$"""{"type":"record","name":"{{name}}","fields":[{{fields}}]}""";

    /// <summary>Returns a chain of definitions, each made from a reference to the next.</summary>
    private static string Definitions(int count, Func<string, string> definition) =>
        "{\"$ref\":\"#/definitions/0\",\"definitions\":{"
        + Each(count, i => $"\"{i}\":" + definition($$"""{"$ref":"#/definitions/{{i + 1}}"}"""))
            + $",\"{count}\":true}}}}";
}
