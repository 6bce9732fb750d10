using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Signals.Io;
using Millrace.Connect.Cdc.Snapshots;
using Millrace.Connect.Config;
using Millrace.Protocol;

namespace Millrace.Connect.Cdc.Tasks;

/// <summary>
/// Runs a source's stream, and beside it the incremental snapshots, signals, heartbeats and checks, until one of them
/// fails or the connector stops.
/// </summary>
internal sealed class SourceStream : IDisposable
{
    /// <summary>How often a position is stored that has moved without records.</summary>
    private const int IdleIntervalMs = 500;

    private readonly CaptureContext _context;
    private readonly SignalQueue _arrived;
    private readonly StreamHead _head;
    private readonly SourceSignals _signals;
    private readonly ChangeOutput _output;
    private readonly SemaphoreSlim _wake = new(0);
    private readonly int _heartbeatMs;

    public SourceStream(CaptureContext context, CaptureOffset start, SignalQueue arrived)
    {
        (_context, _arrived) = (context, arrived);
        _head = new StreamHead(context, start);
        _signals = new SourceSignals(context, _head, arrived);
        _output = new ChangeOutput(context, _head, _signals);
        _heartbeatMs = context.Config[CaptureProperties.HeartbeatIntervalMs];
    }

    /// <param name="database">The source.</param>
    /// <param name="start">Where the stream starts.</param>
    /// <param name="found">The findings of the start's checks.</param>
    /// <param name="cancellation">Stops the stream.</param>
    public async Task RunAsync(
        ISourceDatabase database, StreamStart start, IReadOnlyList<Finding> found, CancellationToken cancellation)
    {
        var (config, log) = (_context.Config, _context.Source.Log);
        var channels = config[SnapshotProperties.SignalEnabledChannels];
        _context.Notices.Show(_head.Queue);
        using var topic = !channels.Contains("kafka") ? null
            : new SignalTopic(_context.Topics.BootstrapServers, config, _head.Queue.SignalOffset, _arrived, log);
        using var file = channels.Contains("file") ? new SignalFile(config, _arrived, log) : null;
        await using var snapshot = new ChunkedSnapshot(_context, _head);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        _arrived.Arrived += Wake;
        Task[] tasks =
        [
            Task.Run(() => database.StreamAsync(start, _output, stop.Token), stop.Token),
            BesideAsync(snapshot.RunAsync, stop.Token),
            BesideAsync(TickAsync, stop.Token),
            BesideAsync(HeartbeatActionAsync, stop.Token),
            BesideAsync(new RepeatedChecks(_context, _head, found).RunAsync, stop.Token),
        ];
        var first = await Task.WhenAny(tasks);
        await stop.CancelAsync();
        await Task.WhenAll(tasks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _arrived.Arrived -= Wake;
        _context.Progress.Delivered(null);
        await first;
        cancellation.ThrowIfCancellationRequested();
        throw new IOException("the database has ended the stream");
    }

    /// <summary>Commits the whole transactions that were read, unless one is half written.</summary>
    public Task FlushAsync(CancellationToken cancellation) =>
        _head.TryEnter() ? _head.CommitAsync(cancellation) : Task.CompletedTask;

    public void Dispose() => _head.Dispose(); // A signal's sender may still release _wake, which holds no handle.

    private void Wake() => _wake.Release();

    private async Task BesideAsync(Func<CancellationToken, Task> run, CancellationToken cancellation)
    {
        await _output.Started.WaitAsync(cancellation);
        await run(cancellation);
    }

    private async Task TickAsync(CancellationToken cancellation)
    {
        for (var heartbeatAt = 0L; ;)
        {
            await _head.EnterAsync(cancellation);
            var isBeat = _heartbeatMs > 0 && Environment.TickCount64 >= heartbeatAt;
            if (isBeat)
            {
                heartbeatAt = Environment.TickCount64 + _heartbeatMs;
                await _output.HeartbeatAsync(cancellation);
            }

            if (_signals.IsWaiting)
                await _signals.ApplyAllAsync(cancellation);
            else if (isBeat || !ReferenceEquals(_head.Offset, _head.Written))
                await _head.CompleteAsync(cancellation);
            _head.Leave();
            await _wake.WaitAsync(_heartbeatMs == 0 ? IdleIntervalMs
                : (int)Math.Clamp(heartbeatAt - Environment.TickCount64, 1, IdleIntervalMs), cancellation);
        }
    }

    /// <summary>A failure is only logged: the statement is there to keep the log moving, not to stop it.</summary>
    private async Task HeartbeatActionAsync(CancellationToken cancellation)
    {
        var statement = _context.Config[CaptureProperties.HeartbeatActionQuery];
        while (_heartbeatMs > 0 && statement.Length > 0)
        {
            try
            {
                await using var database = await _context.OpenAsync(cancellation);
                for (; ; await Task.Delay(_heartbeatMs, cancellation))
                    await database.ExecuteAsync(statement, cancellation);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                _context.Source.Log($"heartbeat.action.query failed: {e.Message.As("e_message")}");
            }

            await Task.Delay(_heartbeatMs, cancellation);
        }

        await Task.Delay(Timeout.Infinite, cancellation);
    }
}
