using Millrace.Connect.Config;
using Millrace.Connect.Postgres;

namespace Millrace.Unit.Connect;

/// <summary>References in configurations that come over HTTP.</summary>
public sealed class ConfigProvidersTests : IDisposable
{
    private const string Paths = "config.providers.file.param.allowed.paths";
    private readonly string _root = Directory.CreateTempSubdirectory("millrace-providers-").FullName;
    private readonly ConfigProviders _providers;

    public ConfigProvidersTests()
    {
        foreach (var folder in new[] { "open", "open-not" })
            File.WriteAllText($"{Directory.CreateDirectory($"{_root}/{folder}").FullName}/db", "password=hunter2\n");
        File.CreateSymbolicLink($"{_root}/open/inside", "db");
        File.CreateSymbolicLink($"{_root}/open/outside", "../open-not/db");
        File.CreateSymbolicLink($"{_root}/open/folder", $"{_root}/open-not");
        File.CreateSymbolicLink($"{_root}/open/loop", "loop");
        _providers = new ConfigProviders([(Paths, $"{_root}/open")], PostgresConfig.Of);
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("open/db")]
    [InlineData("open/inside")]
    public void AnAllowedFileIsRead(string file) => Assert.Equal("hunter2",
        _providers.Resolve(With("database.password", file)).Config.All["database.password"]);

    [Theory]
    [InlineData("open-not/db")]
    [InlineData("open-not/missing")]
    [InlineData("open/../open-not/db")]
    [InlineData("open/outside")]
    [InlineData("open/folder/db")]
    [InlineData("open/loop")]
    public void OtherFilesAreRefusedWithTheSetting(string file) => Assert.Contains(Paths,
        Assert.Throws<ConfigException>(() => _providers.Resolve(With("database.password", file))).Message,
        StringComparison.Ordinal);

    [Fact]
    public void AnErrorQuotesTheReference() => Assert.Equal(
        $"database.port = '${{file:{_root}/open/db:password}}': must be a 32-bit integer",
        Assert.Throws<ConfigException>(() => _providers.Resolve(With("database.port", "open/db"))).Message);

    [Fact]
    public void WhatAnOlderVersionStoredStaysPlainText()
    {
        var stored = With("database.password", "open/db");
        var resolved = new ConfigProviders([], PostgresConfig.Of).Resolve(stored, isFromOlderVersion: true);
        Assert.Equal(stored["database.password"], resolved.Config.All["database.password"]);
        Assert.Single(resolved.Unresolved);
    }

    private Dictionary<string, string> With(string key, string file) => new()
    {
        ["topic.prefix"] = "shop", ["database.hostname"] = "h", ["database.user"] = "u", ["database.dbname"] = "d",
        [key] = $"${{file:{_root}/{file}:password}}",
    };
}
