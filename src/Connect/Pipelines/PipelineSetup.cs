using System.Text.RegularExpressions;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using static Millrace.Connect.Pipelines.PipelineProperties;

namespace Millrace.Connect.Pipelines;

/// <summary>Checks a request for a pipeline, and carries it out if no check finds an error.</summary>
internal sealed partial class PipelineSetup(IConnectors connectors, PipelineRequest request)
{
    private const int MaxStemLength = 36;

    /// <summary>Findings of the connectors that do not apply to a pipeline, or that its own checks repeat.</summary>
    internal static readonly string[] Irrelevant =
    [
        "topic_missing", "toast", "no_key", "no_table", "no_tables", "pattern_without_table", "pattern_without_column",
        "not_capturable", "stats_privilege", "foreign_keys_and_triggers", "position_unknown",
    ];

    private readonly DatabaseUrl _source = DatabaseUrl.Parse("source", request.Source, request.SourcePassword);
    private readonly DatabaseUrl _target = DatabaseUrl.Parse("target", request.Target, request.TargetPassword);

    public async Task<PipelinePlan> RunAsync(bool isDryRun, CancellationToken cancellation)
    {
        if (Existing() is { } existing)
        {
            if (!isDryRun)
                await UpdatePasswordsAsync(existing, cancellation);
            return new PipelinePlan(existing.Name, Exists: true);
        }

        var shared = connectors.Sources().FirstOrDefault(source => IsSameCapture(source.Properties, _source, request));
        var name = ChooseName(needsCapture: shared is null);
        var prefix = shared?.Properties["topic.prefix"] ?? name;
        var (source, sink) = (OfSource(prefix, _source, request), OfSink(name, prefix, _source, _target));
        var (sourceConfig, sinkConfig) = (connectors.Resolve(source).Config, connectors.Resolve(sink).Config);
        var copier = CopierOf(connectors.Plugins, sinkConfig);
        var schema = await copier.PlanAsync(PairOf(connectors.Plugins, sourceConfig, sinkConfig), cancellation);
        var findings = await CheckAsync(schema, shared is null ? sourceConfig : null, sinkConfig, cancellation);
        var plan = new PipelinePlan(name, Exists: false)
        {
            Findings = findings,
            Tables = schema.Tables,
            Before = schema.Before,
            After = schema.After,
            Connectors = [Secrets.Hide(source), Secrets.Hide(sink)],
            SharedCapture = shared?.Name,
        };
        if (isDryRun || findings.Exists(finding => finding.IsError))
            return plan;

        // Each step can be repeated, and the sink, which makes the pipeline exist, comes last.
        (sink[Stage], sink[Rows], sink[Statements]) = (Copying, $"{schema.EstimatedRows}", Encode(schema.After));
        sink[PipelineTables.Property] = PipelineTables.Encode(schema.TableRows);
        await copier.CreateAsync(sinkConfig, schema.Before, CancellationToken.None);
        if (shared is null)
            PipelineException.ThrowIf(await connectors.PutAsync(source["name"], source, TargetState.Started));
        PipelineException.ThrowIf(await connectors.PutAsync(name, sink, TargetState.Started));
        return plan;
    }

    /// <summary>The pipeline that the request continues; null if the request is for a new one.</summary>
    private PipelineStatus? Existing()
    {
        var all = new PipelineStates(connectors).All();
        if (all.Find(it => it.Source == $"{_source}" && it.Target == $"{_target}"
            && (request.Name is null || request.Name == it.Name)) is not { } found)
            return null;
        return connectors.Properties(found.Capture) is { } capture && IsSameCapture(capture, _source, request) ? found
            : throw new PipelineException(RefusalKind.Conflict,
                $"pipeline {found.Name} copies between these databases with other tables, masks, user or TLS settings",
                "give the options that it was created with, or another --name for further tables");
    }

    private async Task UpdatePasswordsAsync(PipelineStatus pipeline, CancellationToken cancellation)
    {
        await UpdateAsync(pipeline.Capture, "database.password", _source.Password);
        await UpdateAsync(pipeline.Name, "connection.password", _target.Password);

        // A working password is never replaced, so that a typing error does not stop a pipeline.
        async Task UpdateAsync(string connector, string property, string password)
        {
            var stored = await connectors.ConfigAsync(connector, cancellation);
            if (password.Length == 0 || stored.Given.GetValueOrDefault(property) == password)
                return;
            var changed = connectors.Resolve(new Dictionary<string, string>(stored.Given) { [property] = password });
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
        var prefixes = connectors.Sources().Select(it => it.Properties.GetValueOrDefault("topic.prefix")).ToHashSet();
        if (request.Name is { } given)
        {
            if (!ValidName().IsMatch(given))
                throw new ConnectorException("the pipeline's name is not valid",
                    "use up to 40 lower-case letters, digits, _ and -, and begin with a letter or digit");
            return IsFree(given) ? given : throw new PipelineException(RefusalKind.Conflict,
                $"the name {given} is taken by another pipeline or connector", "give another --name");
        }

        var stem = string.Concat(_source.Database.ToLowerInvariant().Take(MaxStemLength)
            .Select(c => char.IsAsciiLetterOrDigit(c) ? c : '_')).TrimStart('_') is { Length: > 0 } own ? own : "copy";
        return Enumerable.Range(2, taken.Count * 2).Select(n => $"{stem}-{n}").Prepend(stem).First(IsFree);

        bool IsFree(string name) =>
            !taken.Contains(name) && !(needsCapture && (taken.Contains(CaptureName(name)) || prefixes.Contains(name)));
    }

    /// <param name="source">Null if the capture runs already.</param>
    private async Task<List<PipelineFinding>> CheckAsync(
        SchemaPlan schema, ConnectorConfig? source, ConnectorConfig sink, CancellationToken cancellation)
    {
        List<Finding> found = [.. schema.Findings, .. SelectionFindings(schema)];
        var lacksKey = found.Exists(finding => finding.Name == "table_without_key");
        foreach (var config in new[] { source, sink }.OfType<ConnectorConfig>())
        {
            var own = await connectors.Plugins.Of(config.Given)
                .PreflightAsync(config, connectors.BootstrapServers, cancellation);
            found.AddRange(own
                .Where(it => !Irrelevant.Contains(it.Name) && !(lacksKey && it.Name == "replica_identity"))
                .Select(finding => Reworded(finding, config)));
        }

        if (source is not null)
        {
            using var topics = new PipelineTopics(source, connectors.BootstrapServers);
            if (await topics.NamesAsync(cancellation) is [_, ..] names)
                found.Add(new Finding("topics_exist", "the target would also get the records that these topics "
                    + $"have already: {NameList.Of(names)}", "give another --name, or delete the topics"));
        }
        return found.ConvertAll(it => new PipelineFinding(it.Name, it.Severity != Severity.Hint, it.Problem, it.Cure));
    }

    private IEnumerable<Finding> SelectionFindings(SchemaPlan schema)
    {
        foreach (var name in TableSelection.Unmatched(request.Tables.Concat(request.Exclude), schema.AllTables, 2))
            yield return new Finding("unknown_table", $"'{name}' matches no table of the source",
                $"name a table as TABLE or SCHEMA.TABLE. The source has {NameList.Of(schema.AllTables)}");
        foreach (var name in TableSelection.Unmatched(request.Mask, schema.Columns, 3))
            yield return new Finding("unknown_column", $"the mask '{name}' matches no column of the copied tables",
                "name a column as TABLE.COLUMN or SCHEMA.TABLE.COLUMN");
        if (schema.Tables.Count == 0)
            yield return new Finding("no_tables", "the source has no table to copy that its user can see",
                "check the database's name, --tables and --exclude, and grant SELECT on the tables");
    }

    private Finding Reworded(Finding finding, ConnectorConfig config) => finding.Name switch
    {
        "foreign_key_cascade" when !request.IgnoreCascades => finding with
        {
            Severity = Severity.Error,
            Cure = "if those actions never run, give --ignore-cascades. Otherwise the target would keep those rows "
                + "unchanged: remove the actions from the foreign keys, or leave the table out with --exclude",
        },
        "slot_in_use" or "slot_of_another" or "slot_without_position" => finding with
        {
            Cure = "give another --name. If the pipeline that made the slot is gone, run "
                + $"SELECT pg_drop_replication_slot('{config.Given["slot.name"]}');",
        },
        _ => finding,
    };

    [GeneratedRegex(@"\A[a-z0-9][a-z0-9_-]{0,39}\z")]
    private static partial Regex ValidName();
}
