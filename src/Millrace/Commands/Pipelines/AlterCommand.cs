using System.CommandLine;
using Millrace.Pipelines.Definitions;
using static Millrace.Commands.Pipelines.DefinitionOptions;

namespace Millrace.Commands.Pipelines;

/// <summary><c>millrace pipeline alter</c>: changes a pipeline's definition.</summary>
internal sealed class AlterCommand
{
    private readonly PipelineServer _server = new();
    private readonly DefinitionOptions _definition = new(changes: true);
    private readonly Argument<string> _name = new("pipeline") { Description = "The pipeline's name." };
    private readonly Option<string?> _source = Text("--source", "URL", "The source's new address or login.");
    private readonly Option<string?> _target = Text("--target", "URL", "The target's, or another target.");
    private readonly Option<bool> _dryRun = Flag("--dry-run", "Print the checks and the plan, and change nothing.");

    public static Command Create() => new AlterCommand().Build();

    private DocumentedCommand Build()
    {
        var command = new DocumentedCommand("alter", "Change a pipeline, and copy only what that needs. What is left "
            + "out stays as it is: --tables replaces its list, the other lists grow, and a flag is ended with =false.",
            "millrace pipeline alter shop --tables accounts,orders,docs --dry-run",
            "millrace pipeline alter shop --source postgresql://app@db3/shop")
        {
            _name, _dryRun, _source, _target,
        };
        _definition.AddTo(command);
        _server.AddTo(command);
        command.SetAction((result, _) => Failure.RunAsync(() => RunAsync(result)));
        return command;
    }

    private Task<int> RunAsync(ParseResult result)
    {
        var (name, isDryRun) = (result.GetRequiredValue(_name), result.GetValue(_dryRun));
        var request = _definition.Read(result, new PipelineRequest(result.GetValue(_source), result.GetValue(_target)));
        return _server.RunOnExistingAsync(result, request, async call =>
        {
            var plan = await new DefinitionRequest(request)
                .SendAsync(call, HttpMethod.Patch, $"{PipelineCall.PathOf(name)}?dry_run={isDryRun}");
            var code = PipelineText.Show(call.Answer, plan, isDryRun);
            return isDryRun ? code : await call.FinishAsync(name);
        });
    }
}
