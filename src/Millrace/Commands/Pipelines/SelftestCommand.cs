using System.CommandLine;
using Millrace.Commands.Answers;
using Millrace.Configuration;
using Millrace.Connect;
using Millrace.Connect.Addresses;
using Millrace.Pipelines.Selftests;
using static Millrace.Commands.Pipelines.DefinitionOptions;

namespace Millrace.Commands.Pipelines;

/// <summary><c>millrace pipeline selftest</c>: tests a service as a target, without a source or a server.</summary>
internal sealed class SelftestCommand
{
    private readonly Argument<string> _url = new("target") { Description = "The URL, as for 'millrace replicate'." };
    private readonly Option<string?> _passwordFile = PasswordFile(ConnectionString.Target);
    private readonly Option<bool> _json = Flag("--json", "The same as --output json.");
    private readonly Option<AnswerForm> _output = Answer.Option(AnswerForm.Table, AnswerForm.Json, AnswerForm.Yaml);

    public static Command Create() => new SelftestCommand().Build();

    private static string LineOf(StepResult step) =>
        $"{(step.Outcome == StepOutcome.Failed ? "FAILED" : $"{step.Outcome}".ToLowerInvariant()),-7} "
        + $"{step.Seconds,5:0.0} s  {step.Name}{(step.Detail is null ? "" : $": {Answer.Line(step.Detail)}")}";

    private static void WriteEnd(SelftestReport report, TextWriter text)
    {
        foreach (var warning in report.Warnings)
            text.WriteLine($"warning: {Answer.Line(warning)}");
        var counts = report.Steps.CountBy(step => step.Outcome).OrderBy(count => count.Key)
            .Select(count => $"{count.Value} {count.Key}".ToLowerInvariant());
        text.WriteLine($"{report.Target}: {string.Join(", ", counts)}");
    }

    private DocumentedCommand Build()
    {
        var command = new DocumentedCommand("selftest",
            "Test a service as a target, in scratch tables that are removed afterwards. The exit code is 1 if a step "
            + "fails.", "millrace pipeline selftest postgresql://loader@db2/shop")
        {
            _url, _passwordFile, _json, _output,
        };
        command.SetAction((result, _) => Failure.RunAsync(() => RunAsync(result)));
        return command;
    }

    private async Task<int> RunAsync(ParseResult result)
    {
        var form = result.GetValue(_json) ? AnswerForm.Json : result.GetValue(_output);
        var test = NewTest(result, steps: form == AnswerForm.Table ? Console.Out : TextWriter.Null);
        using var stop = new StopSignal();
        Console.Error.WriteLine($"The test uses only the {test.Place}, and removes what it creates.");
        await using var stopping = stop.Token.Register(() => Console.Error.WriteLine("Stopping, and cleaning up."));
        var report = await test.RunAsync(stop.Token);
        new Answer(form, Console.Out).Show(report, text => WriteEnd(report, text));
        return report.Passed ? ExitCode.Success : ExitCode.Failure;
    }

    private Selftest NewTest(ParseResult result, TextWriter steps)
    {
        var url = result.GetValue(_url);
        var password = Password(ConnectionString.Target, url, result.GetValue(_passwordFile));
        try
        {
            return new Selftest(Plugins.All, Completed(ConnectionString.Target, url, password) ?? "", password)
            {
                Ended = step => steps.WriteLine(LineOf(step)),
            };
        }
        catch (ConnectorException wrong)
        {
            throw new UsageException(wrong.Message);
        }
    }
}
