using System.Reflection;
using Millrace.Base.Config;
using Millrace.Core.Configs;

namespace Millrace.Unit.Core.Configs;

/// <summary>A key adds itself to its list. That leaves the list, which must reach the broker's tables.</summary>
public sealed class DeclaredSettingsTests
{
    private const BindingFlags Statics = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    [Fact]
    public void Every_key_is_among_the_settings_that_are_validated_and_documented()
    {
        ConfigDefinition[] known =
            [.. BrokerConfigs.All, .. TopicConfigs.All, .. GroupConfigs.All, .. ClientMetricsConfigs.All];
        var keys = typeof(BrokerConfigs).Assembly.GetTypes().SelectMany(type => type.GetFields(Statics))
            .Where(field => field.IsInitOnly && field.FieldType.IsSubclassOf(typeof(ConfigDefinition)))
            .Select(field => (ConfigDefinition)field.GetValue(null)!)
            .ToList();

        Assert.Contains(BrokerConfigs.NodeId, keys);
        Assert.Empty(keys.Select(Identity).Except(known.Select(Identity)));

        static (string, string) Identity(ConfigDefinition setting) => (setting.Name, setting.Documentation);
    }
}
