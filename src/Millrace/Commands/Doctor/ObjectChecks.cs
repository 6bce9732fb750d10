using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Commands.Answers;
using Millrace.Commands.Cdc;
using Millrace.Connect;
using Millrace.Web.Findings;

namespace Millrace.Commands.Doctor;

/// <summary>The findings of a server's pipelines, views and connectors, which only its HTTP port reports.</summary>
internal static class ObjectChecks
{
    /// <summary>Returns null if that port is not known, or does not respond.</summary>
    public static async Task<List<Finding>?> RunAsync(ClusterRun run) =>
        await ServerHttp.TryGetAsync(run.Arguments, "status", run.Cluster.BootstrapServers, run.Cancelled)
            is JsonArray objects
            ? ObjectStatus.FindingsOf(objects.Deserialize<List<ObjectStatus>>(Answer.Json)!) : null;
}
