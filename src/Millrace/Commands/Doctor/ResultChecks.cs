using System.Text.Json.Nodes;
using Millrace.Commands.Cdc;
using Millrace.Connect;

namespace Millrace.Commands.Doctor;

/// <summary>The wrong results and unhealthy pipelines of a server, which only its HTTP port reports.</summary>
internal static class ResultChecks
{
    private const int MaxNames = 10;

    /// <summary>Returns null if that port is not known, or does not respond.</summary>
    public static async Task<List<Finding>?> RunAsync(ClusterRun run)
    {
        if (await GetAsync("findings") is not JsonArray findings)
            return null;
        var wrong = WrongResults.In(findings);
        var named = wrong.Select(it => NameOf(it["object"])).ToHashSet();
        var pipelines =
            from pipeline in (await GetAsync("pipelines") as JsonArray ?? []).OfType<JsonObject>()
            where $"{pipeline["is_healthy"]}" == "false" && !named.Contains($"pipeline {pipeline["name"]}")
            select new Finding("pipeline_unhealthy",
                $"Pipeline {pipeline["name"]} is {pipeline["state"]} and unhealthy: {pipeline["problem"]}",
                "Run " + Remedy.Status($"{pipeline["name"]}") + ", and do what it says.")
            { Severity = Severity.Hint }; // Its results are late, but not wrong.
        var byOrigin = wrong.GroupBy(it => (NameOf(it["origin"]), $"{it["id"]}"));
        return [.. byOrigin.Select(reached => FindingOf([.. reached])), .. pipelines];

        Task<JsonNode?> GetAsync(string path) =>
            ServerHttp.TryGetAsync(run.Arguments, path, run.Cluster.BootstrapServers, run.Cancelled);
    }

    private static string NameOf(JsonNode? id) => $"{id?["kind"]} {id?["name"]}";

    /// <param name="reached">One finding at each object that it has reached, beginning with its origin.</param>
    private static Finding FindingOf(List<JsonObject> reached)
    {
        var first = reached[0];
        var downstream = reached.Skip(1).Select(it => NameOf(it["object"])).Except([NameOf(first["object"])]).ToList();
        var names = string.Join(", ", downstream.Take(MaxNames))
            + (downstream.Count > MaxNames ? $" and {downstream.Count - MaxNames} more" : "");
        return new Finding($"{first["name"]}",
            $"Wrong result in {NameOf(first["object"])}: {first["problem"]}."
                + (downstream.Count > 0 ? $" It also reaches {names}." : ""),
            $"{first["cure"]}. To accept it instead, {first["accept"]}")
        {
            IsWrong = true,
            Table = first["table"]?.ToString(),
        };
    }
}
