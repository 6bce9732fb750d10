using System.CommandLine;
using Millrace.Commands.Answers;
using Millrace.Commands.ConnectApi;
using Millrace.Connect.Config;
using static Millrace.Commands.Pipelines.DefinitionOptions;

namespace Millrace.Commands.Manifests;

/// <summary><c>millrace plan</c>, <c>apply</c> and <c>export</c>.</summary>
internal sealed class ManifestCommands
{
    private readonly Argument<string> _file = new("file") { Description = "The YAML or JSON file." };
    private readonly Option<bool> _json = Flag("--json", "The same as --output json.");

    private readonly Option<bool> _delete =
        Flag("--delete", "Also delete what the file lacks, in the sections that it has.");

    public Command Plan()
    {
        var check = Flag("--check", "Exit with 1 if there is a change.");
        var command = new RestCommand("plan", "Check a file, and show what applying it would change and copy.",
            "millrace plan millrace.yaml", "millrace plan millrace.yaml --delete --check")
        {
            _file, _delete, check, _json,
        };
        return command.Does(call => RunOf(call).PlanAsync(call.Value(check)));
    }

    public Command Apply()
    {
        var command = new RestCommand("apply", "Give a server the pipelines, views, connectors and topics of a file.",
            "millrace apply millrace.yaml", "millrace apply millrace.yaml --delete")
        {
            _file, _delete, _json,
        };
        return command.Does(call => RunOf(call).ApplyAsync());
    }

    public Command Export()
    {
        var command = new RestCommand("export", "Print a server's pipelines, views, connectors and topics as a file.",
            "millrace export --http 127.0.0.1:8083")
        {
            _json,
        };
        return command.Does(async call =>
        {
            var export = await call.SendAsync(HttpMethod.Get, "manifest");
            foreach (var warning in export["warnings"]?.AsArray() ?? [])
                Console.Error.WriteLine($"warning: {warning}");
            AnswerOf(call).Show(export["file"], text => YamlText.Write(text, export["file"], hasBlocks: true));
            return ExitCode.Success;
        });
    }

    private Answer AnswerOf(RestCall call) => call.Value(_json) ? new(AnswerForm.Json, Console.Out) : call.Answer;

    private ManifestRun RunOf(RestCall call)
    {
        var path = call.Value(_file) ?? "";
        return new(call, AnswerOf(call), new ManifestFile(path, PropertiesFile.Read(path)), call.Value(_delete));
    }
}
