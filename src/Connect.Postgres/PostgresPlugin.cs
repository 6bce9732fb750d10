using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Postgres.Tables.Io;
using Millrace.Connect.Runtime;
using Millrace.Protocol;
using Millrace.Protocol.Config;

namespace Millrace.Connect.Postgres;

/// <summary>Debezium's PostgreSQL connector, for the worker.</summary>
public sealed class PostgresPlugin : ICapturePlugin
{
    private const int CheckTimeoutSeconds = 15;

    public IEnumerable<ConfigDefinition> Properties => PostgresConfig.Properties.All.Values;

    public ConnectorConfig Validate(IReadOnlyDictionary<string, string> properties) => PostgresConfig.Of(properties);

    /// <summary>A socket directory counts as localhost.</summary>
    public IEnumerable<string> Hosts(ConnectorConfig config) =>
        HostList.Parse(config[PostgresProperties.Hostname], config[PostgresProperties.Port])
            .Select(entry => HostList.IsSocketDirectory(entry.Host) ? "localhost" : entry.Host);

    public IConnector Create(
        ConnectorConfig config, string bootstrapServers, IConnectorLease? lease, Action<Notice> log) =>
        new PostgresConnector(config, bootstrapServers, log) { Lease = lease };

    public async Task<IReadOnlyList<TableChoice>> TablesAsync(ConnectorConfig config, CancellationToken cancellation) =>
        await PostgresTables.ListAsync(config, cancellation);

    public async Task<IReadOnlyList<Finding>> PreflightAsync(
        ConnectorConfig config, string bootstrapServers, CancellationToken cancellation) =>
        await new PostgresPreflight(config, bootstrapServers).RunAsync(cancellation);

    public async Task CheckConnectionAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        var endpoint = PostgresEndpoint.Of(config);
        try
        {
            await using var sql = await SqlSession.OpenAsync(endpoint, "millrace", CheckTimeoutSeconds, cancellation);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            throw PostgresErrors.Fatal(e, endpoint, "") ?? new ConnectorException(PostgresErrors.Describe(e, endpoint),
                "start PostgreSQL, or correct database.hostname and database.port", e);
        }
    }

    public async Task<IReadOnlyList<ConnectorOffset>> OffsetsAsync(
        ConnectorConfig config, string bootstrapServers, CancellationToken cancellation)
    {
        using var offsets = PostgresOffsets.Of(config, bootstrapServers);
        return await offsets.ReadAsync(cancellation);
    }

    public async Task AlterOffsetsAsync(ConnectorConfig config, string bootstrapServers,
        IReadOnlyList<ConnectorOffset>? offsets, CancellationToken cancellation)
    {
        using var stored = PostgresOffsets.Of(config, bootstrapServers);
        await stored.AlterAsync(offsets, cancellation);
    }

    public CaptureVerification NewVerification(ConnectorConfig config, string bootstrapServers) =>
        new PostgresVerification(config, config.BootstrapServers ?? bootstrapServers);

    public Task<long> VerifyAsync(
        ConnectorConfig config, string bootstrapServers, Action<string> report, CancellationToken cancellation) =>
        NewVerification(config, bootstrapServers).ReportAsync(report, cancellation);
}
