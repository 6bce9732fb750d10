using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Base.Config;
using Millrace.Commands.Answers;
using Millrace.Commands.Cdc;
using Millrace.Configuration;
using Millrace.Connect;
using Millrace.Web.Findings;

namespace Millrace.Commands.Doctor;

/// <summary>The findings of a server's pipelines, views and connectors, which only its HTTP port reports.</summary>
internal sealed record ObjectChecks(List<Finding> Findings, Compatibility Defaults)
{
    /// <summary>How many of the problems do not change the exit code.</summary>
    public int Tolerated => Defaults.DoctorFailsForStoppedObjects ? 0
        : Findings.Count(finding => finding is { Severity: not Severity.Hint, IsWrong: false });

    /// <summary>Returns null if that port is not known, or does not respond.</summary>
    public static async Task<ObjectChecks?> RunAsync(ClusterRun run)
    {
        var response =
            await ServerHttp.TryAskAsync(run.Arguments, "status", run.Cluster.BootstrapServers, run.Cancelled);
        if (response?.Json is not JsonArray objects)
            return null;
        return new(ObjectStatus.FindingsOf(objects.Deserialize<List<ObjectStatus>>(Answer.Json)!),
            EnvironmentSettings.CommandCompatibility(response.Setting));
    }
}
