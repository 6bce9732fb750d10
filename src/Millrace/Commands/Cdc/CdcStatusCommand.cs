using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Commands.Answers;
using Millrace.Connect;

namespace Millrace.Commands.Cdc;

/// <summary>
/// <c>millrace cdc status [CONNECTOR]</c>: shows the state and lag of a server's connectors, over HTTP.
/// </summary>
internal static class CdcStatusCommand
{
    public static Command Create()
    {
        var connector = new Argument<string?>("connector")
        {
            Description = "The connector's name; all if none is given.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var output = Answer.Option();
        var command = new DocumentedCommand(
            "status", "Show the state of connectors and their lag per table. The exit code is 1 if one has failed or "
                + "has a wrong result.",
            "millrace cdc status", "millrace cdc status shop -o json")
        {
            connector, output,
        };
        ServerHttp.AddTo(command);
        command.SetAction((result, cancelled) => Failure.RunAsync(() => RunAsync(
            result, result.GetValue(connector), new Answer(result.GetValue(output), Console.Out), cancelled)));
        return command;
    }

    private static async Task<int> RunAsync(
        ParseResult result, string? connector, Answer output, CancellationToken cancelled)
    {
        using var client = ServerHttp.Client(result);
        try
        {
            using var list = connector is null ? await client.GetAsync("connectors", cancelled) : null;
            if (list is not null && ServerHttp.CodeOf(list.StatusCode) == ExitCode.NotAllowed)
                return await ServerHttp.RefusedAsync(list, cancelled);
            var names = list is null ? [connector!]
                : JsonNode.Parse(await list.EnsureSuccessStatusCode().Content.ReadAsStringAsync(cancelled))!.AsArray()
                    .Select(name => name!.ToString()).ToList();
            var states = new JsonArray();
            foreach (var name in names)
            {
                var path = $"connectors/{Uri.EscapeDataString(name)}/status";
                var response = await client.GetAsync(path, cancelled);
                if (!response.IsSuccessStatusCode)
                    return await ServerHttp.RefusedAsync(
                        response, cancelled, await ServerHttp.HintAsync(client, path, cancelled));
                var status = JsonNode.Parse(await response.Content.ReadAsStringAsync(cancelled))!;
                if (connector is not null || Text(status["type"]) != "sink")
                    states.Add(WithOneState(status));
            }
            output.Show(states, _ => Print(states));
            return states.Any(s => Text(s!["connector"]!["state"]) == "FAILED" || IsWrong(s))
                ? ExitCode.Failure : ExitCode.Success;
        }
        catch (HttpRequestException away)
        {
            return ServerHttp.Unreachable(client, away);
        }
    }

    /// <summary>Gives the connector its task's failure, and a stopped connector a task, as in version 0.1.</summary>
    private static JsonNode WithOneState(JsonNode status)
    {
        var connector = status["connector"]!;
        connector["state"] = Text(status["state"] ?? connector["state"]);
        if (status["tasks"] is JsonArray { Count: 0 } tasks)
            tasks.Add(new JsonObject
            {
                ["id"] = 0,
                ["state"] = Text(connector["state"]),
                ["worker_id"] = Text(connector["worker_id"]),
                ["trace"] = null,
            });
        return status;
    }

    private static bool IsWrong(JsonNode status) => WrongResults.In(status["findings"]).Count > 0;

    private static void Print(JsonArray states)
    {
        if (states.Count == 0)
            Console.WriteLine("The server has no connectors; add one with 'millrace server --connector FILE'.");
        foreach (var state in states)
        {
            var health = IsWrong(state!) ? ", unhealthy" : "";
            Console.WriteLine($"{state!["name"]}: {state["connector"]!["state"]}{health}");
            if (state["failure"] is { } failure)
                PrintCause(Text(failure["problem"]), Text(failure["cure"]));
            else if (state["tasks"]![0]!["trace"] is { } trace && ReleasedTexts.FailureOf($"{trace}") is var cause)
                PrintCause(cause.Problem, cause.Cure);
            if (state["gaps"] is JsonObject { Count: > 0 } gaps)
                Line("gaps found", string.Join(", ", gaps.Select(gap => gap.Key)));
            foreach (var finding in state["findings"] as JsonArray ?? [])
                PrintFinding(finding!);
            Line("snapshot", state["snapshot"]);
            if (state["source"] is { } source)
            {
                var hasSlot = Text(source["slot"]).Length > 0;
                Line("position", $"{source["position"]}, "
                    + (hasSlot || Text(source["lag_bytes"]) != "0" ? $"{Size(source["lag_bytes"])} and " : "")
                    + $"{Seconds(source["lag_seconds"])} behind the database");
                Line("last commit", source["last_commit"]);
                Line("WAL retained", !hasSlot ? null
                    : $"{Size(source["retained_wal_bytes"])} for slot {source["slot"]} ({source["wal_status"]})"
                    + (source["safe_wal_bytes"] is { } safe ? $", {Size(safe)} more until it is invalidated" : ""));
                Line("held by", source["pinned_by"]);
            }
            var topics = state["topics"]!.AsArray();
            if (topics.Count == 0)
                continue;
            var width = topics.Max(t => Name(t!).Length);
            Console.WriteLine(
                $"  {"TABLE".PadRight(width)} {"COMMITTED",12} {"LAG ROWS",10} {"BYTES",10} {"SECONDS",8}");
            foreach (var topic in topics)
                Console.WriteLine($"  {Name(topic!).PadRight(width)} {topic!["committed"],12} {topic["lag_rows"],10} "
                    + $"{Size(topic["lag_bytes"]),10} {Seconds(topic["lag_seconds"]),8}");
        }
    }

    private static void PrintCause(string problem, string fix)
    {
        Lines("why", problem);
        if (fix.Length > 0)
            Lines("", $"  Fix: {fix}");
    }

    private static void PrintFinding(JsonNode finding)
    {
        if (WrongResults.IsUnhealthy(finding))
            Lines("wrong", WrongResults.LinesOf(finding));
        else
            Lines(Text(finding["is_accepted"]) == "true" ? "accepted" : "warning",
                $"{finding["name"]}: {finding["problem"]}", $"To fix it: {finding["cure"]}");
    }

    private static void Line(string name, JsonNode? value)
    {
        if (value is not null)
            Lines(name, $"{value}");
    }

    /// <summary>A line break inside a text may be part of a table's name, so it is shown as the log shows it.</summary>
    private static void Lines(string name, params IEnumerable<string> texts)
    {
        foreach (var (i, text) in texts.Index())
            Console.WriteLine($"  {(i == 0 ? name : ""),-12} {text.ReplaceLineEndings(" | ")}");
    }

    /// <summary>The table's name, or the topic's if the topic has no table.</summary>
    private static string Name(JsonNode topic) => TerminalText.Line(Text(topic["table"] ?? topic["topic"]));

    private static string Text(JsonNode? value) => value?.ToString() ?? "";

    private static string Seconds(JsonNode? value) =>
        string.Create(CultureInfo.InvariantCulture, $"{value?.GetValue<double>() ?? 0:0.0} s");

    private static string Size(JsonNode? value) => TextTable.Size(value?.GetValue<double>() ?? 0);
}
