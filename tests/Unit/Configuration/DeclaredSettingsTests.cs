using System.Reflection;
using Millrace.Base.Config;
using Millrace.Configuration;
using Millrace.Connect.Objects.Layout;
using Millrace.Connect.Sinks;
using Millrace.Core.Configs;
using Millrace.Schemas.Converters;

namespace Millrace.Unit.Configuration;

/// <summary>A key adds itself to its list. That leaves the list, which must reach the broker or a plugin.</summary>
public sealed class DeclaredSettingsTests
{
    private const BindingFlags Statics = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    [Fact]
    public void Every_key_is_among_the_settings_that_are_validated_and_documented()
    {
        ConfigDefinition[] known =
        [
            .. BrokerConfigs.All, .. TopicConfigs.All, .. GroupConfigs.All, .. ClientMetricsConfigs.All,
            .. Plugins.All.Installed.SelectMany(plugin => plugin.Load().Properties),
            .. ConverterPlugins.All.SelectMany(plugin => plugin.Properties),
        ];
        var keys = AppDomain.CurrentDomain.GetAssemblies()
            .Where(assembly => assembly.FullName!.StartsWith("Millrace.", StringComparison.Ordinal))
            .Where(assembly => assembly != typeof(DeclaredSettingsTests).Assembly)
            .SelectMany(assembly => assembly.GetTypes()).SelectMany(type => type.GetFields(Statics))
            .Where(field => field.IsInitOnly && field.FieldType.IsSubclassOf(typeof(ConfigDefinition)))
            .Select(field => (ConfigDefinition)field.GetValue(null)!)
            .Where(key => key != ObjectProperties.Compression) // Each store gives it another name.
            .Where(key => key != SinkProperties.ReadServers) // It is a variant of a documented key.
            .ToList();

        Assert.Contains(BrokerConfigs.NodeId, keys);
        Assert.Empty(keys.Select(Identity).Except(known.Select(Identity)));

        static (string, string) Identity(ConfigDefinition setting) => (setting.Name, setting.Documentation);
    }
}
