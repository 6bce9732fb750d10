using System.Security.Cryptography;
using Millrace.Base;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Replication.Io;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Postgres.Snapshots;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Postgres.Copying;

/// <summary>A PostgreSQL database, for those who copy its tables.</summary>
internal sealed class PostgresCopySource(SourceKind kind, ConnectorConfig config, Action<Notice> log)
    : CopySource(kind, config)
{
    private const string ApplicationName = "millrace";

    private readonly PostgresEndpoint _endpoint = PostgresEndpoint.Of(config);
    private readonly string _id = RandomNumberGenerator.GetHexString(12, lowercase: true);
    private int _views;
    private volatile PostgresView? _opening;

    public override bool AwaitsTransactions => _opening?.AwaitsTransactions == true;

    public override async Task<string?> ActivityAsync(CancellationToken cancellation)
    {
        if (Volatile.Read(ref _views) == 0)
            return null;
        await using var sql = await ReplicationConnection.OpenAsync(_endpoint.Probe, ApplicationName, cancellation);
        if (await sql.QueryAsync(SessionWaits.Sql(ViewSessions.NameOf(_id)), cancellation) is [[var awaited]])
            return $"the source waits for {awaited}";
        if (await sql.QueryAsync(ViewSessions.AwaitedSql(_id), cancellation) is [[var polled]])
            return $"the source waits for {polled}";
        if (AwaitsTransactions && await StandbyState.ReadAsync(sql, cancellation) is not null)
            return $"the source {StandbyState.SlotWait}";
        var working = await sql.QueryAsync(ViewSessions.WorkingSql(_id), cancellation);
        return working is [] ? SessionBudget.Of(_endpoint)?.DescribeWait() : "the source runs a query";
    }

    protected override async Task<string> IdentifyAsync(CancellationToken cancellation)
    {
        await using var sql = await ReplicationConnection.OpenAsync(_endpoint.Probe, ApplicationName, cancellation);
        try
        {
            return (await sql.QueryAsync("SELECT system_identifier || '/' || oid FROM pg_control_system(), pg_database "
                + "WHERE datname = current_database()", cancellation))[0][0] ?? "";
        }
        catch (PostgresServerException e) when (IsWithheld(e))
        {
            await using var opening = await Opening.OpenAsync(_endpoint, ApplicationName, cancellation);
            return $"{opening.Server.SystemId}/{opening.Server.DatabaseOid}";
        }
    }

    protected override async Task<string?> CompareHistoryAsync(LogPosition position, CancellationToken cancellation)
    {
        var read = (LsnPosition)position;
        await using var opening = await OpenForAsync(read, cancellation);
        var sql = opening.Connection;
        var server = opening.Server;
        var isOtherSystem = read.SystemId.Length > 0 && read.SystemId != server.SystemId;
        if (!isOtherSystem && await StandbyState.ReadAsync(sql, cancellation) is { } standby)
        {
            standby.RequireReplayed(read.End);
            server = server with { WalEnd = standby.End }; // The replay may have advanced since the login.
        }
        var hasRestarted = read.ServerStartMs != 0 && read.ServerStartMs != server.StartMs;
        return Rewinds.Find(read, server, hasRestarted ? await RestartAsync(sql, cancellation) : null);
    }

    protected override async Task<string?> DoubtHistoryAsync(LogPosition position, CancellationToken cancellation)
    {
        await using var opening = await OpenForAsync((LsnPosition)position, cancellation);
        return Rewinds.FindDoubt((LsnPosition)position, opening.Server);
    }

    protected override async Task<ISourceSnapshot> OpenAsync(
        int readers, CaptureOffset? captured, CancellationToken cancellation)
    {
        var filter = new TableFilter(Config);
        foreach (var added in captured?.Queue.AddedTables ?? [])
            filter.Add(added);
        var server = await PrimaryServer.FindAsync(_endpoint, cancellation);
        var context = new SnapshotContext(Config, server, filter, new TableSchemas(filter, Config));
        var view = new PostgresView(context, $"{_id}_{Interlocked.Increment(ref _views)}", readers, log);
        _opening = view;
        try
        {
            await view.OpenAsync(cancellation);
            return view;
        }
        catch
        {
            await view.DisposeAsync();
            throw;
        }
        finally
        {
            _opening = null;
        }
    }

    /// <summary>Only a position of an earlier timeline needs a free WAL sender, which reads the history.</summary>
    private async Task<Opening> OpenForAsync(LsnPosition position, CancellationToken cancellation)
    {
        try
        {
            return await Opening.OpenAsync(_endpoint, ApplicationName, cancellation);
        }
        catch (PostgresServerException e) when (e.SqlState == "53300")
        {
            var plain = await Opening.OpenAsync(_endpoint with { Replicates = false }, ApplicationName, cancellation);
            if (position.Timeline == 0 || position.Timeline >= plain.Server.Timeline)
                return plain;
            await plain.DisposeAsync();
            throw;
        }
    }

    /// <summary>Whether a provider has revoked or removed a function.</summary>
    private static bool IsWithheld(PostgresServerException error) => error.SqlState is "42501" or "42883" or "0A000";

    /// <summary>
    /// A server that recovered knows where that ended. After a clean shutdown, each checkpoint is after all the commits
    /// before it, but only the first ones tell a restored server from another.
    /// </summary>
    private static async Task<ServerRestart> RestartAsync(ReplicationConnection sql, CancellationToken cancellation)
    {
        var snapshot = await sql.QueryAsync($"SELECT {TransactionSnapshot.Sql}", cancellation);
        var next = TransactionSnapshot.Parse(snapshot[0][0] ?? "").Next;
        try
        {
            var found = await sql.QueryAsync("SELECT coalesce(pg_last_wal_replay_lsn(), nullif(checkpoint_lsn, '0/0')) "
                + "FROM pg_control_checkpoint()", cancellation);
            return new ServerRestart(found is [[{ } lsn]] ? Lsn.Parse(lsn) : null, next);
        }
        catch (PostgresServerException e) when (IsWithheld(e))
        {
            return new ServerRestart(null, next);
        }
    }
}
