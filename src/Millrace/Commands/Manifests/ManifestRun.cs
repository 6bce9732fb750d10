using System.Text.Json;
using Millrace.Commands.Answers;
using Millrace.Commands.ConnectApi;
using Millrace.Web.Manifests;

namespace Millrace.Commands.Manifests;

/// <summary>One run of plan or apply. Text is printed as the steps begin, and a document at the end.</summary>
internal sealed class ManifestRun(RestCall call, Answer answer, ManifestFile file, bool deletes)
{
    private const int MaxNames = 20;

    private readonly TextWriter _text = answer.IsText ? Console.Out : TextWriter.Null;
    private readonly List<FileError> _errors = file.Errors;
    private readonly List<ManifestStep> _steps = [];
    private ManifestPlan? _plan;
    private int _applied;

    public async Task<int> PlanAsync(bool failsOnChange)
    {
        if (_errors.Count > 0)
            return Refuse();
        var response = await call.SendJsonAsync(HttpMethod.Post, PathOf("plan"), file.Json);
        Take(response.Deserialize<ManifestPlan>(Answer.Json)!);
        if (_errors.Count > 0)
            return Refuse();
        _steps.ForEach(Write);
        return Finish(Total("to make"), failsOnChange && _steps.Count > 0 ? ExitCode.Failure : ExitCode.Success);
    }

    public async Task<int> ApplyAsync()
    {
        if (_errors.Count > 0)
            return Refuse();
        try
        {
            await foreach (var line in call.PostForLinesAsync(PathOf("apply"), file.Json))
            {
                if (_plan is null)
                    Take(line.Deserialize<ManifestPlan>(Answer.Json)!);
                else
                    Take(line.Deserialize<StepResult>(Answer.Json)!);
                if (_errors.Count == 0 && _applied < _steps.Count)
                    Write(_steps[_applied]);
            }
        }
        catch (IOException lost)
        {
            Console.Error.WriteLine($"The connection to the server was lost: {lost.Message}");
        }

        if (_plan is { Errors.Count: > 0 })
            return Refuse();
        return _plan is not null && _applied == _steps.Count ? Finish(Total("made"), ExitCode.Success) : Finish(
            $"Stopped after {_applied} of {_steps.Count} changes. The same command makes the rest.", ExitCode.Failure);
    }

    private static string Listed(IReadOnlyList<string> names) => string.Join(", ", names.Take(MaxNames))
        + (names.Count > MaxNames ? $" and {names.Count - MaxNames} more, which --json lists" : "");

    private string PathOf(string verb) => $"manifest/{verb}?delete={deletes}";

    private string Total(string state) =>
        _steps.Count switch { 0 => "No changes.", 1 => $"1 change {state}.", var count => $"{count} changes {state}." };

    private void Take(ManifestPlan plan)
    {
        _plan = plan;
        _steps.AddRange(plan.Steps);
        _errors.AddRange(plan.Errors.Select(file.Locate));
    }

    private void Take(StepResult result)
    {
        WriteDetails(result.Warnings.Select(warning => $"warning: {warning}"));
        _steps[_applied] = _steps[_applied] with { Warnings = [.. _steps[_applied].Warnings, .. result.Warnings] };
        _errors.AddRange(result.Errors.Select(file.Locate));
        _applied += _errors.Count == 0 ? 1 : 0;
    }

    private void Write(ManifestStep step)
    {
        _text.WriteLine($"{$"{step.Action}".ToLowerInvariant()} {step.Kind} {step.Name}");
        WriteDetails(step.Changes);
        if (step.Copies.Count > 0)
            WriteDetails($"copies: {Listed(step.Copies)}");
        if (step.Rebuilds.Count > 0)
            WriteDetails($"computes again: {Listed(step.Rebuilds)}");
        WriteDetails(step.Warnings.Select(warning => $"warning: {warning}"));
    }

    private void WriteDetails(params IEnumerable<string> details)
    {
        foreach (var line in details.SelectMany(detail => detail.Split('\n')))
            _text.WriteLine($"  {line}");
    }

    private int Refuse() => Finish(
        "Nothing was changed.", _plan?.Errors.Any(it => it.IsDenial) == true ? ExitCode.NotAllowed : ExitCode.Usage);

    private int Finish(string summary, int code)
    {
        var undeclared = (_plan?.Undeclared ?? []).Select(it => new { it.Kind, it.Name }).ToList();
        answer.Show(new { Steps = _steps, Applied = _applied, Undeclared = undeclared, Errors = _errors }, text =>
        {
            _errors.ForEach(error => Failure.Lines($"{error}", code));
            if (undeclared.Count > 0 && _errors.Count == 0)
                text.WriteLine("Not in the file, and kept without --delete: "
                    + Listed(undeclared.ConvertAll(it => $"{it.Kind} {it.Name}")));
            text.WriteLine(summary);
        });
        return code;
    }
}
