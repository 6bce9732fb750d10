using System.Text.Json.Nodes;
using Millrace.Connect;
using Millrace.Connect.Postgres;

namespace Millrace.Integration.Connect.Sessions;

/// <summary>A database of one test, with the properties of a connector that captures it without schemas.</summary>
internal sealed class SessionDatabase(PrivatePostgres postgres, string bootstrap, string name)
{
    public Dictionary<string, string> Properties { get; } = new(ConnectorUnderTest.Properties(postgres, name, name))
    {
        ["key.converter.schemas.enable"] = "false",
        ["value.converter.schemas.enable"] = "false",
    };

    public async Task CreateAsync(string sql, string options = "")
    {
        await postgres.CreateDatabaseAsync(name, options);
        await SqlAsync(sql);
    }

    public Task SqlAsync(string sql) => postgres.SqlAsync(name, sql);

    public ConnectorUnderTest Start() => new(Properties, bootstrap);

    public Task<IReadOnlyList<Finding>> PreflightAsync() =>
        new PostgresPlugin().PreflightAsync(
            PostgresConfig.Of(Properties), bootstrap, TestContext.Current.CancellationToken);

    /// <summary>The keys and new rows in the topic of table t, once the connector has caught up.</summary>
    public async Task<List<(JsonNode Key, JsonNode? After)>> RowsAsync(ConnectorUnderTest connector)
    {
        await connector.CaughtUpAsync(postgres, name);
        return [.. TopicReader.Read(bootstrap, [$"{name}.public.t"]).Where(record => record.Value is not null)
            .Select(record => (JsonNode.Parse(record.Key!)!, JsonNode.Parse(record.Value!)!["after"]))];
    }
}
