using Millrace.Connect.Runtime;

namespace Millrace.Pipelines.Control;

/// <summary>
/// Finds the cascades that a snapshot has undone. MySQL does not log them, so a row that was read before a cascade can
/// reach the target after the sink has repeated that cascade. After each snapshot, the tables that cascades change are
/// therefore compared with the source. The methods return the problem with its fix.
/// </summary>
/// <param name="name">The pipeline.</param>
internal sealed class CascadeCheck(IConnectors connectors, string name)
{
    private const int MaxShownLines = 5;
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly PipelineStatus _pipeline = new PipelineStates(connectors).Of(name);

    public static bool IsNeeded(IReadOnlyDictionary<string, string> sink) =>
        sink.ContainsKey(PipelineProperties.Capture) && sink.ContainsKey(PipelineMigrations.Cascades);

    /// <summary>Ends the initial copy, when every row of the target is the pipeline's own.</summary>
    public async Task<string?> RepairAsync(CancellationToken cancellation)
    {
        var queue = await PipelinePosition.QueueOfAsync(connectors, _pipeline.Capture);
        return await CompareAsync(queue.FinishedReads, repairs: true, cancellation);
    }

    /// <summary>Runs until tables differ. It repairs nothing, since an application may write the target by now.
    /// </summary>
    public async Task<string> WatchAsync(CancellationToken cancellation)
    {
        for (var compared = 0L; ; await Task.Delay(Interval, cancellation))
        {
            var queue = await PipelinePosition.QueueOfAsync(connectors, _pipeline.Capture);
            if (queue.Tables.Count > 0 || queue.FinishedReads == compared)
                continue;
            if (await CompareAsync(queue.FinishedReads, repairs: false, cancellation) is { } problem)
                return problem;
            compared = queue.FinishedReads;
        }
    }

    private async Task<string?> CompareAsync(long reads, bool repairs, CancellationToken cancellation)
    {
        // A migration during the comparison shows as a difference, so one is believed only the second time.
        if (await OnceAsync() is { Differences: 0 } || await OnceAsync() is not { Differences: > 0 } result)
            return null;
        return "tables with cascading foreign keys differ after a snapshot, which can undo a cascade: "
            + string.Join("; ", result.Report.Take(MaxShownLines))
            + $"\n  Fix: run 'millrace pipeline verify {name} --repair', and resume";

        Task<Comparison> OnceAsync() =>
            new PipelineVerification(connectors, _pipeline).CompareCascadedAsync(reads, repairs, cancellation);
    }
}
