using Millrace.Base;
using Millrace.Client;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Signals.Io;
using Millrace.Connect.Cdc.Snapshots;
using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Tasks;

/// <summary>
/// Runs a source's stream, and beside it the incremental snapshots, signals, heartbeats and checks, until one of them
/// fails or the connector stops.
/// </summary>
internal sealed class SourceStream : IAsyncDisposable
{
    /// <summary>How often a position is stored that has moved without records.</summary>
    private const int IdleIntervalMs = 500;

    /// <summary>How often the end of a log is sampled that has not moved.</summary>
    private const int QuietIntervalMs = 1000;

    /// <summary>A stored mark has a time that is at least so much later than the last one's.</summary>
    private const int MarkIntervalMs = 900;

    /// <summary>A database that takes longer to name the end of its log is taken to be unreachable.</summary>
    private const int SampleTimeoutMs = 30_000;

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);

    private readonly CaptureContext _context;
    private readonly SourceSession _session;
    private readonly StreamHead _head;
    private readonly IChunkSource _chunks;
    private readonly ChunkedSnapshot _snapshot;
    private readonly SourceSignals _signals;
    private readonly ChangeOutput _output;
    private readonly SemaphoreSlim _wake = new(0);
    private readonly int _heartbeatMs;
    private readonly long _beganAtMs = LogSample.NowMs;

    public SourceStream(CaptureContext context, SourceSession session, CaptureOffset start)
    {
        (_context, _session) = (context, session);
        _head = new StreamHead(context, start);
        _chunks = session.NewChunkSource(_head);
        _snapshot = new ChunkedSnapshot(context, _head, _chunks);
        _signals = new SourceSignals(context, session, _head);
        _output = new ChangeOutput(context, _head, _signals, _snapshot) { StreamsNewTables = session.StreamsNewTables };
        _heartbeatMs = context.Config[CaptureProperties.HeartbeatIntervalMs];
    }

    /// <summary>Whether the end commits the whole transactions that were read. If false, it acts like a crash.
    /// </summary>
    public bool FlushOnStop { get; init; } = true;

    private bool CanFlush => FlushOnStop && !_context.Output.HasFailed;

    private bool HasUnwritten => !ReferenceEquals(_head.Offset, _head.Written)
        || _context.Progress.Findings.HasUnstoredFaults || _context.Progress.Searched != _head.Written.Searched;

    private bool IsMarkDue => _head.Clock is { } clock
        && Math.Abs(clock.TimeAt(_head.Offset.Log) - _head.Written.CurrentAtMs) >= MarkIntervalMs;

    public async Task RunAsync(CancellationToken cancellation)
    {
        var (config, log, arrived) = (_context.Config, _context.Log, _context.Signals);
        var channels = config[SnapshotProperties.SignalEnabledChannels];
        var start = _head.Offset;
        _context.Notices.Show(start.Queue);
        _context.Faults.Show(start.Queue);
        if (start.Queue.Tables is { Count: > 0 } pending)
            log.Info($"incremental snapshot pending for: {string.Join(", ", pending.Select(t => t.Table).Distinct())}");
        using var topic = !channels.Contains("kafka") ? null
            : new SignalTopic(_context.Topics.BootstrapServers, config, start.Queue.SignalOffset, arrived, log);
        using var file = channels.Contains("file") ? new SignalFile(config, arrived, log) : null;
        using var stop = new CancellationTokenSource();
        Func<CancellationToken, Task>[] beside =
            [_snapshot.RunAsync, TickAsync, SampleAsync, HeartbeatActionAsync, .. _session.TasksBeside(_head)];
        arrived.Arrived += Wake;
        Task[] tasks =
        [
            Task.Run(() => _session.StreamAsync(start, _output, stop.Token), stop.Token),
            .. beside.Select(run => BesideAsync(run, stop.Token)),
        ];
        var first = Task.WhenAny(tasks);
        await ((Task)first).WaitAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await EndAsync(tasks, stop);
        arrived.Arrived -= Wake;
        _context.Progress.Delivered(null);
        cancellation.ThrowIfCancellationRequested();
        await await first;
        throw new IOException("the database has ended the stream");
    }

    public async ValueTask DisposeAsync()
    {
        await _chunks.DisposeAsync();
        _head.Dispose(); // A signal's sender may still release _wake, which holds no handle.
    }

    private static int UntilTick(int intervalMs) =>
        (int)SharedTicks.Until(TimeSpan.FromMilliseconds(intervalMs)).TotalMilliseconds;

    /// <summary>
    /// Ends the tasks, and commits the whole transactions that were read, unless one is half written. A clean shutdown
    /// first lets the current turn finish.
    /// </summary>
    private async Task EndAsync(Task[] tasks, CancellationTokenSource stop)
    {
        using var timeout = new CancellationTokenSource(StopTimeout);
        Task? entering = null;
        if (CanFlush && !tasks.Any(task => task.IsCompleted))
        {
            entering = _head.EnterAsync(stop.Token);
            await Task.WhenAny([entering, Task.Delay(Timeout.Infinite, timeout.Token), .. tasks]);
        }

        await stop.CancelAsync();
        await Task.WhenAll([entering ?? Task.CompletedTask, .. tasks])
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!CanFlush || !(entering is { IsCompletedSuccessfully: true } || _head.TryEnter()))
            return;
        var flushed = _head.CommitAsync(timeout.Token);
        await flushed.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (flushed.IsCompletedSuccessfully)
            await _session.FlushedAsync();
    }

    /// <summary>
    /// In a cluster, a reader may be on another node. The first mark of a stream is stored too, because an erasure
    /// waits for one from after its restart.
    /// </summary>
    private bool TryMarkInMemory() =>
        _context.Lease is null && _head.Clock is { } clock && _head.Written.CurrentAtMs >= _beganAtMs
        && _context.Output.TryMark(_head.Written, clock.TimeAt(_head.Offset.Log));

    private void Wake() => _wake.Release();

    private async Task BesideAsync(Func<CancellationToken, Task> run, CancellationToken cancellation)
    {
        await _output.Started.WaitAsync(cancellation);
        await run(cancellation);
    }

    private async Task SampleAsync(CancellationToken cancellation)
    {
        if (_head.Clock is not { } clock)
        {
            await Task.Delay(Timeout.Infinite, cancellation);
            return;
        }

        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        try
        {
            timeout.CancelAfter(SampleTimeoutMs);
            LogPosition? earlier = null;
            await foreach (var sample in _session.SampleAsync(timeout.Token))
            {
                clock.Add(sample);
                Wake();
                var intervalMs = earlier?.Covers(sample.End) == true ? QuietIntervalMs : IdleIntervalMs;
                earlier = sample.End;
                await _context.Signals.MarkWanted.WaitAsync(UntilTick(intervalMs), cancellation);
                timeout.CancelAfter(SampleTimeoutMs);
            }
        }
        catch (OperationCanceledException e) when (!cancellation.IsCancellationRequested)
        {
            throw new IOException($"{_context.Kind.Product} has not responded for {SampleTimeoutMs / 1000} seconds", e);
        }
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

            if (!_context.Signals.IsEmpty)
                await _signals.ApplyAllAsync(cancellation);
            else if (isBeat || HasUnwritten || (!TryMarkInMemory() && IsMarkDue))
                await _head.CompleteAsync(cancellation);
            _head.Leave();
            var tickMs = UntilTick(IdleIntervalMs);
            await _wake.WaitAsync(
                _heartbeatMs == 0 ? tickMs : (int)Math.Clamp(heartbeatAt - Environment.TickCount64, 1, tickMs),
                cancellation);
        }
    }

    /// <summary>A failure is only logged: the statement is there to keep the log moving, not to stop it.</summary>
    private async Task HeartbeatActionAsync(CancellationToken cancellation)
    {
        while (_heartbeatMs > 0 && _context.Config[CaptureProperties.HeartbeatActionQuery].Length > 0)
        {
            try
            {
                await _session.HeartbeatActionAsync(cancellation);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                _context.Log($"heartbeat.action.query failed: {e.Message.As("e_message")}");
            }

            await Task.Delay(_heartbeatMs, cancellation);
        }

        await Task.Delay(Timeout.Infinite, cancellation);
    }
}
