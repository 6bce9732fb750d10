using System.Diagnostics;
using System.Text;
using Millrace.Base;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;

namespace Millrace.Pipelines.Status;

/// <summary>Waits for a pipeline, on any node.</summary>
internal sealed class PipelineWait(IConnectors connectors, string name)
{
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromSeconds(60);
    private static readonly ExponentialBackoff Pauses = new(FirstMs: 10, MaxMs: 200);

    /// <summary>An open session that gives the end of the log; null to connect for each wait.</summary>
    public ITableScanner? Scanner { get; init; }

    /// <summary>Waits until no copy is due, and the target and the topics have what the source has now.</summary>
    /// <returns>Why it has stopped waiting before that; null if it has not.</returns>
    public async Task<string?> CatchUpAsync(CancellationToken cancellation)
    {
        var (end, parse) = await EndAsync(cancellation);
        var retrying = Stopwatch.StartNew();
        for (var attempt = 0; ; await Task.Delay(Pauses.Delay(attempt++), cancellation))
        {
            var reports = new PipelineStates(connectors).ReportsOf(name);
            var status = reports.Status;
            var isFollowing = status is { State: PipelineStatus.Following, Snapshot: null };
            if (isFollowing && HasReached(reports.Run) && (reports.Capture.Topics is not { } it || HasReached(it)))
                return null;
            if (status.State != PipelineStatus.Retrying)
                retrying.Restart();
            if (status.State is PipelineStatus.Paused or PipelineStatus.Failed || retrying.Elapsed > RetryTimeout)
                return $"the pipeline's state is {status.State}. {status.Problem}".TrimEnd();
        }

        bool HasReached(RunReport run) =>
            run.Position is { } at && parse(Encoding.UTF8.GetBytes(at.Source)).Covers(end);
    }

    /// <summary>Waits until the journal has what the source has now, and returns its end.</summary>
    public async Task<JournalPosition> AwaitJournalAsync(IJournal journal, CancellationToken cancellation)
    {
        var (end, parse) = await EndAsync(cancellation);
        var capture = new PipelineStates(connectors).Of(name).Capture;
        var (standing, last) = (Stopwatch.StartNew(), default(string));
        for (var attempt = 0; ; await Task.Delay(Pauses.Delay(attempt++), cancellation))
        {
            var at = await journal.EndAsync(cancellation);
            if (at is not null && parse(Encoding.UTF8.GetBytes(at.Source)).Covers(end))
                return at;
            if (at?.Source != last)
                (standing, last) = (Stopwatch.StartNew(), at?.Source);
            var report = connectors.States.FirstOrDefault(it => it.Name == capture);
            if (report?.State == "FAILED" || standing.Elapsed > RetryTimeout)
                throw new IOException($"connector {capture} does not reach the end of its log. {report?.Trace}");
        }
    }

    private async Task<(LogPosition End, Func<byte[], LogPosition> Parse)> EndAsync(CancellationToken cancellation)
    {
        if (Scanner is { } open)
            return (await open.EndAsync(cancellation), open.Access.Parse);
        var source = await connectors.ConfigAsync(new PipelineStates(connectors).Of(name).Capture, cancellation);
        await using var scanner = ((ICapturePlugin)connectors.Plugins.Of(source.Given))
            .NewVerification(source, connectors.BootstrapServers).NewScanner();
        await scanner.OpenAsync(cancellation);
        return (await scanner.EndAsync(cancellation), scanner.Access.Parse);
    }
}
