using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Commands.Answers;
using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Pipelines.Verifying;

namespace Millrace.Commands.ConnectApi;

/// <summary><c>millrace connector offsets|verify|dead-letters|replay</c>.</summary>
internal static class ConnectorDataCommands
{
    /// <summary>A longer report of verify ends with its total.</summary>
    private const int ShortReportLines = 20;

    public static Command Offsets()
    {
        var reset = new Option<bool>("--reset") { Description = "Delete all offsets, so that it starts from scratch." };
        var set = new Option<string?>("--set")
        {
            Description = "Set the offsets in a JSON file, which has the form of -o json.",
            HelpName = "FILE",
        };
        var execute = new Option<bool>("--execute") { Description = "Apply --reset or --set instead of a dry run." };
        var command = new RestCommand("offsets", "Show a connector's offsets, or change those of a stopped one.",
            "millrace connector offsets cache -o json", "millrace connector offsets cache --set offsets.json --execute",
            "millrace connector offsets cache --reset --execute") { reset, set, execute };
        command.Excludes(reset, set);
        var name = command.AddName();
        return command.Does(async call =>
        {
            var path = $"{RestCall.PathOf(call.Value(name)!)}/offsets";
            var wanted = call.Value(set) is { } file ? ReadOffsets(file) : null;
            var isChange = wanted is not null || call.Value(reset);
            if (call.Value(execute) && !isChange)
                throw new UsageException("--execute needs --reset or --set FILE.");
            if (call.Value(execute))
                await call.SendJsonAsync(wanted is null ? HttpMethod.Delete : HttpMethod.Patch, path, wanted);
            var current = await call.SendAsync(HttpMethod.Get, path);
            var shown = call.Value(execute) ? current : wanted ?? current;
            call.Answer.Show(shown, text => new TextTable(text).Write(shown["offsets"]));
            if (isChange && !call.Value(execute))
                Console.Error.WriteLine($"Dry run: --execute {(wanted is null ? "deletes" : "sets")} these offsets.");
            return ExitCode.Success;
        });
    }

    public static Command Verify()
    {
        var source = new Option<bool>("--source")
        {
            Description = "Compare a sink's target with the source database instead of the topics.",
        };
        var named = new Option<string[]>("--source-connector")
        {
            Description = "Like --source, with the tables of this connector. May be repeated.",
            HelpName = "NAME",
        };
        var command = new RestCommand("verify",
            "Compare a sink's target, or a source's tables, with the topics. The exit code is 1 if they differ.",
            "millrace connector verify cache", "millrace connector verify cache --source") { source, named };
        var name = command.AddName();
        return command.Does(async call =>
        {
            var query = (call.Value(named) ?? []).Select(it => $"source_connector={Uri.EscapeDataString(it)}")
                .Concat(call.Value(source) ? ["source=true"] : []);
            var result = await VerifyAsync(call, call.Value(name)!, query);
            var verdict = VerdictOf(result);
            call.Answer.Show(result, text => verdict.Report.ToList().ForEach(text.WriteLine));
            return verdict.IsEqual ? ExitCode.Success : ExitCode.Failure;
        });
    }

    /// <param name="query">The request's parameters, each with its value.</param>
    public static Task<JsonNode> VerifyAsync(RestCall call, string connector, IEnumerable<string> query) =>
        call.SendAsync(HttpMethod.Post, $"{RestCall.PathOf(connector)}/verify?{string.Join('&', query)}".TrimEnd('?'));

    /// <summary>The result of <see cref="VerifyAsync"/> with its lines for people.</summary>
    public static PipelineVerdict VerdictOf(JsonNode result)
    {
        var lines = result["report"]!.AsArray().Select(line => TerminalText.Line($"{line}")).ToList();
        if (lines.Count > ShortReportLines)
            lines.Add($"In all, {result["differences"]} differ or cannot be judged.");
        if (result["omitted_lines"]!.GetValue<long>() is > 0 and var omitted)
            lines.Insert(0, $"({omitted} earlier lines are omitted)");
        return new PipelineVerdict(result["differences"]!.GetValue<long>() == 0, lines);
    }

    public static Command DeadLetters()
    {
        var max = new Option<int>("--max")
        {
            Description = "The number of dead letters to show.",
            HelpName = "N",
            DefaultValueFactory = _ => 100,
        };
        var command = new RestCommand("dead-letters", "List a sink's dead letters with their cause, newest first.",
            "millrace connector dead-letters cache --max 10") { max };
        var name = command.AddName();
        return command.Does(async call =>
        {
            var letters = (await call.SendAsync(HttpMethod.Get,
                $"{RestCall.PathOf(call.Value(name)!)}/dead-letters?max={call.Value(max)}"))["dead_letters"]!.AsArray();
            call.Answer.Show(letters, text => new TextTable(text).Write(new JsonArray([.. letters.Select(letter =>
                new JsonObject(letter!.AsObject().Where(field => field.Key is not ("key" or "value"))
                    .Select(field => KeyValuePair.Create(field.Key, field.Value?.DeepClone()))))])));
            return ExitCode.Success;
        });
    }

    public static Command Replay()
    {
        var topic = new Option<string?>("--topic")
        {
            Description = "Replay only the dead letters that came from this topic.",
            HelpName = "TOPIC",
        };
        var command = new RestCommand("replay",
            "Write a sink's dead letters to its target again. The exit code is 1 if some fail again.",
            "millrace connector replay cache", "millrace connector replay cache --topic shop.public.orders") { topic };
        var name = command.AddName();
        return command.Does(async call =>
        {
            var query = call.Value(topic) is { } only ? $"?topic={Uri.EscapeDataString(only)}" : "";
            var result = await call.SendAsync(HttpMethod.Post, $"{RestCall.PathOf(call.Value(name)!)}/replay{query}");
            call.Answer.Show(result);
            return result["failed"]!.GetValue<long>() == 0 ? ExitCode.Success : ExitCode.Failure;
        });
    }

    /// <exception cref="UsageException">The file is not a list of offsets.</exception>
    private static JsonNode ReadOffsets(string path)
    {
        const string Form = "{\"offsets\": [{\"partition\": {...}, \"offset\": {...}}]}";
        try
        {
            var json = JsonNode.Parse(
                PropertiesFile.Read(path), documentOptions: new() { AllowDuplicateProperties = false });
            return json is JsonObject members && members["offsets"] is JsonArray offsets
                && offsets.All(offset => offset is JsonObject)
                ? json : throw new UsageException($"{path}: write the offsets as {Form}.");
        }
        catch (JsonException wrong)
        {
            throw new UsageException($"{path}:{wrong.LineNumber + 1}: invalid JSON. Write the offsets as {Form}.");
        }
    }
}
