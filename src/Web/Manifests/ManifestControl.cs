using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines;
using Millrace.Pipelines.Definitions;
using Millrace.Protocol;
using Millrace.Streams.Values;

namespace Millrace.Web.Manifests;

/// <summary>
/// Exports, plans and applies a file with one user's rights. Single use.
/// 1. All steps are checked before the first one runs.
/// 2. Nothing is stored about a file, so the plan after an interruption has the steps that are left.
/// </summary>
internal sealed partial class ManifestControl
{
    private readonly ManifestScope _scope;
    private readonly DeclaredTopics _topics;
    private readonly DeclaredViews _views;
    private readonly Dictionary<Section, ISectionControl> _sections;
    private readonly List<(Declaration Subject, ManifestStep Step)> _steps = [];
    private readonly List<ManifestError> _errors = [];

    public ManifestControl(ManifestScope scope)
    {
        _scope = scope;
        _sections = new()
        {
            [ManifestFormat.Topics] = _topics = new DeclaredTopics(scope),
            [ManifestFormat.Pipelines] = new DeclaredPipelines(scope),
            [ManifestFormat.Sources] = new DeclaredSources(scope),
            [ManifestFormat.Connectors] = new DeclaredConnectors(scope),
            [ManifestFormat.Views] = _views = new DeclaredViews(scope),
            [ManifestFormat.Sinks] = new DeclaredSinks(scope),
        };
    }

    public async Task<object> ExportAsync() =>
        new { File = ManifestExport.Of(await ListAsync(ManifestFormat.Sections)), _scope.Warnings };

    public async Task<ManifestPlan> PlanAsync(JsonObject json, bool deletes)
    {
        var file = Read(json);
        if (_errors.Count > 0)
            return new([], [], _errors);
        _scope.Session.FileDefaults = _scope.Rehearsal.FileDefaults = Compatibility.Find(file.Defaults ?? "");
        var undeclared = new List<ManifestStep>();
        foreach (var change in ManifestDifference.Between(await ListAsync(file.Sections), file))
        {
            var isDeletion = change.Action == StepAction.Delete;
            if (isDeletion && change.Subject.Section == ManifestFormat.Topics && _topics.IsUsed(change.Name))
                continue;
            if (isDeletion && !deletes)
                undeclared.Add(new(change.Action, change.Subject.Kind, change.Name));
            else
                await AttemptAsync(change.Subject, () => CheckAsync(change));
        }

        if (_errors.Count == 0)
            CheckResult(file);
        return new(_steps.ConvertAll(it => it.Step), undeclared, _errors);
    }

    /// <summary>Runs one step of the plan for each result that is taken, up to the first error.</summary>
    public async IAsyncEnumerable<StepResult> ApplyAsync()
    {
        foreach (var (subject, step) in _steps.TakeWhile(_ => _errors.Count == 0))
        {
            await AttemptAsync(subject, step.Run);
            yield return new([.. _scope.Warnings.Except(step.Warnings)], _errors);
        }
    }

    private static IEnumerable<ManifestError> ErrorsOf(Declaration subject, Exception failure)
    {
        var isDenial = failure is UnauthorizedAccessException or SqlException { State: SqlState.InsufficientPrivilege }
            or PipelineException { Refusal.Kind: RefusalKind.Forbidden }
            or ClusterException { Code: ErrorCode.TopicAuthorizationFailed or ErrorCode.ClusterAuthorizationFailed };
        var place = subject.Place;
        var ownName = $"{subject.Name}: ";
        var errors = failure switch
        {
            ConfigException wrong => wrong.Problems.Select(it => new ManifestError(PlaceOf(it.Key), it.Message)),
            SqlException wrong => [ErrorOf(place, wrong)],
            ClusterException when failure.Message.StartsWith(ownName, StringComparison.Ordinal) =>
                [new(place, failure.Message[ownName.Length..])],
            _ => [new(place, WithKeys(subject.Section, failure.Message))],
        };
        return errors.Select(
            it => it with { Message = $"{subject.Kind} {subject.Name}: {it.Message}", IsDenial = isDenial });

        FilePlace PlaceOf(string key) => subject.Section.Find(key) is not null ? place.Below(key)
            : place.Below(ManifestFormat.Config.Name, Secrets.ShownKey(key));
    }

    private static ManifestError ErrorOf(FilePlace place, SqlException wrong) => new(
        place with { Offset = place.Offset + wrong.At.Offset },
        (wrong.State == SqlState.SyntaxError ? QuotedString().Replace(wrong.Message, "a string") : wrong.Message)
        + (wrong.Hint is null ? "" : $"\n  Fix: {wrong.Hint}"));

    /// <summary>Puts the file's keys in the place of the options that a message names outside a command.</summary>
    private static string WithKeys(Section section, string message) =>
        PipelineOption.Respell(message, option => section.Find(option.Key) is { } it ? $"the key {it.Name}" : null);

    private Manifest Read(JsonObject json)
    {
        var reader = new ManifestReader(json);
        _errors.AddRange(reader.Errors);
        var declarations = new List<Declaration>();
        foreach (var given in _errors.Count == 0 ? reader.Manifest.Declarations : [])
        {
            try
            {
                declarations.AddRange(given.Section == ManifestFormat.Views ? _views.Split(given) : [given]);
            }
            catch (SqlException wrong)
            {
                _errors.Add(ErrorOf(given.Place with { Offset = 0 }, wrong));
            }
        }

        return reader.Manifest with { Declarations = declarations };
    }

    private async Task<List<Declaration>> ListAsync(IEnumerable<Section> sections)
    {
        var present = new List<Declaration>();
        foreach (var section in sections)
            present.AddRange(await _sections[section].ListAsync());
        return present;
    }

    private async Task CheckAsync(ObjectChange change)
    {
        var section = change.Subject.Section;
        if (change.Present?.Owner is { } owner)
            throw Owned(owner);
        if (await _sections[section].CheckAsync(change) is not { } step)
            return;
        var warnings = step.Warnings.Select(warning => WithKeys(section, warning)).Concat(_scope.Warnings);
        _steps.Add((change.Subject, step with { Warnings = [.. warnings] }));
    }

    /// <summary>Finds what a step does to an object that it is not about.</summary>
    private void CheckResult(Manifest file)
    {
        var ownerOf = _topics.Owners();
        foreach (var topic in file.Declarations.Where(it => it.Section == ManifestFormat.Topics))
            _errors.AddRange(ownerOf(topic.Name) is { } owner ? ErrorsOf(topic, Owned(owner)) : []);
        foreach (var view in _scope.Entries)
        {
            if (_scope.Rehearsal.HarmTo(view.Name) is { } harm)
                _errors.Add(new(new([ManifestFormat.Sources.Name, view.Source ?? ""]),
                    $"view {view.Name} would stop: {harm}\n  Fix: keep what it reads, or change or delete the view"));
        }
    }

    private async Task AttemptAsync(Declaration subject, Func<Task> run)
    {
        _scope.Warnings.Clear();
        try
        {
            await run();
        }
        catch (SqlException missing) when (missing.State == SqlState.UndefinedTable && _errors.Count > 0)
        {
            // The object that has the earlier error may be the one that is missing.
        }
        catch (Exception failure) when (!_scope.Cancellation.IsCancellationRequested) // Each driver has its own.
        {
            _errors.AddRange(ErrorsOf(subject, failure));
        }
    }

    private static ConnectorException Owned(string owner) => new($"it belongs to {owner}", "remove it from the file");

    /// <summary>A syntax error quotes its token, which may be a password.</summary>
    [GeneratedRegex("\"'.*", RegexOptions.Singleline)]
    private static partial Regex QuotedString();
}
