using Millrace.Configuration;
using Millrace.Connect.Config;

namespace Millrace.Unit.Connect;

/// <summary>
/// Each file in tests/Data/original-properties has a valid configuration, the line "# defaults", and then the
/// properties of the original's configuration class: name=default, or a name alone if it has no default.
/// </summary>
public sealed class OriginalPropertiesTests
{
    private const string Separator = "# defaults";
    private static readonly string Folder = Checkout.File("tests", "Data", "original-properties");

    private static readonly OriginalProperties Example = OriginalProperties.None
        .Harmless("there is no pool", "pool.*", "linger.ms=1")
        .Unsupported("use an index", "stream.type=NONE", "stream.type=off", "proxy.key");

    public static TheoryData<string> Originals =>
        [.. Directory.GetFiles(Folder).Select(path => new FileInfo(path).Name)];

    [Theory]
    [MemberData(nameof(Originals))]
    public void EveryPropertyIsKnownAndAcceptedAtItsDefault(string file)
    {
        var lines = File.ReadAllLines(Path.Combine(Folder, file));
        var valid = Pairs(lines.TakeWhile(line => line != Separator)).ToDictionary(pair => pair[0], pair => pair[1]);
        var listed = Pairs(lines.SkipWhile(line => line != Separator)).Where(pair => !valid.ContainsKey(pair[0]))
            .ToList();
        Assert.NotEmpty(listed);

        var defaults = listed.Where(pair => pair.Length == 2).ToDictionary(pair => pair[0], pair => pair[1]);
        Assert.Equal("", Problems(valid.Concat(defaults)));
        Assert.All(listed, pair => Assert.DoesNotContain(
            "not a known property", Problems(valid.Append(new(pair[0], "other"))), StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("stream.type", " none ", null)]
    [InlineData("stream.type", "OFF", null)]
    [InlineData("proxy.key", "", null)]
    [InlineData("linger.ms", "1", null)]
    [InlineData("stream.type", "logs",
        "stream.type: is not supported with another value than NONE or off; use an index")]
    [InlineData("proxy.key", "hidden", "proxy.key: is not supported; use an index")]
    public void OnlyAValueThatChangesTheResultIsRefused(string key, string value, string? refusal)
    {
        var report = new ConfigReport();

        Assert.True(Example.Check(key, value, report));
        Assert.Equal(refusal, Record.Exception(report.ThrowIfWrong)?.Message);
        Assert.Null(report.Warning);
    }

    [Fact]
    public void HarmlessPropertiesShareOneWarning()
    {
        var report = new ConfigReport();
        string[] keys = ["pool.size", "linger.ms", "linger"];

        Assert.Equal([true, true, false], keys.Select(key => Example.Check(key, "7", report)).ToList());
        Assert.EndsWith(": pool.size, linger.ms (there is no pool)", report.Warning, StringComparison.Ordinal);
        Assert.False(report.HasProblems);
    }

    [Fact]
    public void AnEmptyDefaultDoesNotHideAnotherNameOfTheProperty() => Assert.Equal("orders:shop", Plugins.All.Validate(
        new Dictionary<string, string>
        {
            ["name"] = "sink",
            ["connector.class"] = "ElasticsearchSink",
            ["topics"] = "orders",
            ["connection.url"] = "http://search",
            ["topic.index.map"] = "orders:shop",
            ["topic.to.external.resource.mapping"] = "",
        }).All["topic.index.map"]);

    [Theory]
    [InlineData("elasticsearch-sink.txt", "behavior.on.malformed.documents=WARN", "all")]
    [InlineData("elasticsearch-sink.txt", "behavior.on.malformed.documents=fail", "none")]
    [InlineData("opensearch-sink.txt", "drop.invalid.message=true errors.tolerance=none", "none")]
    [InlineData("mongodb-sink.txt", "connection.uri=mongodb://db mongo.errors.tolerance=all", "all")]
    public void AnOriginalsOwnToleranceApplies(string file, string properties, string tolerance)
    {
        var valid = File.ReadLines(Path.Combine(Folder, file)).TakeWhile(line => line != Separator);
        var given = Pairs(valid.Concat(properties.Split(' '))).ToDictionary(pair => pair[0], pair => pair[1]);

        Assert.Equal(tolerance, Plugins.All.Validate(given).All["errors.tolerance"]);
    }

    private static IEnumerable<string[]> Pairs(IEnumerable<string> lines) =>
        lines.Where(line => line is [not '#', ..]).Select(line => line.Split('=', 2));

    private static string Problems(IEnumerable<KeyValuePair<string, string>> properties)
    {
        try
        {
            Plugins.All.Validate(properties.ToDictionary());
            return "";
        }
        catch (ConfigException wrong)
        {
            return wrong.Message;
        }
    }
}
