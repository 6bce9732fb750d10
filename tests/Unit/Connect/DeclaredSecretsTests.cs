using System.Text.RegularExpressions;
using Millrace.Base.Config;
using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Connect.Descriptions;

namespace Millrace.Unit.Connect;

/// <summary>A source, sink, converter or transform declares a secret by the type Password.</summary>
public sealed partial class DeclaredSecretsTests
{
    private const string Value = "NOT-TO-BE-SEEN";

    /// <summary>They look like secrets and are none.</summary>
    private static readonly string[] Harmless =
    [
        "collection.field.event.key", "table.field.event.key", "redis.key", // names of fields and keys
        "output.schema.key", // a schema
        "database.requireAuth", // a list of methods
        "database.sslkey", // a path
        "ssl.ca.pem", "source.cluster.ssl.ca.pem", "target.cluster.ssl.ca.pem", // certificates
    ];

    private static readonly List<ConfigDefinition> All =
    [
        .. Plugins.All.Installed.SelectMany(plugin => plugin.Load().Properties),
        .. PluginCatalog.All.SelectMany(entry => entry.Properties()),
    ];

    [Fact]
    public void A_property_that_looks_like_a_secret_is_declared_as_one()
    {
        var undeclared = All.Where(property => property.Type is ConfigType.String or ConfigType.List)
            .Where(property => property.Rule?.Choices is not { Count: > 0 })
            .SelectMany(NamesOf).Where(name => LooksSecret().IsMatch(name)).Except(Harmless).Order().ToList();
        Assert.True(undeclared.Count == 0, $"Give these the type Password:\n{string.Join('\n', undeclared)}");
    }

    [Theory]
    [InlineData("")]
    [InlineData("value.converter.")]
    [InlineData("producer.override.")]
    public void A_declared_secret_is_masked(string prefix)
    {
        var declared = All.Where(property => property.Type == ConfigType.Password).SelectMany(NamesOf)
            .Where(name => prefix.Length == 0 || name != "headers").Distinct().ToList();
        Assert.True(declared.Count > 30);
        Assert.DoesNotContain(declared, name => Secrets.Shown(prefix + name, Value) != Secrets.Hidden);
    }

    [Theory]
    [InlineData("database.sslkey", $"-----BEGIN PRIVATE KEY-----\n{Value}")]
    [InlineData("gcs.credentials.path", $$"""{"private_key": "{{Value}}"}""")]
    [InlineData("iceberg.catalog.adls.sas-token.shop.dfs.core.windows.net", Value)]
    [InlineData("iceberg.catalog.header.X-Auth", Value)]
    [InlineData("s3.sse.customer.key", Value)]
    [InlineData("connection.url", $"jdbc:sqlserver://db;password={{a;{Value}}};encrypt=true")]
    [InlineData("connection.url", $"jdbc:postgresql://db:5432/shop?password=a@{Value}&ssl=true")]
    [InlineData("connection.url", $"jdbc:sqlserver://db;password={{a;{Value}:b@c}}")]
    [InlineData("connection.uri", $"mongodb://db/?authMechanismProperties=AWS_SESSION_TOKEN:{Value}")]
    public void A_secret_in_another_place_is_masked_and_can_be_sent_back(string key, string value)
    {
        var stored = new Dictionary<string, string> { [key] = value };
        var shown = Secrets.Hide(stored);

        Assert.DoesNotContain(Value, shown[key], StringComparison.Ordinal);
        Assert.Equal(shown, Secrets.Hide(shown));
        Assert.Equal(stored, Secrets.Restore(stored, shown));
    }

    [Theory]
    [InlineData("jdbc:sqlserver://db;password=", "a&b", ";encrypt=true")]
    [InlineData("JDBC:SQLServer://db;Password =", " {a;b}};c&d}", ";encrypt=true")]
    [InlineData("jdbc:sqlserver://db;password=", "{a;b", "")]
    [InlineData("jdbc:postgresql://db/shop?password=", "a;b", "&ssl=true")]
    [InlineData("jdbc:mysql://db/shop?password=", "{a};b", "&useSSL=true")]
    [InlineData("jdbc:redshift://db/dev;PWD=", "a", ";ssl=true")]
    [InlineData("jdbc:jtds:sqlserver://db;password=", "a&b;c", "")]
    [InlineData("https://hooks/in?token=", "a;b", "&team=shop")]
    [InlineData("redis://ann:", "a@b;c&d", "@cache:6379")]
    public void A_URL_is_masked_by_its_own_grammar(string before, string secret, string after) =>
        Assert.Equal(before + Secrets.Hidden + after, Secrets.Shown("connection.url", before + secret + after));

    [Fact]
    public void The_path_of_a_key_is_shown() =>
        Assert.Equal("/etc/key.json", Secrets.Shown("keyfile", "/etc/key.json"));

    private static IEnumerable<string> NamesOf(ConfigDefinition property) => property.Aliases.Prepend(property.Name);

    [GeneratedRegex(@"(pass(word|wd|phrase)?|pwd|secret|token|credentials?|key(file)?|json|pem|salt|jaas\.config"
        + @"|user\.?info|auth(orization)?|signature|sas)$", RegexOptions.IgnoreCase)]
    private static partial Regex LooksSecret();
}
