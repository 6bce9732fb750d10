using System.Text.Json.Nodes;
using Millrace.Connect;
using Millrace.Connect.Postgres;

namespace Millrace.Integration.Connect.Source;

/// <summary>A database of its own with a connector's properties, for tests of which tables are captured.</summary>
internal sealed class CaptureScene(Servers servers, string name)
{
    public Dictionary<string, string> Properties { get; } = ConnectorUnderTest.Properties(servers.Postgres, name, name);

    /// <param name="servers">The shared servers.</param>
    /// <param name="name">Names the database, the connector, its slot and its topics.</param>
    /// <param name="sql">Sets up the database; null where it is not to exist yet.</param>
    /// <param name="properties">More properties, as key=value with spaces between.</param>
    public static async Task<CaptureScene> CreateAsync(
        Servers servers, string name, string? sql, string properties = "")
    {
        servers.Require();
        var scene = new CaptureScene(servers, name);
        scene.Set("key.converter.schemas.enable=false value.converter.schemas.enable=false "
            + $"gap.check.interval.ms=100 {properties}");
        if (sql is null)
            return scene;
        await servers.Postgres.CreateDatabaseAsync(name);
        await scene.SqlAsync(sql);
        return scene;
    }

    public void Set(string properties)
    {
        foreach (var property in properties.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(p => p.Split('=')))
            Properties[property[0]] = property[1];
    }

    public ConnectorUnderTest Start() => new(Properties, servers.Bootstrap);

    public Task SqlAsync(string sql) => servers.Postgres.SqlAsync(name, sql);

    public Task<string> ScalarAsync(string sql) => servers.Postgres.ScalarAsync<string>(name, sql);

    public Task<string> PublishedAsync() =>
        ScalarAsync("SELECT string_agg(tablename, ' ' ORDER BY tablename) FROM pg_publication_tables");

    public Task<IReadOnlyList<Finding>> PreflightAsync() =>
        new PostgresPlugin().PreflightAsync(
            PostgresConfig.Of(Properties), servers.Bootstrap, TestContext.Current.CancellationToken);

    /// <summary>Runs the SQL and waits until the connector has caught up; returns its events as table:op+id.</summary>
    public async Task<string> EventsAsync(ConnectorUnderTest connector, string sql = "SELECT", string? prefix = null)
    {
        await connector.StreamingAsync();
        await SqlAsync(sql);
        await connector.CaughtUpAsync(servers.Postgres, name);
        prefix = $"{prefix ?? name}.";
        var topics = TopicReader.Topics(servers.Bootstrap, topic => topic.StartsWith(prefix, StringComparison.Ordinal));
        return string.Join(' ', TopicReader.Read(servers.Bootstrap, topics).Where(r => r.Value is not null)
            .Select(r => $"{r.Topic.Split('.')[^1]}:{JsonNode.Parse(r.Value!)!["op"]}{JsonNode.Parse(r.Key!)!["id"]}")
            .Order(StringComparer.Ordinal));
    }

    public static Task ReportsAsync(ConnectorUnderTest connector, string finding, string text) => connector.UntilAsync(
        () => connector.Status.Findings.Any(
            f => f.Name == finding && f.Problem.Contains(text, StringComparison.Ordinal)));
}
