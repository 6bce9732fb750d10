using System.Diagnostics;
using Millrace.Commands.Answers;
using Millrace.Commands.ConnectApi;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Status;

namespace Millrace.Commands.Pipelines;

/// <summary>Shows a pipeline's progress: in place on a terminal, and as a line for each change of state.</summary>
internal sealed class PipelineProgress(RestCall call, string name)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly HashSet<string> _warnings = [];
    private (string State, string? Problem) _shown;
    private (long Rows, long At)? _first;

    public static string Line(PipelineStatus status, double rowsPerSecond)
    {
        if (status is not { State: "copying", CopiedRows: { } rows })
            return status.State == "indexing" ? "indexing: creating indexes and foreign keys"
                : status.State + (status.LagSeconds is { } lag ? $", lag {lag:0.0} s" : "")
                    + (status.Snapshot is { } snapshot ? $", reading {snapshot}" : "");
        var left = (status.EstimatedRows ?? 0) - rows;
        var time = TimeSpan.FromSeconds(rowsPerSecond >= 1 && left > 0 ? left / rowsPerSecond : 0);
        return $"copying: {rows:N0}{(left > 0 ? $" of about {status.EstimatedRows:N0}" : "")} rows"
            + (rowsPerSecond >= 1 ? $", {rowsPerSecond:N0} a second" : "")
            + (time > TimeSpan.Zero ? $", {(int)time.TotalHours}:{time:mm\\:ss} left" : "");
    }

    /// <summary>Returns when the pipeline has failed, and otherwise as the argument says.</summary>
    /// <param name="untilCopied">Whether to return once the initial copy is over.</param>
    /// <param name="stopped">Cancels it.</param>
    public async Task<int> WatchAsync(bool untilCopied, CancellationToken stopped)
    {
        using var line = new ProgressLine();
        using var timer = new PeriodicTimer(Interval);
        do
        {
            var status = await PipelineCommand.SendAsync<PipelineStatus>(call, HttpMethod.Get, $"pipelines/{name}");
            Show(status, line);
            if (status.State == "failed")
                return ExitCode.Failure;
            if (untilCopied && status.State == "following")
                break;
        }
        while (await timer.WaitForNextTickAsync(stopped));
        return ExitCode.Success;
    }

    private void Show(PipelineStatus status, ProgressLine line)
    {
        var text = Line(status, RateOf(status.CopiedRows));
        var isChange = _shown != (status.State, status.Problem);
        _shown = (status.State, status.Problem);
        var notes = status.Warnings.Where(_warnings.Add).Select(warning => $"warning: {warning}").ToList();
        if (isChange)
            notes.InsertRange(0, [text, .. status.Problem?.Split('\n') ?? []]);
        if (notes.Count > 0)
            line.Clear();
        notes.ForEach(Console.Error.WriteLine);
        line.Show(text);
    }

    /// <summary>The average since the first rows were seen.</summary>
    private double RateOf(long? rows)
    {
        if (rows is not > 0)
            return 0;
        var (before, at) = _first ??= (rows.Value, Stopwatch.GetTimestamp());
        return rows == before ? 0 : (rows.Value - before) / Stopwatch.GetElapsedTime(at).TotalSeconds;
    }
}
