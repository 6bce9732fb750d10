using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Cdc.Standard;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks;
using Millrace.Connect.SqlServer.Catalog;
using Millrace.Connect.SqlServer.Config;
using Millrace.Connect.SqlServer.Driver;
using Millrace.Connect.SqlServer.Reading;
using Millrace.Pipelines.Selftests;

namespace Millrace.Connect.SqlServer;

/// <summary>Debezium's SQL Server connector, for the worker.</summary>
public static class SqlServerPlugin
{
    public static IConnectorPlugin Create() => new CapturePlugin(new SqlServerKind(() => new DriverProcess()));
}

/// <param name="newDriver">Creates a connection that is not open yet.</param>
internal sealed class SqlServerKind(Func<ISqlServerDriver> newDriver) : StandardKind, ISelftestSource
{
    /// <summary>How long the capture job may take for a commit; null for the server's usual time.</summary>
    public TimeSpan? CaptureDelay { get; init; }

    public override string Product => "SQL Server";

    public override SourceProperties Properties => SqlServerProperties.All;

    public override (string Schema, string Table) Lists => ("schema", "table");

    public override string Describe(ConnectorConfig config) => $"{Product} at {config[SqlServerProperties.Hostname]}"
        + (config[SqlServerProperties.Instance] is { Length: > 0 } instance
        && !config.Given.ContainsKey(SqlServerProperties.Port)
            ? $"\\{instance}" : $":{config[SqlServerProperties.Port]}");

    public override JsonObject Partition(ConnectorConfig config) =>
        new()
        {
            ["server"] = config[CaptureProperties.TopicPrefix],
            ["database"] = config[SqlServerProperties.Databases][0],
        };

    public override LogPosition ParsePosition(JsonObject offset) => SqlServerPosition.Parse(offset);

    public override SourceBlock NewSourceBlock(ConnectorConfig config, LogPosition at) =>
        new SqlServerSourceBlock(config, (SqlServerPosition)at);

    public override async Task<ISourceDatabase> OpenAsync(SourceContext context, CancellationToken cancellation)
    {
        var session = await OpenSessionAsync(context.Config, cancellation);
        return new SqlServerSource(context, session, token => OpenSessionAsync(context.Config, token))
        {
            LogDelay = CaptureDelay ?? CaptureJob.DelayAt(context.Config[SqlServerProperties.Hostname]),
        };
    }

    public Task<Session> OpenSessionAsync(ConnectorConfig config, CancellationToken cancellation) => Session.OpenAsync(
        newDriver(), SqlServerProperties.ConnectionString(config.Fresh()), SqlServerProperties.TruststoreOf(config),
        cancellation);

    public ISelftestPart NewSelftest(ConnectorConfig capture, string scratch) =>
        new SourceSelftest(this, capture, scratch);

    /// <summary>A database that cannot be opened (4060, 911) may be starting or not yet created, so it is retried.
    /// </summary>
    public override bool IsRetriable(Exception error) => error is SinkUnavailableException
        or SqlServerException { IsTransient: true } or SqlServerException { IsStale: true }
        or SqlServerException { Number: 911 or 4060 } || base.IsRetriable(error);

    public override ConnectorException? Explain(Exception error, ConnectorConfig config)
    {
        var user = TSql.Name(config[SqlServerProperties.User]);
        var remedy = (error as SqlServerException) switch
        {
            { Number: 18452 or 18456 or 18470 or 18486 or 18487 or 18488 } =>
                "correct the login (a connector's database.user and database.password); "
                + "the server must allow SQL Server authentication",
            { Number: 916 } => $"in each database of database.names: CREATE USER {user} FOR LOGIN {user};",
            { IsDenied: true } => $"ALTER ROLE db_datareader ADD MEMBER {user};",
            { Number: 207 } e when e.Message.Contains("__$command_id", StringComparison.Ordinal) =>
                "update to SQL Server 2016 SP1 or later, then: EXEC sys.sp_cdc_vupgrade;",
            { IsLost: true } e when e.Message.Contains("certificate", StringComparison.OrdinalIgnoreCase) =>
                "name the server's CA with database.ssl.truststore or its certificate with "
                + "database.serverCertificate, or accept any with database.trustServerCertificate=true",
            _ => null,
        };
        return remedy is null ? null : new ConnectorException(
            $"SQL Server has refused: {error.Message}", remedy, error);
    }
}
