using System.Text.Json.Nodes;
using Millrace.Connect;
using Millrace.Connect.Postgres;

namespace Millrace.Integration.Connect.Source;

/// <summary>A database of its own with a connector's properties, for tests of what records contain.</summary>
internal sealed record CapturedDatabase(Servers Servers, string Name, Dictionary<string, string> Properties)
{
    /// <param name="servers">Where it is created.</param>
    /// <param name="name">Names the database, the connector and the topic prefix.</param>
    /// <param name="setup">SQL to run first.</param>
    /// <param name="properties">Further properties as key=value.</param>
    public static async Task<CapturedDatabase> CreateAsync(
        Servers servers, string name, string setup, params string[] properties)
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync(name);
        await servers.Postgres.SqlAsync(name, setup);
        var all = ConnectorUnderTest.Properties(servers.Postgres, name, $"s_{name}");
        all["key.converter.schemas.enable"] = all["value.converter.schemas.enable"] = "false";
        all["slot.drop.on.stop"] = "true";
        foreach (var property in properties.Select(p => p.Split('=', 2)))
            all[property[0]] = property[1];
        return new CapturedDatabase(servers, name, all);
    }

    public Task SqlAsync(string sql) => Servers.Postgres.SqlAsync(Name, sql);

    public async Task<ConnectorUnderTest> StartAsync()
    {
        var connector = new ConnectorUnderTest(Properties, Servers.Bootstrap);
        await connector.StreamingAsync();
        return connector;
    }

    public Task<IReadOnlyList<Finding>> PreflightAsync() =>
        new PostgresPlugin().PreflightAsync(
            PostgresConfig.Of(Properties), Servers.Bootstrap, TestContext.Current.CancellationToken);

    /// <summary>Asserts that the preflight and the start both refuse with one finding of that name.</summary>
    public async Task<Finding> RefusedAsync(string finding)
    {
        var error = Assert.Single(await PreflightAsync(), f => f.Severity == Severity.Error);
        Assert.Equal(finding, error.Name);
        await using var connector = new ConnectorUnderTest(Properties, Servers.Bootstrap);
        var refusal = await Assert.ThrowsAsync<ConnectorException>(() => connector.EndAsync());
        Assert.Contains(error.Problem, refusal.Message, StringComparison.Ordinal);
        return error;
    }

    /// <summary>Key, operation and new row of each record in a topic, once the connector has caught up.</summary>
    public async Task<List<string>> RecordsAsync(ConnectorUnderTest connector, string topic)
    {
        await connector.CaughtUpAsync(Servers.Postgres, Name);
        return TopicReader.Read(Servers.Bootstrap, [topic]).ConvertAll(record =>
        {
            var value = JsonNode.Parse(record.Value ?? "{}")!;
            return $"{record.Key ?? "-"} {value["op"]} {value["after"]?.ToJsonString()}"
                .Replace("\"", "", StringComparison.Ordinal).TrimEnd();
        });
    }
}
