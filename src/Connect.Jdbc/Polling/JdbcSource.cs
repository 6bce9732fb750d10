using System.Data.Common;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Cdc.Records;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>Confluent's JDBC source, which polls tables or a query.</summary>
public static class JdbcSource
{
    public const string Class = "io.confluent.connect.jdbc.JdbcSourceConnector";

    public static IConnectorPlugin Create() => new RecordPlugin(new PollingSource());
}

/// <summary>Describes the polling source to the runtime.</summary>
internal sealed class PollingSource : RecordSource
{
    public override SourceProperties Properties => PollingProperties.All;

    public override IEnumerable<string> Hosts(ConnectorConfig config) =>
        new PollingSettings(config).Url.Servers.Select(server => server.Host);

    public override async Task ConnectAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        await using var session = await SourceSession.OpenAsync(new PollingSettings(config), cancellation);
    }

    public override async Task<(IReadOnlyList<Finding> Findings, IReadOnlyList<string> Topics)> CheckAsync(
        ConnectorConfig config, CancellationToken cancellation)
    {
        await using var session = await SourceSession.OpenAsync(new PollingSettings(config), cancellation);
        var (tables, findings) = await TableSelection.ReadAsync(session, mustFindAny: true, cancellation);
        var clock = await session.ClockAsync(cancellation);
        await session.BeginAsync(cancellation);
        foreach (var table in tables)
        {
            var columns = await session.DescribeAsync(table, clock, cancellation);
            findings.AddRange(new OffsetColumns(session, table, columns).Findings(clock));
        }
        return (findings, tables.ConvertAll(table => table.Topic));
    }

    public override async Task RunAsync(RecordOutput output, CancellationToken cancellation)
    {
        var config = output.Config;
        await using var session = await SourceSession.OpenAsync(new PollingSettings(config), cancellation);
        var serverStart = await session.ServerStartAsync(cancellation);
        List<TablePoll>? polls = null;
        for (var listedAt = 0L; ; await Task.Delay(config[PollingProperties.PollIntervalMs], cancellation))
        {
            if (polls is null || Environment.TickCount64 - listedAt >= config[PollingProperties.TablePollIntervalMs])
            {
                listedAt = Environment.TickCount64;
                var (tables, findings) = await TableSelection.ReadAsync(session, polls is null, cancellation);
                output.Report(finding => finding.Name == TableSelection.NoTable, findings);
                output.Progress.Capture(tables.ToDictionary(table => table.Topic, table => table.Label));
                polls = tables.ConvertAll(table => new TablePoll(session, table, output, serverStart));
            }
            foreach (var poll in polls)
                await poll.RunAsync(cancellation);
        }
    }

    public override void CheckOffset(JsonObject partition, JsonObject offset)
    {
        if (partition["table"] is null && partition["query"]?.ToString() != "query")
            throw new FormatException(
                """A partition is {"protocol":"1","table":"SCHEMA.TABLE"} or {"query":"query"}""");
        _ = PollPosition.Parse(offset);
    }

    /// <summary>Lost connections, shutdowns, a lack of resources, deadlocks and cancelled statements may pass.
    /// </summary>
    public override bool IsRetriable(Exception error) => error switch
    {
        AuthenticationException { InnerException: null } or FileNotFoundException => false,
        DbException { IsTransient: true } or IOException or SocketException or TimeoutException => true,
        DbException { SqlState: ['0', '8', ..] or ['4', '0', ..] or ['5', '3' or '7' or '8', ..] or "70100" } => true,
        _ => error.InnerException is { } cause && IsRetriable(cause),
    };

    public override ConnectorException Explain(Exception error, ConnectorConfig config)
    {
        var state = (error as DbException)?.SqlState;
        var isAboutLogin = state is ['2', '8', ..] or "3D000";
        var mayQuoteSecret = config[PollingProperties.QueryMasked].Length > 0 && state is not null && !isAboutLogin;
        var message = mayQuoteSecret ? $"SQLSTATE {state}; the message is hidden, because it may quote query.masked"
            : error.InnerException is { } cause ? $"{error.Message}: {cause.Message}" : error.Message;
        var remedy = IsRetriable(error) ? "start the database, or correct connection.url"
            : state is null || isAboutLogin
                ? "check connection.user, connection.password, and the database and TLS parameters in connection.url"
                : "GRANT SELECT on the tables, and check query and query.suffix; a query takes no ? parameters";
        return new($"cannot poll {new PollingSettings(config).Url}: {message.ReplaceLineEndings(" ")}", remedy,
            mayQuoteSecret ? null : error);
    }
}
