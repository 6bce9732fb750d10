using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sources;
using Millrace.Connect.Sources.Io;
using Millrace.Protocol;

namespace Millrace.Connect.Cdc.Tasks;

/// <summary>
/// Runs a CDC source in one attempt after another. Retries transient failures with exponential backoff, and fails on
/// errors that the user must fix.
/// </summary>
internal abstract class CaptureConnector : IConnector
{
    private const long ResumeIntervalMs = 30_000;
    private static readonly TimeSpan SignalTimeout = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stop = new();
    private long _mayResumeAt;
    private Task _running = Task.CompletedTask;
    private Task _watching = Task.CompletedTask;

    private protected CaptureConnector(
        ConnectorConfig config, string bootstrapServers, CaptureProgress progress, Action<Notice> log)
    {
        (Config, BootstrapServers, Progress) = (config, config.BootstrapServers ?? bootstrapServers, progress);
        Log = notice => log(notice.From("connector", config.Name));
    }

    private protected ConnectorConfig Config { get; }

    private protected string BootstrapServers { get; }

    private protected CaptureProgress Progress { get; }

    private protected Action<Notice> Log { get; }

    private protected SignalQueue Signals { get; } = new();

    private protected abstract OffsetKeys Keys { get; }

    /// <summary>False makes a stop behave like a crash. For tests.</summary>
    internal bool FlushOnStop { get; init; } = true;

    /// <summary>The right to run the connector in a cluster; null if no other node can run it.</summary>
    public IConnectorLease? Lease { get; init; }

    public ConnectorStatus Status => Progress.Status;

    private bool HasStreamed => Status.State == ConnectorState.Streaming;

    /// <summary>Queues a signal, such as a snapshot request. The connector handles it while streaming.</summary>
    public void Send(Signal signal) => Signals.Add(signal);

    /// <summary>
    /// Queues a signal and returns the connector's refusal. Returns null if the connector accepts it, is not streaming,
    /// or does not respond in time.
    /// </summary>
    public async Task<SignalRefusal?> AskAsync(Signal signal)
    {
        var response = new TaskCompletionSource<SignalRefusal?>(TaskCreationOptions.RunContinuationsAsynchronously);
        Send(signal with { Response = response });
        try
        {
            return HasStreamed ? await response.Task.WaitAsync(SignalTimeout) : null;
        }
        catch (TimeoutException)
        {
            return null;
        }
    }

    /// <summary>
    /// Runs until cancelled (returns), finished (initial_only) or failed: <see cref="ConnectorException"/> or
    /// <see cref="ConfigException"/>. To be called once.
    /// </summary>
    public Task RunAsync(CancellationToken cancellation)
    {
        _watching = WatchAsync(isResting: false, _stop.Token);
        return _running = LoopAsync(cancellation);
    }

    public void Rest()
    {
        Progress.Enter(ConnectorState.Stopped);
        _watching = WatchAsync(isResting: true, _stop.Token);
    }

    public virtual async Task ForgetAsync(CancellationToken cancellation)
    {
        using var router = new RequestRouter(Config.ClientSettings(BootstrapServers));
        await new OffsetStore(router, Config, Keys, Log).DeleteAsync(cancellation);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
        GC.SuppressFinalize(this);
    }

    /// <summary>Keeps the lag in the status current, until the connector is disposed.</summary>
    private protected abstract Task WatchAsync(bool isResting, CancellationToken cancellation);

    /// <summary>Connects, takes any snapshot and streams. Returns if nothing is left to do.</summary>
    private protected abstract Task AttemptAsync(CancellationToken cancellation);

    private protected abstract bool IsRetriable(Exception error);

    /// <summary>Whether the next attempt works differently because of the error, which is then no failure.</summary>
    private protected abstract bool ChangesPlan(Exception error);

    /// <summary>The failure to report if an error that is usually retriable will not pass; otherwise null.</summary>
    private protected virtual ConnectorException? Permanent(Exception error) => null;

    /// <summary>The message for a retry.</summary>
    private protected abstract string Describe(Exception error);

    /// <summary>The failure to report for an error that is not understood.</summary>
    private protected abstract Exception Unexpected(Exception error);

    /// <summary>Called after the last attempt of a connector that was told to stop.</summary>
    private protected virtual Task StoppedAsync() => Task.CompletedTask;

    /// <summary>Runs an attempt with a new writer, and ends it as soon as the writer's thread fails.</summary>
    /// <param name="committed">Receives each committed position, and its number of source transactions.</param>
    /// <param name="attempt">Opens the writer with the given callback for its failure, and writes.</param>
    /// <param name="cancellation">Stops the attempt.</param>
    private protected async Task WithWriterAsync(Action<ISourceOffset, int> committed,
        Func<SourceWriter, Action<Exception>, CancellationToken, Task> attempt, CancellationToken cancellation)
    {
        var failure = new TaskCompletionSource<Exception>();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        using var output = new SourceWriter(BootstrapServers, Config, Keys, committed, Log)
        {
            AbortsOnDispose = FlushOnStop,
        };
#pragma warning disable CA2025 // Both paths below await the task.
        var running = attempt(output, error => failure.TrySetResult(error), stop.Token);
#pragma warning restore CA2025
        if (await Task.WhenAny(running, failure.Task) != running)
        {
            await stop.CancelAsync();
            await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            throw KafkaErrors.Translate(await failure.Task, Config);
        }

        try
        {
            await running;
        }
        catch (Exception e) when (Translated(e) is var known && known != e)
        {
            throw known;
        }
    }

    /// <summary>The error with which <see cref="WithWriterAsync"/> ends in place of the attempt's.</summary>
    private protected virtual Exception Translated(Exception error) => KafkaErrors.Translate(error, Config);

    private async Task LoopAsync(CancellationToken cancellation)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellation, _stop.Token);
        var backoff = new ExponentialBackoff(
            Config[CaptureProperties.ErrorsRetryDelayInitialMs], Config[CaptureProperties.ErrorsRetryDelayMaxMs]);
        var failures = 0;
        foreach (var ignored in Config.Ignored)
            Log(ignored);
        for (var retries = 0; ; retries++)
        {
            try
            {
                Progress.Enter(ConnectorState.Starting);
                await AttemptAsync(linked.Token);
                Progress.Enter(ConnectorState.Stopped);
                return;
            }
            catch (Exception) when (linked.IsCancellationRequested)
            {
                await StoppedAsync();
                Progress.Enter(ConnectorState.Stopped);
                return;
            }
            catch (Exception e) when (ChangesPlan(e))
            {
                (failures, retries) = (0, -1);
                Retry(e, backoff.Delay(failures));
            }
            catch (ConnectorException fenced) when (MayResumeAfter(fenced))
            {
                Retry(fenced.InnerException!, backoff.Delay(failures));
            }
            catch (Exception e) when (Permanent(e) is { } permanent)
            {
                throw Fail(permanent);
            }
            catch (Exception e) when ((e is ClusterException || IsRetriable(e))
                && !IsExhausted(HasStreamed ? 0 : retries))
            {
                if (HasStreamed)
                    (failures, retries) = (0, 0);
                Retry(e, backoff.Delay(failures));
            }
            catch (Exception e) when (e is ConnectorException or ConfigException or ClusterException)
            {
                Fail(e);
                throw;
            }
            catch (Exception e)
            {
                throw Fail(Unexpected(e));
            }
            await Task.Delay(backoff.Delay(failures++), linked.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>
    /// Whether to start again after the producer was fenced. In a cluster a former owner may have done that, and the
    /// next attempt waits for the lease. Repeated fencing means an instance outside the cluster, and is a failure.
    /// </summary>
    private bool MayResumeAfter(ConnectorException error)
    {
        if (Lease is null || Environment.TickCount64 < _mayResumeAt || error.InnerException
            is not ClusterException { Code: ErrorCode.ProducerFenced or ErrorCode.InvalidProducerEpoch })
            return false;
        _mayResumeAt = Environment.TickCount64 + ResumeIntervalMs;
        return true;
    }

    private Exception Fail(Exception error)
    {
        Progress.Fail(error);
        Log.Error($"failed: {error.Message.As("error_message")}");
        return error;
    }

    private void Retry(Exception error, TimeSpan delay)
    {
        var message = Describe(error);
        Progress.Enter(ConnectorState.Retrying, message);
        Log($"{message.As("message")}; trying again in {delay.TotalMilliseconds.As("delay_total_milliseconds"):0} ms");
    }

    private bool IsExhausted(int retries) =>
        Config[CaptureProperties.ErrorsMaxRetries] is var max and >= 0 && retries >= max;
}
