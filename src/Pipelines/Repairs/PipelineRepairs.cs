using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Status;

namespace Millrace.Pipelines.Repairs;

/// <summary>Orders the one repair, in any state of a pipeline.</summary>
internal static class PipelineRepairs
{
    /// <summary>Has each reader of the pipeline's capture copy tables again, and restarts what has failed.</summary>
    /// <param name="tables">Full names; null for all tables.</param>
    public static async Task RequestAsync(
        IConnectors connectors, string pipeline, IReadOnlyList<string>? tables, bool overwritesTarget = false)
    {
        var change = new Dictionary<string, string?>
        {
            [JournalProperties.Repairs.Name] = Encode(pipeline, tables, overwritesTarget),
        };
        var capture = new PipelineStates(connectors).Of(pipeline).Capture;
        PipelineException.ThrowIf(await connectors.PatchAsync(capture, change, []));
        await RestartFailedAsync(connectors, pipeline);
    }

    /// <summary>The same for all tables of a capture whose messages name a pipeline that does not exist.</summary>
    public static async Task RequestOfCaptureAsync(
        IConnectors connectors, string capture, string name, bool overwritesTarget)
    {
        var change = new Dictionary<string, string?>
        {
            [JournalProperties.Repairs.Name] = Encode(name, tables: null, overwritesTarget),
        };
        PipelineException.ThrowIf(await connectors.PatchAsync(capture, change, []));
        if (connectors.States.Any(it => it.Name == capture && it.State == "FAILED"))
            PipelineException.ThrowIf(await connectors.RestartAsync(capture));
    }

    /// <summary>A request as a patch of the capture, which appends it to the earlier ones.</summary>
    public static string Encode(string pipeline, IReadOnlyList<string>? tables, bool overwritesTarget)
    {
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        return RepairRequest.Encode([new(nowMs, pipeline, tables) { OverwritesTarget = overwritesTarget }]);
    }

    /// <summary>A pause stays.</summary>
    public static async Task RestartFailedAsync(IConnectors connectors, string pipeline)
    {
        var reports = new PipelineStates(connectors).ReportsOf(pipeline);
        var capture = reports.Status.Capture;
        if (HasFailed(capture) || reports.Capture.Topics?.Phase == RunPhase.Failed)
            PipelineException.ThrowIf(await connectors.RestartAsync(capture));
        if (HasFailed(pipeline) || reports.Run.Tables.Any(table => table.State == PipelineTable.SetAside))
            PipelineException.ThrowIf(await connectors.RestartAsync(pipeline));

        bool HasFailed(string connector) => connectors.States.Any(it => it.Name == connector && it.State == "FAILED");
    }
}
