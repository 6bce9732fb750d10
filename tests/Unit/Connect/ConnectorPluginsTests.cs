using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Runtime;

namespace Millrace.Unit.Connect;

public sealed class ConnectorPluginsTests
{
    private readonly List<string> _loaded = [];

    [Theory]
    [InlineData(null, "first")]
    [InlineData("io.example.SecondConnector", "second")]
    [InlineData("second", "second")]
    public void OnlyThePluginOfTheClassIsLoaded(string? name, string expected)
    {
        Plugins().Of(name is null ? [] : new Dictionary<string, string> { ["connector.class"] = name });
        Assert.Equal([expected], _loaded);
    }

    [Fact]
    public void UnknownClassIsRefusedWithTheKnownOnes()
    {
        var refused = Assert.Throws<ConfigException>(
            () => Plugins().Validate(new Dictionary<string, string> { ["connector.class"] = "Third" }));
        Assert.Equal("connector.class = 'Third': is not known; use a.first or a.second", refused.Message);
        Assert.Empty(_loaded);
    }

    /// <summary>Secrets are hidden by name, before any plugin is known.</summary>
    [Fact]
    public void EveryPasswordPropertyIsHidden()
    {
        var names = new PostgresPlugin().Properties.Where(property => property.Type == ConfigType.Password)
            .SelectMany(property => property.Aliases.Append(property.Name)).ToList();
        Assert.Contains("database.sslpassword", names);
        Assert.All(names, name => Assert.Equal(Secrets.Hidden, Secrets.Shown(name, "hunter2")));
    }

    private ConnectorPlugins Plugins() => new(Installed("first"), Installed("second"));

    private InstalledPlugin Installed(string keyword) => new($"a.{keyword}", keyword, () =>
    {
        _loaded.Add(keyword);
        return new PostgresPlugin();
    });
}
