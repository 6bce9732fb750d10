using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Cutover;

/// <summary>
/// Checks and creates the pipeline back to the source, or finds the one that an earlier cutover has paused. Its capture
/// starts at once, so that the pause includes neither its start nor its failure. Single use.
/// </summary>
internal sealed class ReverseSetup(OpenPipeline pipeline, CutoverRequest request, CutoverReport report)
{
    private const string Suffix = "-back";
    private const int MaxStemLength = 35;

    /// <summary>The pipeline still follows the old database, and would undo a correction in the new one.</summary>
    private const string CorrectValues =
        "correct those values in the old database, from which the new one gets them, or remove --reverse";

    private readonly IConnectors _connectors = pipeline.Connectors;
    private readonly StoredPipeline _stored = pipeline.Stored;
    private string? _created;
    private Dictionary<string, string>? _formerSchemas;

    /// <summary>Returns the opposite pipeline's name.</summary>
    public async Task<string> RunAsync(CancellationToken cancellation)
    {
        if (!_stored.Pair.CopiesSchema)
            throw new ConnectorException(
                "--reverse is not possible: this target does not have the source's definitions", "remove the option");
        var name = new PipelineStates(_connectors).All()
            .Find(it => it.Source == _stored.Status.Target && it.Target == _stored.Status.Source)?.Name
            ?? await CreateAsync(cancellation);

        // In a cluster this node may learn late of a new connector.
        while (!_connectors.States.Any(it => it.Name == name))
            await Task.Delay(OpenPipeline.Poll, cancellation);
        using var opposite = await OpenPipeline.OpenAsync(_connectors, name, cancellation);
        if (_created is null)
            await CheckPausedAsync(opposite, cancellation);
        var standby = new CutoverMark(Guid.NewGuid(), CutoverStage.Standby) { Opposite = pipeline.Name };
        await opposite.WriteMarkAsync(standby, cancellation);
        await opposite.PauseAsync();
        await opposite.CapturedAsync(cancellation);
        await TryRowsAsync(opposite, cancellation);
        return name;
    }

    /// <summary>Deletes the pipeline that this has created, unless the cutover has turned the direction.</summary>
    public async Task RemoveUnusedAsync()
    {
        if (_created is not null && (await pipeline.ReadMarkAsync(CancellationToken.None))?.Opposite is null)
            await new PipelineControl(_connectors).DeleteAsync(_created, keepsCapture: false, CancellationToken.None);
    }

    /// <summary>A place has a schema only if both products keep them.</summary>
    private static bool IsAt(string listed, string place) => listed == place || listed.Split('.', 2)[^1] == place;

    private static string? FileOf(UrlScheme scheme, IReadOnlyDictionary<string, string> shown) =>
        shown.GetValueOrDefault(scheme.PasswordProperties[0]) is { } text
        && ConfigReferences.In(text).FirstOrDefault(it => it.Text == text) is { Provider: "file" } file
            ? file.Name + (file.Key is null ? "" : $":{file.Key}") : null;

    private async Task CheckPausedAsync(OpenPipeline opposite, CancellationToken cancellation)
    {
        var remedy = "run " + Remedy.Command("delete", opposite.Name);
        if (await opposite.ReadMarkAsync(cancellation) is not { Stage: CutoverStage.Reversed or CutoverStage.Standby })
            throw new ConnectorException($"pipeline {opposite.Name} copies in the other direction already", remedy);
        var survey = new SourceSurvey(_connectors.Plugins, opposite.Context.Capture);
        var selected = (await survey.NamesAsync(cancellation)).ConvertAll(survey.ListedNameOf);
        var places = (await PlacesAsync(cancellation)).Keys;
        if (selected.Count != places.Count || !places.All(place => selected.Exists(listed => IsAt(listed, place))))
            throw new ConnectorException($"pipeline {opposite.Name} has other tables than {pipeline.Name}", remedy);
        if ((request.ReverseSource ?? request.ReverseTarget) is not null)
            report.Add($"warning: the given URLs have no effect: pipeline {opposite.Name} keeps its logins");
    }

    /// <summary>The new database's rows have all come from the old one, so each must be able to return.</summary>
    private async Task TryRowsAsync(OpenPipeline opposite, CancellationToken cancellation)
    {
        if (opposite.Sink is not ICutoverTarget old)
            return;
        var found = await old.TryRowsAsync(opposite.Context, opposite.Source, cancellation);
        if (found.FindAll(it => it.Severity != Severity.Hint) is [_, ..] errors)
            throw Impossible(errors.Select(error => $"{error.Problem}\n  Fix: {CorrectValues}"));
        report.Add(found.Select(hint => $"note: {hint.Problem}"));
        if (_stored.Definition.Cast.Count > 0)
            report.Add("note: what a --cast has changed in a value, such as a zero date, is not undone on the way "
                + $"back. 'millrace verify {opposite.Name}' names such rows");
    }

    /// <summary>The source's tables by their names in the target.</summary>
    private async Task<Dictionary<string, JournalTable>> PlacesAsync(CancellationToken cancellation) =>
        (await new SourceSurvey(_connectors.Plugins, pipeline.Context.Capture).NamesAsync(cancellation)).ToDictionary(
            table => TargetProperties.PlaceOf(
                _stored.Sink, _stored.Definition.Rules.GetValueOrDefault(table.FullName) ?? new TableRule(table)));

    private async Task<string> CreateAsync(CancellationToken cancellation)
    {
        var (wanted, places) = (Request(), await PlacesAsync(cancellation));
        if (_stored.Pair is { HasDefinitions: true } pair && pair.Source.Name != pair.Target.Name)
            _formerSchemas = FormerTypes.SchemasOf(await pipeline.Source.DescribeAsync(cancellation));
        var plan = await SetUpAsync(wanted, isDryRun: true, cancellation);

        // The new database may have tables of its own, which nothing has compared with the old one.
        wanted = wanted with
        {
            Exclude = [.. plan.Tables.Where(listed => !places.Keys.Any(place => IsAt(listed, place)))],
            Rename = [.. places.Where(it => _stored.Definition.Rules.ContainsKey(it.Value.FullName)
                    || (wanted.LowerCaseNames == true && it.Value.Name.Any(char.IsAsciiLetterUpper)))
                .Select(it => $"{it.Key}={it.Value.Name}")],
        };
        if (wanted.Exclude.Count + wanted.Rename.Count > 0)
            plan = await SetUpAsync(wanted, isDryRun: true, cancellation);
        RequireNoError(plan);
        if (plan.Before.FirstOrDefault(sql => sql.StartsWith("CREATE TABLE ", StringComparison.Ordinal)) is { } other)
            throw new ConnectorException("--reverse is not possible: a table has another name in the old database, "
                + $"so the way back would run {other.Split('\n')[0].TrimEnd(' ', '(')}", "remove the option");

        RequireNoError(await SetUpAsync(wanted, isDryRun: false, cancellation));
        report.Add(plan.Findings.Select(finding => $"warning: on the way back, {finding.Problem}"));
        if (wanted.Exclude.Count > 0)
            report.Add($"warning: these tables of the target are not written back: {NameList.Of(wanted.Exclude)}");
        return _created = plan.Name;
    }

    private static void RequireNoError(PipelinePlan plan)
    {
        if (plan.Findings.Where(finding => finding.IsError).ToList() is [_, ..] errors)
            throw Impossible(errors.Select(error => $"{error.Problem}\n  Fix: {FixOf(error)}"));

        static string FixOf(PipelineFinding error) => error.Name == "values_refused" ? CorrectValues : error.Fix;
    }

    private static PipelineException Impossible(params IEnumerable<string> reasons)
    {
        string[] lines =
        [
            "--reverse is not possible. On the way back, the source is the new database and the target the old one:",
            .. reasons,
            "Nothing was changed. --reverse-source and --reverse-target give the way back other logins.",
        ];
        return new(new ConnectorRefusal(RefusalKind.Invalid, string.Join('\n', lines)));
    }

    private async Task<PipelinePlan> SetUpAsync(PipelineRequest wanted, bool isDryRun, CancellationToken cancellation)
    {
        try
        {
            return await new PipelineSetup(_connectors, wanted, cancellation)
            {
                IsWayBack = true,
                FormerSchemas = _formerSchemas,
            }.RunAsync(isDryRun);
        }
        catch (Exception refused) when (isDryRun && refused is ConnectorException or IOException)
        {
            throw Impossible(refused.Message);
        }
    }

    private PipelineRequest Request()
    {
        // The caller may alter the new connectors, and so must be allowed the same with those that have the passwords.
        PipelineException.ThrowIf(_connectors.Authorize(_stored.Sink) ?? _connectors.Authorize(_stored.Capture));
        var (definition, pair, context) = (_stored.Definition, _stored.Pair, pipeline.Context);
        var (source, target) = (request.ReverseSource, request.ReverseTarget);
        var name = string.Concat(pipeline.Name.Take(MaxStemLength)) + Suffix;
        if (_connectors.States.Any(it => it.Name == name))
            throw new ConnectorException($"--reverse needs the name {name}, which is taken", "delete that connector");
        return new PipelineRequest(
            UrlOf(definition.Target, source, "--reverse-source"), UrlOf(definition.Source, target, "--reverse-target"))
        {
            Name = name,
            SourcePassword = source is null ? PasswordOf(pair.Target, context.Config) : null,
            SourcePasswordFile = source is null ? FileOf(pair.Target, _stored.Sink) : null,
            TargetPassword = target is null ? PasswordOf(pair.Source, context.Capture) : null,
            TargetPasswordFile = target is null ? FileOf(pair.Source, _stored.Capture) : null,
            Adopt = true,
            LowerCaseNames = definition.LowerCaseNames,
            NoTopics = true,
            Compatibility = context.Config.Compatibility.Column.Name,
            AllowDrops = definition.AllowDrops,
            OnDropTable = WithoutKeep(definition.OnDropTable),
            OnDropColumn = WithoutKeep(definition.OnDropColumn),
            OnDropPartition = WithoutKeep(definition.OnDropPartition),
            AllowSourceCode = definition.AllowSourceCode,
            IgnoreCascades = definition.IgnoreCascades,

            // Tables that came from another product have no replica identities yet.
            SetReplicaIdentity = pair.Source.Name == pair.Target.Name ? definition.SetReplicaIdentity
                : pair.Target.KeepsSchemas ? true : null,
        };

        // The former source may be relational, and so unable to keep what is dropped.
        static string? WithoutKeep(string? policy) => policy == DropPolicies.Keep ? DropPolicies.Stop : policy;
    }

    private string UrlOf(KnownDatabase database, string? given, string option)
    {
        if (given is not null)
            return $"{DatabaseUrl.OfTarget(_connectors.Plugins, given)}" == database.Address ? given
                : throw new ConnectorException(
                    $"{option} is another database than the pipeline's", $"give a login to {database.Address}");
        if (database.User is not { } user || database.Parameters.Values.Contains(Secrets.Hidden))
            throw new ConnectorException(
                $"the pipeline has not kept the whole URL of {database.Address}", $"give it with {option}");
        var login = user.Length == 0 ? "" : $"{Uri.EscapeDataString(user)}@";
        var query = string.Join('&', database.Parameters.Select(it => $"{it.Key}={Uri.EscapeDataString(it.Value)}"));
        return string.Join($"://{login}", database.Address.Split("://", 2)) + (query.Length == 0 ? "" : $"?{query}");
    }

    /// <summary>Some connectors have the password only within a URL.</summary>
    private string PasswordOf(UrlScheme scheme, ConnectorConfig config)
    {
        var secret = config.Given.GetValueOrDefault(scheme.PasswordProperties[0], "");
        return secret.StartsWith($"{scheme.Name}://", StringComparison.Ordinal)
            ? DatabaseUrl.OfTarget(_connectors.Plugins, secret).Password : secret;
    }
}
