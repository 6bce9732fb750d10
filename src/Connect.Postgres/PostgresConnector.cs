using Millrace.Connect.Cdc.Tasks;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Progress;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Postgres.Streaming;
using Millrace.Connect.Sources.Io;
using Millrace.Protocol;

namespace Millrace.Connect.Postgres;

/// <summary>
/// Change data capture from one PostgreSQL database into Kafka topics. Retries transient failures with exponential
/// backoff, and fails on errors that the user must fix.
/// </summary>
public sealed class PostgresConnector : CaptureConnector
{
    private const int DropAttempts = 20;
    private static readonly TimeSpan DropBackoff = TimeSpan.FromMilliseconds(100);

    private readonly ConnectorProgress _progress;
    private long _gapsWhenUndefined = -1;
    private bool _needsWholeTransactions;

    /// <param name="config">The connector's properties.</param>
    /// <param name="bootstrapServers">The embedded broker; the bootstrap.servers property overrides it.</param>
    /// <param name="log">Receives the connector's log lines.</param>
    public PostgresConnector(ConnectorConfig config, string bootstrapServers, Action<Notice> log)
        : base(config, bootstrapServers, new ConnectorProgress(), log) => _progress = (ConnectorProgress)Progress;

    private protected override OffsetKeys Keys => StoredState.Keys(Config);

    /// <summary>
    /// Drops the slot and deletes the stored offset, so that a new connector of this name starts from scratch. The
    /// connector must not be running.
    /// </summary>
    public override async Task ForgetAsync(CancellationToken cancellation)
    {
        await DropSlotAsync(cancellation);
        await base.ForgetAsync(cancellation);
    }

    /// <summary>The slot retains WAL also while the connector rests, and the status shows how much.</summary>
    private protected override Task WatchAsync(bool isResting, CancellationToken cancellation) =>
        new SlotWatch(Config, _progress, Log) { IsPaused = isResting }.RunAsync(cancellation);

    private protected override async Task AttemptAsync(CancellationToken cancellation)
    {
        await using var task = NewTask(await ServerAsync(cancellation));
        await task.RunAsync(cancellation);
    }

    private protected override bool ChangesPlan(Exception error) =>
        error is MessageInDoubtException && (_needsWholeTransactions = true);

    private protected override ConnectorException? Permanent(Exception error) => !IsPermanentlyUndefined(error) ? null
        : new ConnectorException(
            $"replication needs an object that did not exist at the slot's position: {PostgresErrors.Quote(error)}",
            $"SELECT pg_drop_replication_slot('{Config[PostgresProperties.SlotName]}'); and start with "
            + "snapshot.mode=when_needed to take a new snapshot", error);

    private protected override string Describe(Exception error) =>
        PostgresErrors.Describe(error, PostgresEndpoint.Of(Config));

    private protected override Exception Unexpected(Exception error) =>
        PostgresErrors.Unexpected(error, PostgresEndpoint.Of(Config));

    /// <summary>
    /// Whether an "undefined object" error has recurred although no start has detected a gap since the last one.
    /// </summary>
    private bool IsPermanentlyUndefined(Exception error)
    {
        if (!PostgresErrors.IsUndefined(error))
            return false;
        _progress.Starts.LackedPublication = error.Message.Contains(
            $"\"{Config[PostgresProperties.PublicationName]}\"", StringComparison.Ordinal);
        var before = _gapsWhenUndefined;
        _gapsWhenUndefined = Status.Gaps.Values.Sum();
        return before == _gapsWhenUndefined;
    }

    /// <summary>The one server that all sessions of an attempt use.</summary>
    private async Task<PostgresEndpoint> ServerAsync(CancellationToken cancellation)
    {
        var endpoint = PostgresEndpoint.Of(Config);
        try
        {
            return await PrimaryServer.FindAsync(endpoint, cancellation);
        }
        catch (Exception e) when (PostgresErrors.Fatal(e, endpoint, Config[PostgresProperties.SlotName]) is { } refused)
        {
            throw refused;
        }
    }

    private PostgresTask NewTask(PostgresEndpoint server) => new(Config, server, BootstrapServers, _progress, Log)
    {
        FlushOnStop = FlushOnStop,
        NeedsWholeTransactions = _needsWholeTransactions,
        Signals = Signals,
        Lease = Lease,
    };

    private protected override async Task StoppedAsync()
    {
        try
        {
            if (Config[PostgresProperties.SlotDropOnStop] && Lease?.IsLost != true)
                await DropSlotAsync(CancellationToken.None);
        }
        catch (Exception e)
        {
            Log("cannot drop the replication slot: " + PostgresErrors.Quote(e));
        }
    }

    /// <summary>The server may hold the slot for a moment after the stream has ended.</summary>
    private async Task DropSlotAsync(CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                await PostgresTask.DropSlotAsync(Config, cancellation);
                return;
            }
            catch (Exception e) when (PostgresErrors.IsRetriable(e) && attempt < DropAttempts)
            {
                await Task.Delay(DropBackoff, cancellation);
            }
        }
    }

    private protected override bool IsRetriable(Exception error) =>
        PostgresErrors.IsRetriable(error) || IsMissingDatabase(error.InnerException);

    /// <summary>Services start in any order, so the database may yet be created.</summary>
    private static bool IsMissingDatabase(Exception? error) =>
        error is Npgsql.PostgresException { SqlState: "3D000" } or PostgresServerException { SqlState: "3D000" };
}
