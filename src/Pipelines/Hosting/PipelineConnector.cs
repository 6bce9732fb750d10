using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sources;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Hosting;

/// <summary>The part of a pipeline's sink that also reports while its task is paused, has failed or moves.</summary>
/// <param name="plain">The sink's own connector, which never runs.</param>
internal sealed class PipelineConnector(IConnector plain, IConnectors connectors, ConnectorConfig config) : IConnector
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);

    private readonly CancellationTokenSource _stop = new();
    private volatile ConnectorStatus _status = new(ConnectorState.Streaming, "", 0, 0, "", null);
    private Task _watching = Task.CompletedTask;

    public ConnectorStatus Status => _status;

    public Task RunAsync(CancellationToken cancellation)
    {
        _watching = KeepWatchingAsync(_stop.Token);
        return Task.CompletedTask;
    }

    public void Rest()
    {
        _status = _status with { State = ConnectorState.Stopped };
        _watching = Task.Run(() => KeepWatchingAsync(_stop.Token));
    }

    public Task<SignalRefusal?> AskAsync(Signal signal) => plain.AskAsync(signal);

    public Task ForgetAsync(CancellationToken cancellation) => Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
        await plain.DisposeAsync();
    }

    /// <summary>A watch that fails leaves the last report; the task shows the same failure.</summary>
    private async Task KeepWatchingAsync(CancellationToken cancellation)
    {
        for (; ; await Task.Delay(Interval, cancellation))
            await WatchAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task WatchAsync(CancellationToken cancellation)
    {
        var capture = await connectors.ConfigAsync(config.Given[PipelineSettings.CaptureProperty], cancellation);
        if (!JournalProperties.HasJournal(capture.Given))
            return;
        using var state = new StateTopic(capture, connectors.BootstrapServers);
        using var journal = new CaptureJournal(capture, connectors.BootstrapServers);
        using var backlog = new Backlog(journal);
        for (; ; await Task.Delay(Interval, cancellation))
        {
            var tasks = connectors.States.FirstOrDefault(it => it.Name == config.Name)?.Tasks;
            var live = tasks is [{ Detail: { } packed }] ? RunReport.Unpack(packed) : null;
            if ((live ?? await state.ReportOfAsync(config.Name, cancellation)) is not { } report)
                continue;
            var lag = report.LagSecondsAt(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            _status = _status with
            {
                Detail = live is null ? report.Pack() : null,
                Findings = report.Findings,
                Topics = [.. report.Tables.Select(table => new TopicLag(table.Topic ?? table.Name, table.WrittenRows)
                {
                    Table = table.Name,
                    Waiting = backlog.Of(table.Name),
                    WaitingSeconds = lag,
                })],
            };
            var standsStill = live?.Phase is null or RunPhase.Failed or RunPhase.Retrying;
            await backlog.CountAsync(standsStill ? report.Position : null, cancellation);
        }
    }
}
