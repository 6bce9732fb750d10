using System.Collections.Immutable;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Status;

namespace Millrace.Web.Ui.Pipelines;

/// <param name="Written">The rows since the pipeline last started.</param>
internal sealed record PipelineSample(long Written, double RowsPerSecond, double LagSeconds, long RetainedWalBytes);

/// <summary>
/// Keeps an hour of each pipeline's figures, so that a page can draw its charts on opening. Sampling runs until
/// disposal; reads are thread-safe.
/// </summary>
internal sealed class PipelineSamples(IConnectors connectors) : IAsyncDisposable
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);
    private const int MaxSamples = 720;

    private readonly CancellationTokenSource _stop = new();
    private volatile Dictionary<string, ImmutableList<PipelineSample>> _samples = [];
    private Task _sampling = Task.CompletedTask;

    public void Start() => _sampling = SampleLoopAsync();

    /// <summary>Oldest first.</summary>
    public ImmutableList<PipelineSample> Of(string pipeline) => _samples.GetValueOrDefault(pipeline, []);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _sampling.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private async Task SampleLoopAsync()
    {
        using var timer = new PeriodicTimer(Interval);
        for (var isFirst = true; await timer.WaitForNextTickAsync(_stop.Token); isFirst = false)
        {
            var written = connectors.States.ToLookup(it => it.Name, it => it.Tasks.Sum(task => task.Written));
            _samples = new PipelineStates(connectors).All()
                .ToDictionary(it => it.Name, it => Extended(it, written[it.Name].Sum(), isFirst));
        }
    }

    private ImmutableList<PipelineSample> Extended(PipelineStatus pipeline, long written, bool isFirst)
    {
        var samples = Of(pipeline.Name);
        var last = samples.LastOrDefault();

        // In a cluster, a pipeline may have written for days when this node starts.
        var rate = Math.Max(0, written - (last?.Written ?? (isFirst ? written : 0))) / Interval.TotalSeconds;

        // A source that is not reached still retains its log.
        var retained = pipeline.RetainedWalBytes ?? last?.RetainedWalBytes ?? 0;
        return (samples.Count < MaxSamples ? samples : samples.RemoveAt(0))
            .Add(new PipelineSample(written, rate, pipeline.LagSeconds ?? 0, retained));
    }
}
