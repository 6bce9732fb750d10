using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Status;

namespace Millrace.Pipelines.Repairs;

/// <summary>Orders the one repair, in any state of a pipeline.</summary>
internal static class PipelineRepairs
{
    /// <summary>Has each reader of the pipeline's capture copy tables again, and restarts what has failed.</summary>
    /// <param name="tables">Full names; null for all tables.</param>
    public static async Task RequestAsync(IConnectors connectors, string pipeline, IReadOnlyList<string>? tables,
        bool overwritesTarget = false, bool isResync = false)
    {
        var capture = new PipelineStates(connectors).Of(pipeline).Capture;
        await AppendAsync(connectors, capture, Encode(pipeline, tables, overwritesTarget, isResync));
        await RestartFailedAsync(connectors, pipeline);
    }

    /// <summary>The same for a source in SQL, or a capture whose messages name a pipeline that is gone.</summary>
    public static async Task RequestOfCaptureAsync(
        IConnectors connectors, string capture, string name, IReadOnlyList<string>? tables, bool overwritesTarget)
    {
        await AppendAsync(connectors, capture, Encode(name, tables, overwritesTarget));
        await RestartFailedCaptureAsync(connectors, capture);
    }

    /// <summary>A request as a patch of the capture, which appends it to the earlier ones.</summary>
    public static string Encode(
        string pipeline, IReadOnlyList<string>? tables, bool overwritesTarget, bool isResync = false)
    {
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        return RepairRequest.Encode(
            [new(nowMs, pipeline, tables) { OverwritesTarget = overwritesTarget, IsResync = isResync }]);
    }

    /// <summary>A pause stays.</summary>
    public static async Task RestartFailedAsync(IConnectors connectors, string pipeline)
    {
        var reports = new PipelineStates(connectors).ReportsOf(pipeline);
        await RestartFailedCaptureAsync(connectors, reports.Status.Capture);
        if (connectors.States.Any(it => it.Name == pipeline && it.State == "FAILED")
            || reports.Run.Tables.Any(table => table.State == PipelineTable.SetAside))
            PipelineException.ThrowIf(await connectors.RestartAsync(pipeline));
    }

    public static async Task RestartFailedCaptureAsync(IConnectors connectors, string capture)
    {
        if (connectors.States.FirstOrDefault(it => it.Name == capture) is { } report
            && (report.State == "FAILED" || CaptureReport.Of(report).Topics?.Phase == RunPhase.Failed))
            PipelineException.ThrowIf(await connectors.RestartAsync(capture));
    }

    public static async Task AppendAsync(IConnectors connectors, string capture, string request)
    {
        var change = new Dictionary<string, string?> { [JournalProperties.Repairs.Name] = request };
        PipelineException.ThrowIf(await connectors.PatchAsync(capture, change, []));
    }
}
