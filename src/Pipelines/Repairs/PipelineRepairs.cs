using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Status;

namespace Millrace.Pipelines.Repairs;

/// <summary>Orders the one repair, in any state of a pipeline.</summary>
internal static class PipelineRepairs
{
    /// <summary>Has tables copied again, and restarts what has failed. See <see cref="Concerning"/> for by whom.
    /// </summary>
    /// <param name="tables">Full names; null for all tables.</param>
    public static async Task RequestAsync(IConnectors connectors, string pipeline, IReadOnlyList<string>? tables,
        bool overwritesTarget = false, bool isResync = false)
    {
        var reports = new PipelineStates(connectors).ReportsOf(pipeline);
        var capture = reports.Status.Capture;
        var request = Of(pipeline, tables, overwritesTarget) with { IsResync = isResync };
        request = Concerning(connectors, capture, request, reports.SinkProperties);
        await AppendAsync(connectors, capture, RepairRequest.Encode([request]));
        await RestartFailedAsync(connectors, pipeline);
    }

    /// <summary>The same for a source in SQL, or a capture whose messages name a pipeline that is gone.</summary>
    /// <param name="sink">The properties of the reader that a user has named; null if all readers must copy.</param>
    public static async Task RequestOfCaptureAsync(IConnectors connectors, string capture, string name,
        IReadOnlyList<string>? tables, bool overwritesTarget, IReadOnlyDictionary<string, string>? sink = null)
    {
        var request = Concerning(connectors, capture, Of(name, tables, overwritesTarget), sink);
        await AppendAsync(connectors, capture, RepairRequest.Encode([request]));
        await RestartFailedCaptureAsync(connectors, capture);
    }

    /// <summary>A request as a patch of the capture, which appends it to the earlier ones.</summary>
    public static string Encode(string pipeline, IReadOnlyList<string>? tables, bool overwritesTarget) =>
        RepairRequest.Encode([Of(pipeline, tables, overwritesTarget)]);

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

    private static RepairRequest Of(string pipeline, IReadOnlyList<string>? tables, bool overwritesTarget) =>
        new(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), pipeline, tables) { OverwritesTarget = overwritesTarget };

    /// <summary>
    /// A reader that does without the capture's topics is repaired alone, because another reader's copy deletes rows in
    /// its target. All readers copy if the capture has stopped or reports a wrong result, which the request then ends.
    /// </summary>
    private static RepairRequest Concerning(
        IConnectors connectors, string capture, RepairRequest request, IReadOnlyDictionary<string, string>? sink)
    {
        var isApart = sink?.GetValueOrDefault(PipelineDefinition.Property) is { } definition
            && PipelineDefinition.Parse(definition).Topics is not null;
        var isSound = connectors.States.Any(
            it => it.Name == capture && it.State == "RUNNING" && !it.Findings.Any(finding => finding.IsWrong));
        return request with { IsOfOneReader = isApart && isSound && !request.OverwritesTarget };
    }
}
