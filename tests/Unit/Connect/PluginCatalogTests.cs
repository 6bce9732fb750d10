using Millrace.Base.Config;
using Millrace.Connect.Descriptions;

namespace Millrace.Unit.Connect;

public sealed class PluginCatalogTests
{
    [Fact]
    public void EveryPropertyIsDocumented() => Assert.Empty(PluginCatalog.All.SelectMany(entry => entry.Properties()
        .Where(property => property.Documentation.Length == 0).Select(property => $"{entry.Class} {property.Name}")));

    [Fact]
    public void OnlyPluginsThatTakeNoPropertiesListNone() => Assert.Equal(
        ["Filter", "RecordIsTombstone"],
        PluginCatalog.All.Where(entry => entry.Type is "transformation" or "predicate" && !entry.Properties().Any())
            .Select(entry => entry.Class.Split('.')[^1]));

    [Theory]
    [InlineData("Cast$Value", "spec", ConfigType.List, null, true)]
    [InlineData("HeaderFrom$Key", "operation", ConfigType.String, null, true)]
    [InlineData("PartitionRouting", "partition.topic.num", ConfigType.Int, null, true)]
    [InlineData("TimezoneConverter", "exclude.list", ConfigType.List, "", false)]
    [InlineData("EventRouter", "table.expand.json.payload", ConfigType.Boolean, "false", false)]
    [InlineData("TopicNameMatches", "pattern", ConfigType.String, null, true)]
    public void DefinitionsFollowFromTheCodeThatReadsThem(
        string plugin, string name, ConfigType type, string? standard, bool isRequired)
    {
        var property = PluginCatalog.Named(plugin)!.Properties().Single(property => property.Name == name);
        Assert.Equal((type, standard, isRequired), (property.Type, property.Default, property.Required));
    }

    [Fact]
    public void PropertiesAreGroupedByTheirNames()
    {
        string[] names = ["name", "redis.host", "errors.tolerance", "redis.port", "ttl.ms", "redis.db"];
        Assert.Equal(
            [("Common", 1), ("Redis", 1), ("Error Handling", 1), ("Redis", 2), ("Other", 1), ("Redis", 3)],
            PropertyLayout.Of(names.Select(name => new ConfigDefinition(name, ConfigType.String, "", "")))
                .Select(property => (property.Group, property.Order)));
    }
}
