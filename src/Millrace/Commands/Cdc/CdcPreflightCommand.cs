using System.CommandLine;
using Millrace.Commands.Answers;
using Millrace.Configuration;
using Millrace.Connect;

namespace Millrace.Commands.Cdc;

/// <summary>
/// <c>millrace cdc preflight [CONNECTOR] --KEY VALUE ...</c>: checks whether a connector would start, and prints the
/// fixes if not.
/// </summary>
internal static class CdcPreflightCommand
{
    public static Command Create()
    {
        var connector = new Argument<string?>("connector")
        {
            Description = GivenConnector.Description,
            Arity = ArgumentArity.ZeroOrOne,
        };
        var output = Answer.Option();
        var options = new ConnectorOptions();
        var command = new DocumentedCommand(
            "preflight", "Check everything that a source needs of its database, or a sink of its topics and target, "
            + "without changing anything, and print the fix for each finding. The exit code is 0 if it would start, "
            + "1 if not. Takes the options of 'millrace cdc postgres' and of the other sources too.",
            "millrace cdc preflight shop.properties", "millrace cdc preflight sink.properties")
        {
            connector, GivenConnector.ServerFile, output,
        };
        options.AddTo(command);
        command.SetAction((result, cancelled) => Failure.RunAsync(async () =>
        {
            var config = options.Config(result, result.GetValue(connector) is { } given
                ? await GivenConnector.PropertiesAsync(result, given, cancelled)
                : CdcCommand.Defaults);
            var findings = await Plugins.All.Of(config.Given).PreflightAsync(
                GivenConnector.BesideStoredSources(result, config), config.BootstrapServers!, cancelled);
            var isReady = findings.All(f => f.Severity == Severity.Hint);
            var answer = new Answer(result.GetValue(output), Console.Out);
            if (result.GetValue(output) == AnswerForm.Name)
                answer.Show(findings);
            else
                answer.Show(new { Ready = isReady, Findings = findings }, text =>
                {
                    FindingText.Write(text, findings);
                    text.WriteLine(isReady ? "The connector would start." : "The connector would not start: "
                        + $"{findings.Count(finding => finding.Severity != Severity.Hint)} to fix.");
                });
            return isReady ? ExitCode.Success : ExitCode.Failure;
        }));
        return command;
    }
}
