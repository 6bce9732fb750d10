using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Signals.Io;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Progress;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Replication.Io;
using Millrace.Connect.Postgres.Rows;
using Millrace.Connect.Postgres.Snapshots;
using Millrace.Connect.Postgres.Snapshots.Io;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
using Millrace.Protocol;
using Npgsql;

namespace Millrace.Connect.Postgres.Incremental;

/// <summary>
/// Owns everything that reads tables while the connector streams: the chunk reader, the signal channels and the
/// keepalive requests. Lives as long as the stream.
/// </summary>
internal sealed class StreamSnapshots(SnapshotContext context, NpgsqlConnection sql, TableFilter filter,
    SignalQueue arrived, ConnectorProgress progress, Action<Notice> log) : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly ChunkReader _reader = new(context, filter);

    private SignalTopic? _topic;
    private SignalFile? _file;
    private PositionRequests? _requests;
    private IncrementalSnapshot? _snapshot;
    private Task _requesting = Task.CompletedTask;

    public required NewTables NewTables { get; init; }

    public RowState? Rows { get; init; }

    /// <summary>Starts the signal channels and resumes the snapshots queued in the stored position.</summary>
    /// <param name="start">The stored position.</param>
    /// <param name="stream">The stream.</param>
    /// <param name="bootstrapServers">The Kafka cluster that has the signal topic.</param>
    /// <param name="failed">Called when the background task fails, but not on <see cref="DisposeAsync"/>.</param>
    /// <param name="cancellation">Cancels the start.</param>
    public async Task<IIncrementalSnapshot> StartAsync(SourceOffset start, ReplicationStream stream,
        string bootstrapServers, Action<Exception> failed, CancellationToken cancellation)
    {
        var queue = SnapshotQueue.FromJson(start.IncrementalSnapshot);
        var config = context.Config;
        var notices = new SnapshotNotices(new Notifications(config, context.Writer, log), context.Writer,
            progress, log);
        notices.Show(queue);
        var tables = new CapturedTables(sql, config, filter);
        var signals = new Signals(config, arrived, tables, NewTables, notices, log)
        {
            Block = BlockAsync,
        };
        _requests = new PositionRequests(stream, context.Endpoint);
        var next = await CapturedTables.NextTransactionAsync(sql, cancellation);
        _snapshot = new IncrementalSnapshot(queue, _reader, context.Encode(context.Writer), signals, notices,
            new PublishedTransactions(next))
        {
            HasRead = _requests.Wake,
            Stop = _stop.Token,
            Rows = Rows,
            TopicSweep = new TopicSweep(config, bootstrapServers, _reader),
        };
        if (queue.Tables.Count > 0)
            log.Info($"incremental snapshot pending for: {string.Join(", ", queue.Tables.Select(t => t.Table))}");
        arrived.Arrived += _requests.Wake;
        if (config[SnapshotProperties.SignalEnabledChannels].Contains("kafka"))
            _topic = new SignalTopic(bootstrapServers, config, queue.SignalOffset, arrived, log);
        if (config[SnapshotProperties.SignalEnabledChannels].Contains("file"))
            _file = new SignalFile(config, arrived, log);
        _requesting = RequestPositionsAsync(_snapshot, failed);
        if (_snapshot.IsWaiting)
            _requests.Wake();
        return _snapshot;
    }

    public async ValueTask DisposeAsync()
    {
        if (_requests is not null)
            arrived.Arrived -= _requests.Wake;
        await _stop.CancelAsync();
        await _requesting;
        if (_snapshot is not null)
        {
            await _snapshot.Reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _snapshot.Respond(new SignalRefusal(
                "the connector stopped before it stored the request; send it again", IsUnknownTable: false));
        }
        _topic?.Dispose();
        _file?.Dispose();
        await _reader.DisposeAsync();
        _stop.Dispose();
    }

    private async Task RequestPositionsAsync(IncrementalSnapshot snapshot, Action<Exception> failed)
    {
        try
        {
            await _requests!.RunAsync(snapshot, _stop.Token);
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // Disposed.
        }
        catch (Exception e)
        {
            failed(e);
        }
    }

    private async Task<SourceOffset> BlockAsync(BlockingRequest request, CancellationToken cancellation)
    {
        await using var source = new SnapshotSource(context.Endpoint, context.Config);
        await source.OpenAsync(request.Published, log, cancellation);
        var tables = (await new Catalog(sql).TablesAsync(null, cancellation))
            .Where(t => request.Tables.Contains(t.FullName))
            .Select(t => new SnapshotTable(t, request.Signal.FilterOf(t.FullName))).ToList();
        return await new InitialSnapshot(context, source) { SkipsUnreadable = true }
            .RunAsync(tables, request.Position, cancellation);
    }
}
