using System.Text.RegularExpressions;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Status;
using static Millrace.Pipelines.Control.PipelineProperties;

namespace Millrace.Pipelines.Control;

/// <summary>Checks a request for a pipeline, and carries it out if no check finds an error.</summary>
internal sealed partial class PipelineSetup(IConnectors connectors, PipelineRequest request)
{
    private readonly DatabaseUrl _source = DatabaseUrl.Parse("source", request.Source, request.SourcePassword);
    private readonly DatabaseUrl _target = DatabaseUrl.Parse("target", request.Target, request.TargetPassword);

    private CaptureSetup Captures => new(connectors, _source, request, CaptureReader.Pipeline);

    private PipelineMigrations Migrations => new(connectors, _source, _target, request);

    /// <summary>Whether the target gets the source's own definitions, or else the sink creates the tables.</summary>
    private bool CopiesSchema => (_source.HasCatalog && _target.HasCatalog) || (_source.IsMongo && _target.IsMongo);

    public async Task<PipelinePlan> RunAsync(bool isDryRun, CancellationToken cancellation)
    {
        if ($"{_source}" == $"{_target}")
            throw new ConnectorException("the source and the target are one database", "give another target");
        if (await ExistingAsync(cancellation) is not { } existing)
            return await CreateAsync(isDryRun, cancellation);
        request.CheckLimits();
        if (!isDryRun)
        {
            await UpdatePasswordsAsync(existing, cancellation);
            await Migrations.UpdateAsync(existing.Name);
        }
        return new PipelinePlan(existing.Name, Exists: true);
    }

    private async Task<PipelinePlan> CreateAsync(bool isDryRun, CancellationToken cancellation)
    {
        if (request.SkipMigrations.Count > 0)
            throw new ConnectorException("a new pipeline has no migration to skip", "remove --skip-migration");
        var shared = await Captures.FindSharedAsync(needsCascades: Migrations.AppliesCascades, cancellation);
        var name = ChooseName(needsCapture: shared is null);
        PipelineException.ThrowIf(connectors.Authorize(OfSession(name, _target)));
        var prefix = shared?.TopicPrefix ?? name;
        var source = OfSource(prefix, _source, request).Concat(Migrations.OfSource()).ToDictionary();
        var sourceConfig = Captures.Admit(source);
        var survey = await Captures.SurveyAsync(sourceConfig, cancellation);
        var sink = SinkOf(name, prefix, survey.Selected);
        var sinkConfig = connectors.Resolve(sink).Config;
        var schema = await PlanAsync(sourceConfig, sinkConfig, survey.Selected, cancellation);
        var lacksKey = survey.Selected.Exists(table => !table.HasKey);
        List<Finding> found =
        [
            .. survey.All(), .. schema.Findings,
            .. shared is null ? await Captures.CheckAsync(sourceConfig, lacksKey, cancellation)
                : await Captures.CheckSharedAsync(sourceConfig, cancellation),
        ];
        Migrations.PlanCascades(schema, found);
        if (!CopiesSchema && _target.IsRelational && found.TrueForAll(finding => finding.Severity == Severity.Hint))
        {
            var fromEvents = await PlanFromEventsAsync(sourceConfig, sinkConfig, survey.Selected, cancellation);
            schema.Before.AddRange(fromEvents.Before);
            found.AddRange(fromEvents.Findings);
        }
        var plan = new PipelinePlan(name, Exists: false)
        {
            Findings = found.ConvertAll(
                it => new PipelineFinding(it.Name, it.Severity != Severity.Hint, it.Problem, it.Cure)),
            Tables = survey.Selected.ConvertAll(table => table.FullName),
            Before = schema.Before,
            After = schema.After,
            Connectors = [Secrets.Hide(source), Secrets.Hide(sink)],
            SharedCapture = shared?.Name,
        };
        if (isDryRun || plan.Findings.Any(finding => finding.IsError))
            return plan;

        // Each step can be repeated, and the sink, which makes the pipeline exist, comes last.
        var rows = survey.Selected.ToDictionary(table => table.FullName, table => table.EstimatedRows);
        (sink[Stage], sink[Rows], sink[Statements]) = (Copying, $"{rows.Values.Sum()}", Encode(schema.After));
        if (schema.Before.Count > 0)
            await CopierOf(connectors.Plugins, sinkConfig)
                .CreateAsync(sinkConfig, schema.Before, CancellationToken.None);
        if (shared is null)
            PipelineException.ThrowIf(await connectors.PutAsync(source["name"], source, TargetState.Started));
        else
            await Migrations.AddAsync(shared.Name, Migrations.OfSource());
        PipelineException.ThrowIf(await connectors.PutAsync(name, sink, TargetState.Started));
        return plan;
    }

    private static bool HasSchemas(List<SurveyedTable> tables) => tables.DistinctBy(table => table.Schema).Count() > 1;

    private Dictionary<string, string> SinkOf(string name, string prefix, List<SurveyedTable> tables)
    {
        var sink = OfSink(name, prefix, _source, _target, HasSchemas(tables));
        if (((SinkPlugin)connectors.Plugins.Of(sink)).Sink.HoldsTransactions(connectors.Resolve(sink).Config))
            sink[SinkProperties.Transactions] = $"{prefix}.transaction";
        return sink.UnionBy(Migrations.OfSink(), property => property.Key).ToDictionary();
    }

    /// <summary>Plans and checks the target.</summary>
    private async Task<SchemaPlan> PlanAsync(
        ConnectorConfig source, ConnectorConfig sink, List<SurveyedTable> tables, CancellationToken cancellation)
    {
        var plugin = (SinkPlugin)connectors.Plugins.Of(sink.Given);
        var plan = !CopiesSchema ? new SchemaPlan() : await CopierOf(connectors.Plugins, sink)
            .PlanAsync(PairOf(connectors.Plugins, source, sink), cancellation);
        var own = (await plugin.PreflightAsync(sink, connectors.BootstrapServers, cancellation))
            .Where(it => it.Name is not ("topic_missing" or "foreign_keys_and_triggers" or "source_not_exact"))
            .Select(it => it.Name == "target" ? it with { Problem = $"cannot use the target: {it.Problem}" } : it)
            .ToList();
        plan.Findings.AddRange(own);
        if (CopiesSchema)
            return plan;
        var checks = new SinkTables(_source, _target, tables);
        var hasSchemas = HasSchemas(tables);
        plan.Findings.AddRange(checks.Warnings());
        if (own.TrueForAll(finding => finding.Severity == Severity.Hint))
            plan.Findings.AddRange(await checks.CheckEmptyAsync(
                plugin.Sink, sink, table => RoutedName(_target, table, hasSchemas), cancellation));
        return plan;
    }

    /// <summary>A collection has no columns before its first document, so only its table's name is known.</summary>
    private async Task<SchemaPlan> PlanFromEventsAsync(
        ConnectorConfig source, ConnectorConfig sink, List<SurveyedTable> tables, CancellationToken cancellation)
    {
        var hasSchemas = HasSchemas(tables);
        var qualifier = _source.HasCatalog ? 0 : _source.Database.Length + 1; // SQL Server's names have three parts.
        var routed = _source.IsMongo
            ? tables.Select(it => new TableShape(it.FullName, it.Name, RoutedName(_target, it, hasSchemas), null, []))
            : (await new CaptureProbe(connectors, source).TablesAsync(cancellation)).Join(
                tables, shape => shape.FullName[qualifier..], table => table.FullName,
                (shape, table) => shape with { Topic = RoutedName(_target, table, hasSchemas) });
        return await RelationalCopierOf(connectors.Plugins, sink).PlanFromEventsAsync(sink, routed, cancellation);
    }

    /// <summary>The pipeline that the request continues; null if the request is for a new one.</summary>
    private async Task<PipelineStatus?> ExistingAsync(CancellationToken cancellation)
    {
        var all = new PipelineStates(connectors).All();
        if (all.Find(it => it.Source == $"{_source}" && it.Target == $"{_target}"
            && (request.Name is null || request.Name == it.Name)) is not { } found)
            return null;
        if (!await Captures.IsSameAsync(found.Capture, cancellation))
            throw new PipelineException(RefusalKind.Conflict,
                $"pipeline {found.Name} copies between these databases with other tables, masks, user or TLS settings",
                "give the options that it was created with, or another --name for further tables");
        if (await ChangedInTargetAsync(found.Name, cancellation) is { } property)
            throw new PipelineException(RefusalKind.Conflict,
                $"pipeline {found.Name} has another user or other parameters in its target's URL",
                $"give the URL that it was created with, or first change {property} of connector {found.Name}");
        if (await ChangedStorePasswordAsync(found.Capture, cancellation) is { } password)
            throw new PipelineException(RefusalKind.Conflict,
                $"pipeline {found.Name} has another {TlsFiles.PasswordName} in its source's URL",
                $"give the URL that it was created with, or first change {password} of connector {found.Capture}");
        return found;
    }

    /// <summary>The property of a key's or store's password to which the source's URL gives another value.</summary>
    private async Task<string?> ChangedStorePasswordAsync(string capture, CancellationToken cancellation)
    {
        if (_source.Files.Password is not { Length: > 0 } password)
            return null;
        var shown = connectors.Properties(capture)!;
        var resolved = (await connectors.ConfigAsync(capture, cancellation)).Given;
        return StorePasswords.FirstOrDefault(property =>
            shown.TryGetValue(property, out var value) && value != password && resolved[property] != password);
    }

    /// <summary>A property of the sink to which the target's URL gives another value; null if there is none.</summary>
    private async Task<string?> ChangedInTargetAsync(string pipeline, CancellationToken cancellation)
    {
        var shown = connectors.Properties(pipeline)!;
        var resolved = (await connectors.ConfigAsync(pipeline, cancellation)).Given;
        var wanted = OfSink(pipeline, prefix: "", _source, _target, hasSchemas: false);
        var ofUrl = OfSession(pipeline, _target).Keys.Except([SinkProperties.TopicsRegex.Name]);
        return ofUrl.Except(_target.IsMongo ? [] : [TargetPasswordOf(_target)]).FirstOrDefault(property =>
            wanted[property] != shown.GetValueOrDefault(property)
            && WithoutPassword(wanted[property]) != WithoutPassword(resolved.GetValueOrDefault(property, "")));

        static string WithoutPassword(string value) => PasswordInUrl().Replace(value, "@");
    }

    private async Task UpdatePasswordsAsync(PipelineStatus pipeline, CancellationToken cancellation)
    {
        var ofTarget = TargetPasswordOf(_target);
        if (_source.Password.Length > 0)
            await UpdateAsync(pipeline.Capture, SourcePasswordOf(_source), _source.Password);
        if (_target.Password.Length > 0)
            await UpdateAsync(pipeline.Name, ofTarget, OfSession(pipeline.Name, _target)[ofTarget]);

        // A working password is never replaced, so that a typing error does not stop a pipeline.
        async Task UpdateAsync(string connector, string property, string password)
        {
            var stored = await connectors.ConfigAsync(connector, cancellation);
            if (stored.Given.GetValueOrDefault(property) == password)
                return;
            var properties = new Dictionary<string, string>(stored.Given) { [property] = password };
            PipelineException.ThrowIf(connectors.Authorize(properties));
            var changed = connectors.Resolve(properties);
            var found = await connectors.Plugins.Of(stored.Given)
                .PreflightAsync(changed.Config, connectors.BootstrapServers, cancellation);
            if (found.FirstOrDefault(it => it.Name is "refused" or "unreachable" or "target") is { } refused)
                throw new ConnectorException(refused.Problem, "give the right password, or none to use the stored one");
            PipelineException.ThrowIf(
                await connectors.PatchAsync(connector, new Dictionary<string, string?> { [property] = password }, []));
        }
    }

    private string ChooseName(bool needsCapture)
    {
        var taken = connectors.States.Select(connector => connector.Name).ToHashSet();
        if (request.Name is { } given)
        {
            if (!ValidName().IsMatch(given))
                throw new ConnectorException("the pipeline's name is not valid",
                    "use up to 40 lower-case letters, digits, _ and -, and begin with a letter or digit");
            return IsFree(given) ? given : throw new PipelineException(RefusalKind.Conflict,
                $"the name {given} is taken by another pipeline or connector", "give another --name");
        }

        return CaptureSetup.FreeName(_source.Database, fallback: "copy", IsFree);

        bool IsFree(string name) => !taken.Contains(name) && (!needsCapture || Captures.IsFree(name));
    }

    [GeneratedRegex(@"\A[a-z0-9][a-z0-9_-]{0,39}\z")]
    private static partial Regex ValidName();

    [GeneratedRegex("(?<=//[^:@/]*):[^@/]*@")]
    private static partial Regex PasswordInUrl();
}
