using Millrace.Configuration;

namespace Millrace.Unit.Configuration;

/// <summary>How a YAML file becomes settings.</summary>
public sealed class YamlSettingsTests
{
    [Fact]
    public void NamesMayBeWrittenWholeOrInLevels()
    {
        var values = Read("""
            # comment
            listeners: 0.0.0.0:9092
            log:
              dirs: /var/lib/millrace
              retention.hours: 24
            group.consumer.assignors: [uniform, range]
            advertised.listeners:
            connectors:
              shop:
                topic.prefix: "shop"
            """);

        Assert.Equal(
            [
                (2, "listeners", "0.0.0.0:9092"), (4, "log.dirs", "/var/lib/millrace"),
                (5, "log.retention.hours", "24"), (6, "group.consumer.assignors", "uniform,range"),
                (10, "connectors.shop.topic.prefix", "shop"),
            ],
            values);
    }

    [Fact]
    public void ACommaInAListedPatternIsKept() => Assert.Equal(
        [(1, "connectors.shop.v2.column.exclude.list", @"a{1\,2},b")],
        Read("connectors: {shop.v2: {column.exclude.list: ['a{1,2}', b]}}"));

    [Theory]
    [InlineData("")]
    [InlineData("# nothing\n")]
    [InlineData("---\n")]
    public void AnEmptyFileSetsNothing(string text) => Assert.Empty(Read(text));

    [Theory]
    [InlineData("a: 1\nb: [\n", "x.yaml:3: invalid YAML")]
    [InlineData("a: 1\na: 2\n", "x.yaml:2: a is already set in line 1")]
    [InlineData("a.b: 1\na: {b: 2}\n", "x.yaml:2: a.b is already set in line 1")]
    [InlineData("- a\n", "x.yaml:1: must hold settings")]
    [InlineData("a: 1\nb: 2\nlog:\n\tdirs: data\n", "x.yaml:4: invalid YAML: the line is indented with a tab")]
    [InlineData("a: 1\nb: \"x\\.y\"\n", "x.yaml:2: invalid YAML: a backslash")]
    [InlineData("a: 1\nb: x: y\n", "x.yaml:2: invalid YAML: write NAME: VALUE")]
    [InlineData("a: 1\nb: @x\n", "x.yaml:2: invalid YAML: a value starts with")]
    [InlineData("a: 1\nb: *hush\n", "x.yaml:2: an alias names no anchor")]
    [InlineData("a: 1\nb: !hush\n", "x.yaml:2: a tag or anchor has no value")]
    [InlineData("a: &x {b: *x}\n", "x.yaml:1: an alias names no anchor")]
    [InlineData("a: [{b: 1}]\n", "x.yaml:1: a: an item of a list must be plain text")]
    [InlineData("a: 1\n---\nb: 2\n", "x.yaml:2: a second document")]
    public void WhatIsNoSettingIsToldWithItsLine(string text, string message) => Assert.StartsWith(
        message, Assert.Throws<UsageException>(() => Read(text)).Message, StringComparison.Ordinal);

    [Fact]
    public void OwnKeysOverrideMergedOnesAndEarlierMergesLaterOnes() => Assert.Equal(
        ["m.a=0", "m.b=1", "m.c=2", "n=1"],
        Read("x-one: &one {a: 1, b: &b 1}\nx-two: &two {b: 2, c: 2}\nm: {<<: [*one, *two], a: 0}\nn: *b")
            .Select(setting => $"{setting.Key}={setting.Value}"));

    [Fact]
    public void AliasesExpandWithinALimit() => Assert.Contains(
        "expands to more than",
        Assert.Throws<UsageException>(() => Read("k0: &k0 x\n" + string.Concat(Enumerable.Range(0, 15).Select(
            n => $"k{n + 1}: &k{n + 1} {{a: *k{n}, b: *k{n}, c: *k{n}, d: *k{n}}}\n")))).Message,
        StringComparison.Ordinal);

    [Fact]
    public void LevelsAreLimited() => Assert.Contains(
        "levels", Assert.Throws<UsageException>(() => Read(Deep(1000))).Message,
        StringComparison.Ordinal);

    private static string Deep(int levels) =>
        string.Concat(Enumerable.Repeat("{a: ", levels)) + "1" + new string('}', levels);

    private static IReadOnlyList<(int Line, string Key, string Value)> Read(string text) =>
        new YamlSettings("x.yaml", text).Read();
}
