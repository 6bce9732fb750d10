using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Captures;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Released;
using Millrace.Pipelines.Repairs;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Pipelines.Status;

namespace Millrace.Pipelines.Control;

/// <summary>
/// Changes a pipeline's definition, after all checks have passed. The capture sees what has changed in its selection,
/// and orders the copies itself. Single use.
/// </summary>
internal sealed partial class PipelineChange(
    IConnectors connectors, StoredPipeline stored, PipelineRequest request, CancellationToken cancellation)
{
    private readonly SourceScheme _source = connectors.Plugins.SourceOf(stored.Status.Source);
    private readonly List<Finding> _found = [];
    private readonly List<string> _changes = [];

    /// <summary>The followed tables that leave the selection, or get other columns or masks.</summary>
    private readonly List<string> _reselected = [];
    private PipelineDefinition _wanted = stored.Definition;

    /// <summary>The reader's lists after the change; null if they are the capture's, or do not change.</summary>
    private ReaderSelection? _ownLists;
    private bool _hasOtherSource, _hasOtherTarget, _hasOtherReceiver, _hasOtherTables, _addsTables, _leavesSiblings;

    /// <summary>Whether the request is one for a pipeline, which turns out to exist. That is no consent to replace a
    /// database.</summary>
    public bool IsRepeated { get; init; }

    /// <inheritdoc cref="PipelineControl.SqlReaderOf"/>
    public Func<string, CancellationToken, Task<string?>>? SqlReaderOf { get; init; }

    private TargetProperties Pair => stored.Pair with { Tenancy = Tenancy.Of(stored.Sink) };

    /// <summary>Whether a webhook or a stream gets all rows, although it keeps its position.</summary>
    private bool CopiesAll => CopiesToReceiver || (stored.Definition.Choice.IsPartial && !_wanted.Choice.IsPartial);

    /// <summary>The capture's record when the change began.</summary>
    private CaptureRecord Before => stored.Record;

    /// <summary>The reader's name in that record. Sources in SQL share one until their wishes differ.</summary>
    private string Reader =>
        !stored.IsOfSql || _leavesSiblings || Before.Readers.ContainsKey(stored.Name) ? stored.Name : ReaderLists.Sql;

    public async Task<PipelinePlan> RunAsync(bool isDryRun)
    {
        LostCapture.ThrowIfGone(connectors, stored.Name, stored.Status.Capture);
        var capture = await ConnectorDraft.OfAsync(connectors, stored.Status.Capture, cancellation);
        var sink = await ConnectorDraft.OfAsync(connectors, stored.Name, cancellation);
        TakeRequest();
        var hasOtherSelection = ChangeSelection(capture);
        ChangeTopics(capture);
        await ChangePoliciesAsync(capture, sink);
        var hasOtherLogin = await ChangeSourceAsync(capture);
        await ChangeTargetAsync(sink, capture);
        RequireSameNames(sink);
        var hasOtherRules = await ChangeRulesAsync(capture, sink, hasOtherSelection);
        var changesTables = hasOtherSelection || hasOtherRules || _hasOtherSource || _hasOtherTarget || CopiesAll;
        var plan = new PipelinePlan(stored.Name, Exists: true);
        if ((changesTables || request.ApplySessions > 1) && CheckNeeds(capture, sink) is [_, ..] lacking)
            return plan with { Findings = lacking.ConvertAll(PipelineFinding.Of) };
        _found.AddRange(IdleOptions.Of(request, _wanted, Pair));
        if (changesTables)
            plan = await PlanTablesAsync(plan, capture.ResolveFor(stored.Name), sink.Resolve());
        else if (hasOtherLogin)
            _found.AddRange((await new CaptureChecks(connectors, capture.Resolve()).OfChangedAsync(cancellation))
                .Where(finding => finding.Name != CaptureChecks.CascadeFinding));
        await CheckEventTriggerAsync(capture);
        if (_addsTables)
            EndStoredAdoption(sink);
        if (IsRepeated)
            _found.AddRange(_wanted.KeptBeside(request).Concat(new RuleOptions(request).KeptOf(_wanted.Rules.Values)));
        plan = WithFindings(plan);
        if (isDryRun || plan.Findings.Any(finding => finding.IsError))
            return plan;
        if (_changes.Count + capture.Changes.Count + sink.Changes.Count > 0)
            await StoreAsync(capture, sink);
        await PipelineRepairs.RestartFailedAsync(connectors, stored.Name);
        return plan;
    }

    /// <summary>A table that is left out keeps its rules, which then need nothing.</summary>
    private List<Finding> CheckNeeds(ConnectorDraft capture, ConnectorDraft sink)
    {
        var config = capture.ResolveFor(stored.Name);
        var selection = new TableSelection(config);
        var unused = _wanted.Rules.Keys.Where(table => !selection.Includes(_source.ListedNameOf(config, table)));
        return new TargetChecks(connectors, Pair, sink.Resolve())
            .CheckNeeds(_wanted with { Rules = _wanted.Rules.RemoveRange(unused) }, config);
    }

    private void RequireSameNames(ConnectorDraft sink)
    {
        if (sink.Changes.ContainsKey(TargetProperties.LowerCaseNames) && !_hasOtherTarget)
            throw new ConnectorException("--lower-case-names cannot change once the target has the pipeline's tables",
                "run " + Remedy.Delete(stored.Name) + ", drop the tables that it has created in the target, "
                + "and create it again");
    }

    private void TakeRequest()
    {
        request.Check();
        if (stored.Status.IsStream)
            TopicOptions.CheckStream(request);
        RequireSameTopics();
        RequireKnownMigrations();
        _found.AddRange(IdleAcceptances());
        _wanted = _wanted.With(request);
        if (stored.Status.IsStream)
            TopicOptions.CheckRules(_wanted);
        if (TenancyOptions.Of(_wanted) != TenancyOptions.Of(stored.Definition))
            throw new ConnectorException($"{Tenancy.Options} cannot change, because they identify the rows of "
                + $"pipeline {stored.Name}", "create a pipeline with another --name");
        _wanted.Check();
    }

    /// <summary>A name may be accepted before its finding comes, but a misspelt one would never take effect.</summary>
    private IEnumerable<Finding> IdleAcceptances() =>
        from name in request.Accept.Except(stored.Definition.Accept)
        where !stored.IsOfSql && !stored.Status.Findings.Any(it => it.IsWrong && it.IsNamedBy(name))
            && name.Split(':')[0] != LeakSurvey.Code
        select new Finding(IdleOptions.Code, $"the pipeline has no wrong result named {name} now",
            "none is needed if you expect it later. Otherwise give the name that the status shows")
        { Severity = Severity.Hint };

    private async Task CheckEventTriggerAsync(ConnectorDraft capture)
    {
        if (request.EventTrigger == true
            && await _source.CheckEventTriggerAsync(capture.Resolve(), cancellation) is { } trigger)
            _found.Add(trigger);
    }

    private PipelinePlan WithFindings(PipelinePlan plan)
    {
        var hasDecided = !PseudonymOptions.AreSame(stored.Definition.DecidedColumns, _wanted.DecidedColumns);
        var removals = hasDecided ? request with { IncludeColumns = [] } : request;
        _found.InsertRange(0, stored.Definition.IdleRemovalsOf(removals));
        _changes.InsertRange(0, _wanted.DifferencesFrom(stored.Definition));
        _changes.AddRange(PseudonymOptions.Publications(stored.Definition, _wanted));
        return plan with { Findings = _found.ConvertAll(PipelineFinding.Of), Changes = _changes };
    }

    /// <summary>Only a stop shows a migration's id, so any other would skip nothing, or the wrong one.</summary>
    private void RequireKnownMigrations()
    {
        var named = NamedValues(stored.Status.History.Select(it => it.Commands), "--skip-migration");
        var known = named.Concat(stored.Definition.SkipMigrations).Append("indexes");
        if (request.SkipMigrations.Except(known).FirstOrDefault() is { } unknown)
            throw new ConnectorException($"no migration with the id {unknown} has stopped pipeline {stored.Name}",
                "give the id that " + Remedy.Status(stored.Name) + " names");
    }

    /// <summary>The values that the present findings, and further commands, give to an option.</summary>
    private IEnumerable<string> NamedValues(IEnumerable<IReadOnlyList<RemedyCommand>?> further, string option) =>
        stored.Status.Findings.Select(it => it.Commands).Concat(further).SelectMany(commands => commands ?? [])
            .SelectMany(command => command.Options).Where(it => it.Name == option).Select(it => it.Value)
            .OfType<string>();

    /// <summary>Returns whether this reader's tables or columns change. The capture gets what any reader wants.
    /// </summary>
    private bool ChangeSelection(ConnectorDraft capture)
    {
        var property = TableSelection.PropertyOf(_source);
        _ = SourceProperties.OfSelection(_source, _wanted);
        var (old, isHandWritten) = (stored.Definition, SourceProperties.TablesIn(stored.Capture) is null);
        _hasOtherTables = !PipelineDefinition.AreSame(old.Tables, _wanted.Tables)
            || !PipelineDefinition.AreSame(old.Exclude, _wanted.Exclude)
            || (isHandWritten && !IsRepeated && request.Tables.Count > 0);
        var changes = _hasOtherTables || !PipelineDefinition.AreSame(old.Mask, _wanted.Mask)
            || !PipelineDefinition.AreSame(old.ExcludeColumns, _wanted.ExcludeColumns);
        if (changes && isHandWritten)
            RequireOwnCapture("tables or columns");
        if (_hasOtherTables && isHandWritten && request.Tables.Count == 0)
            throw new PipelineException(RefusalKind.Conflict,
                $"{property} of connector {stored.Status.Capture} was set by hand", "give --tables to replace it");
        _leavesSiblings = stored.SqlSiblings.Count > 0 && !isHandWritten
            && (changes || !PipelineDefinition.AreSame(old.Accept, _wanted.Accept));
        if (!changes)
            return false;
        var before = capture.Properties;
        capture.Set(CapturePlanner.DifferenceOf(Before.Name, Before, WithLists(Before)));
        if (!ReaderLists.ReadersIn(capture.Properties).Any())
            return true;
        var config = capture.Resolve();
        _found.AddRange(SharedColumns.Check(_source, before, config, stored));
        _ownLists = config.For(stored.Name, connectors.Plugins).ReaderSelection;
        return true;
    }

    /// <summary>A record in which this reader has its new lists, and all else is as it was.</summary>
    private CaptureRecord WithLists(CaptureRecord record) => WithDefinition(record, stored.Definition with
    {
        Tables = _wanted.Tables,
        Exclude = _wanted.Exclude,
        Mask = _wanted.Mask,
        ExcludeColumns = _wanted.ExcludeColumns,
    });

    private CaptureRecord WithDefinition(CaptureRecord record, PipelineDefinition definition)
    {
        var reader = new ReaderRecord(definition, stored.IsOfSql ? null : Pair.Target)
        {
            IsReleased = !stored.IsOfSql && ReleasedPipelines.IsReleased(stored.Sink) && !_hasOtherTarget,
        };
        var separate = _leavesSiblings ? record.Separating([stored.Name, .. stored.SqlSiblings]) : record;
        var changed = separate.With(Reader, reader);
        if (definition.Source != stored.Definition.Source)
            changed = changed.With(definition.Source);
        return _hasOtherTables ? changed.Resetting(record.Name, [TableSelection.PropertyOf(_source)]) : changed;
    }

    private void ChangeCapturePolicies(ConnectorDraft capture, PipelineRequest policies)
    {
        var wanted = SourceProperties.OfPolicies(_source, policies).Given()
            .Where(it => !(HasTopicsOnRequest && TopicOptions.OfNoTopics.ContainsKey(it.Key)))
            .ToLookup(it => Defaults.SharesOneCapture && CaptureSharing.IsAdditive(it.Key));
        capture.Set(wanted[true]);
        if (capture.Set(wanted[false]))
            RequireOwnCapture("policies");
    }

    private async Task ChangePoliciesAsync(ConnectorDraft capture, ConnectorDraft sink)
    {
        ChangeCapturePolicies(capture, request);
        if (ChangesTimes(capture))
            _changes.Add("all tables are copied again, with the other digits of their times");
        sink.Set(Pair.OfPolicies(request).Given());
        var endsTopics = request.NoTopics == true && capture.Changes.ContainsKey(JournalProperties.WritesTopics.Name);
        var sinks = CaptureControl.PlainSinksOf(connectors, stored.Status.Capture).ToList();
        if (endsTopics && sinks.Count > 0)
            throw new PipelineException(RefusalKind.Conflict,
                $"these connectors read the topics of {stored.Name}: {NameList.Of(sinks)}", "delete them first");
        if (endsTopics && SqlReaderOf is not null && await SqlReaderOf(stored.Status.Capture, cancellation) is { } name)
            throw new PipelineException(RefusalKind.Conflict,
                $"\"{name}\" in SQL reads the topics of {stored.Name}", "drop it first");
    }

    /// <summary>An earlier consent to replace rows was for the target and the tables of that time.</summary>
    private void EndStoredAdoption(ConnectorDraft sink)
    {
        if (request.Adopt is not null)
            return;
        _wanted = _wanted with { Adopt = null };
        sink.Set(Pair.OfPolicies(new PipelineRequest { Adopt = false }).Given());
    }

    /// <summary>Only the sink has the rules, and its next session orders the copies.</summary>
    private async Task<bool> ChangeRulesAsync(ConnectorDraft capture, ConnectorDraft sink, bool hasOtherSelection)
    {
        var changes = await TakeRulesAsync(capture);
        var (former, defaults) = (new PseudonymRules(stored.Definition), DefaultsOf(_wanted));
        var namesColumns = request.IncludeColumns.Count + request.Pseudonym.Count > 0;
        if (changes || hasOtherSelection || namesColumns || defaults != Defaults)
        {
            var config = capture.ResolveFor(stored.Name);
            var tables = _wanted.Pseudonym is [] ? [] : SurveyedTable.DefinitionsOf(
                await new SourceSurvey(connectors.Plugins, config).TablesAsync(cancellation));
            _wanted = NewColumns.Decide(_wanted, former, request, defaults, tables);
            _wanted = await TextForms.DecideAsync(_wanted, tables, _source, config, cancellation);
            changes |= !PseudonymOptions.AreSame(former.Decided, _wanted.DecidedColumns)
                || !PseudonymOptions.AreSame(stored.Definition.HashedForms, _wanted.HashedForms);
        }
        if (RuleNeeds.Pseudonyms.Fits(Pair))
            sink.Set(PseudonymKey.ChangeOf(former, new(_wanted), sink.Properties, defaults));
        if (changes)
            sink.Set([new(PipelineDefinition.Property, _wanted.Encode())]);
        sink.Set(TargetProperties.OfNames(sink.Properties, _wanted.Rules.Values));
        return changes;
    }

    /// <summary>Returns whether the rules or the casts change.</summary>
    private async Task<bool> TakeRulesAsync(ConnectorDraft capture)
    {
        // A definition of release 0.6.0 lacks the qualifier, without which no pseudonym would find its column.
        if (_source.NamesDatabase && _wanted is not { Pseudonym: [], AllowColumns: [] })
        {
            var database = _source.DatabaseOf(capture.Resolve());
            _wanted = _wanted with { Source = _wanted.Source with { Qualifier = database } };
        }
        var (options, before) = (new RuleOptions(request), _wanted.Rules);
        if (!options.IsEmpty && !(IsRepeated && options.AreMetBy(before.Values)))
        {
            var tables = await new SourceSurvey(connectors.Plugins, capture.Resolve()).NamesAsync(cancellation);
            _wanted = _wanted with { Rules = options.Apply(before, tables) };
        }

        return !before.ToHashSet().SetEquals(_wanted.Rules)
            || !PseudonymOptions.AreSame(stored.Definition, _wanted)
            || $"{stored.Definition.Choice}" != $"{_wanted.Choice}"
            || !stored.Definition.Cast.SequenceEqual(_wanted.Cast) || StorePlan.Differ(stored.Definition, _wanted);
    }

    private void RequireOwnCapture(string subject)
    {
        if (stored.OtherReader is { } reader)
            throw new PipelineException(RefusalKind.Conflict,
                $"{reader} also reads connector {stored.Status.Capture}, and would get the other {subject}",
                stored.IsOfSql ? "remove that reader first, or create another source with the new options"
                : $"delete pipeline {stored.Name}, and create it under another --name with the new options and "
                + "--adopt, which keeps the target's rows");
    }

    private async Task<PipelinePlan> PlanTablesAsync(PipelinePlan plan, ConnectorConfig capture, ConnectorConfig sink)
    {
        await new CaptureChecks(connectors, capture).ConnectAsync(remedy: null, cancellation);
        var survey = SourceSurvey.For(connectors.Plugins, capture, Pair, _wanted);
        var tables = await survey.TablesAsync(cancellation);
        var (before, after) = (new TableSelection(stored.Capture), survey.Selection);
        var added = tables.FindAll(table => _hasOtherTarget || !before.Includes(table.Listed));
        var rules = new RulePlan(connectors, Pair, sink, stored.Definition.Rules);
        var casts = new CastPlan(connectors, Pair, sink, stored.Definition.Cast);
        var pseudonyms = new PseudonymPlan(_source, capture, sink, stored.Definition)
        {
            IsStopped = stored.Status.State == PipelineStatus.Failed,
        };
        _found.AddRange(pseudonyms.Check(tables, written: tables.Except(added)));
        var copied = added.Union(tables.Where(it => _hasOtherSource || HasOtherColumns(it) || rules.Changes(it)))
            .Union(tables.Where(casts.Changes)).Union(tables.Where(pseudonyms.Changes))
            .Union(tables.Where(_ => CopiesAll)).ToList();
        _changes.AddRange([.. rules.Lines(), .. pseudonyms.Publications(tables)]);
        _found.AddRange(rules.Check(tables, copied));
        var written = tables.Except(added).Where(_ => request.Mode.Count > 0).Select(it => it.Names.FullName);
        _found.AddRange(new ModePlan(sink, stored.Definition.Rules).Check(tables, written));
        _found.AddRange(await casts.CheckAsync(capture, tables, copied, cancellation));
        _found.AddRange(await new LeakSurvey(survey, new(_wanted)).CheckAsync(tables, _wanted.Accept, cancellation));
        _found.AddRange(await new FieldPlan(survey, _wanted, tables).CheckAsync(stored.Definition, cancellation));
        var events = new EventPlan(_source, after, _wanted);
        _found.AddRange(events.Check(tables));
        _found.AddRange(Pair.IsWebhook ? events.CheckMoved(stored.Definition, stored.Status.Tables) : []);
        var store = new StorePlan(Pair, sink, _wanted);
        _found.AddRange([.. store.Check(tables), .. IdleOptions.Of(request, tables)]);
        _found.AddRange(store.CheckRecast(stored.Definition, tables.Except(added), pseudonyms.IsStopped));
        _found.AddRange(store.CheckWritten(stored.Definition, tables.Except(added)));
        if (request.MoveRules.Count == 0)
            _found.AddRange(await rules.CheckNewNamesAsync(capture, tables.Except(added), cancellation));

        _found.AddRange(await CheckTablesAsync(survey, tables, copied));
        var own = OwnTopics.Of(stored.Name, stored.Sink, stored.Capture);
        if (own is not null || (HasCapturesTopics && _ownLists is not { HidesColumns: true }))
            _found.AddRange(tables.Where(it => before.Includes(it.Listed) && it.HidesMore(before, after))
                .Select(it => OfEarlierValues(TopicOf(it.Names, own))));
        _addsTables = added.Count > 0;
        var schema = _addsTables ? await PlanAddedAsync(capture, sink, added, tables) : new SchemaPlan();
        var sent = !_wanted.Choice.IsPartial ? copied : _wanted.Choice.FromNow ? [] : added;
        return WithTables(plan, tables, sent) with { Before = schema.Before, After = schema.After };

        bool HasOtherColumns(SurveyedTable table) => table.HasOtherColumns(before, after);
    }

    /// <summary>A renamed table may have kept its topic, so the status is asked first.</summary>
    private string TopicOf(JournalTable table, OwnTopics? own) =>
        stored.Status.Tables.FirstOrDefault(it => it.Name == table.FullName)?.Topic
        ?? own?.Rename(table.Topic) ?? table.Topic;

    private static Finding OfEarlierValues(string topic) => new("values_in_topic",
        $"topic {topic} keeps the earlier values of the columns that are now hidden, until it is compacted. They "
            + "make the pipeline unhealthy, unless you give --accept values_in_topic",
        $"once the table is copied, run 'millrace topic delete {topic} --force'. The topic is then written again")
    {
        Severity = Severity.Hint,
        IsOnlyOfTopic = true,
    };

    private PipelinePlan WithTables(PipelinePlan plan, List<SurveyedTable> all, List<SurveyedTable> copied) => plan with
    {
        Tables = copied.ConvertAll(table => table.Listed),
        RemovedTables = [.. stored.Status.Tables.Select(it => it.Name).Except(all.Select(it => it.Names.FullName))],
    };

    /// <summary>Checks the request's names and the tables to copy, and notes those that are selected otherwise.
    /// </summary>
    private async Task<List<Finding>> CheckTablesAsync(
        SourceSurvey survey, List<SurveyedTable> tables, List<SurveyedTable> copied)
    {
        // A stored name may have lost its table or column since, and a table may be left out because it is gone.
        var known = stored.Status.Tables.Select(table => table.Name).ToList();
        var reported = stored.Status.Findings.Select(finding => finding.Table).OfType<string>();
        var names = new PipelineRequest
        {
            Tables = [.. request.Tables.Except(stored.Definition.Tables)],
            Exclude = [.. TableSelection.Unmatched(request.Exclude.Except(stored.Definition.Exclude),
                known.Concat(reported).Select(survey.ListedNameOf), TableSelection.TableParts)],
            Mask = [.. request.Mask.Except(stored.Definition.Mask).Where(MustExist)],
            ExcludeColumns = [.. request.ExcludeColumns.Except(stored.Definition.ExcludeColumns).Where(MustExist)],
        };
        var (before, after) = (new TableSelection(stored.Capture), survey.Selection);
        var changed = tables.Where(it => !_hasOtherTarget && before.Includes(it.Listed))
            .Where(it => it.HasOtherColumns(before, after)).Select(it => it.Names.FullName).ToHashSet();

        // A reader with its own lists applies them to its backlog.
        _reselected.AddRange(known.Where(it => (changed.Contains(it) && _ownLists is not { HidesColumns: true })
            || (IsDeselected(survey.ListedNameOf(it)) && _ownLists is null)));
        return [.. copied.SelectMany(survey.Check), .. await survey.CheckNamesAsync(names, tables, cancellation)];

        bool IsDeselected(string table) => before.Includes(table) && !after.Includes(table);
    }

    /// <summary>A stop's command names a column of the log, which the source may have renamed or dropped since.
    /// </summary>
    private bool MustExist(string column) =>
        !NamedValues([], "--mask").Concat(NamedValues([], "--exclude-columns")).Contains(column);

    private async Task<SchemaPlan> PlanAddedAsync(
        ConnectorConfig capture, ConnectorConfig sink, List<SurveyedTable> added, List<SurveyedTable> all)
    {
        var byName = all.Where(table => _wanted.Rules.GetValueOrDefault(table.Names.FullName)?.Name is null)
            .ToLookup(table => table.Names.Name, table => table.Listed);
        foreach (var same in added.Select(table => byName[table.Names.Name]).Distinct())
        {
            if (same.Count() > 1 && !Pair.IsStream && !TargetProperties.NamesSchemas(sink.Given))
                _found.Add(new Finding("name_not_possible", $"{NameList.Of(same)} would be one table in the target",
                    "give all but one of them other names with --rename, or leave them out with --exclude"));
        }

        // A table that was followed before still has its rows. Without a checkpoint here, the copy decides.
        var target = new TargetChecks(connectors, Pair, sink);
        var state = await target.CheckpointAsync(cancellation) is { } at ? Core.TargetState.Parse(at.State) : null;
        var foreign = added.FindAll(table => state?.Tables.GetValueOrDefault(table.Names.FullName)?.IsOwned != true);
        var adopts = request.Adopt == true || (state is null && !_hasOtherTarget);
        var schema = await target.PlanAsync(capture, foreign, adopts, cancellation);

        // That plan lacks the tables that are followed already, to which foreign keys may refer.
        _found.AddRange(schema.Findings.Where(it => _hasOtherTarget || it.Name != "constraint_left_out"));
        var checks = new CaptureChecks(connectors, capture)
        {
            IgnoresCascades = _wanted.IgnoreCascades == true,
            MayFollowCascades = RuleNeeds.Cascades.Fits(Pair),
            LacksKey = !Pair.ChecksKeyless && all.Exists(table => !table.HasKey),
        };
        var found = await checks.OfChangedAsync(cancellation);
        found.RemoveAll(finding => _wanted.FollowCascades == true && finding.Name == CaptureChecks.CascadeFinding);
        if (Pair.AppliesCascades && found.Exists(finding => finding.Name == CaptureChecks.CascadeFinding)
            && (await target.PlanAsync(capture, all, adopts: true, cancellation)).HasAllCascades)
            found.RemoveAll(finding => finding.Name == CaptureChecks.CascadeFinding);
        _found.AddRange(found);
        return schema;
    }

    /// <summary>Stores the record and all connectors at once.</summary>
    /// <param name="sink">Null for SQL.</param>
    private async Task StoreAsync(ConnectorDraft capture, ConnectorDraft? sink)
    {
        var after = WithDefinition(Before, _wanted).Setting(Before.Name, capture.Changed);
        var facts = new CaptureFacts(Guid.NewGuid())
        {
            HasOtherSource = _hasOtherSource,
            MovedReader = _hasOtherTarget ? stored.Name : null,
        };
        facts = facts.Editing(Before.Name, capture.Changes);
        if (sink is not null)
        {
            after = after.Setting(stored.Name, sink.Changed)
                .Resetting(stored.Name, TargetProperties.OfDefinition(_wanted).Keys);
            facts = facts.Editing(stored.Name, sink.Changes);
        }

        if (RepairOf(capture) is { } repair)
            after = after with { Repairs = after.Repairs.Add(repair) };
        await new CaptureStore(connectors, Before.Name, _source).ChangeAsync(Before, after, facts);
    }

    /// <summary>The copies that neither the capture nor the reader orders by itself; null for none.</summary>
    private RepairRequest? RepairOf(ConnectorDraft capture)
    {
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        if (_hasOtherSource)
            return new(nowMs, stored.Name, Tables: null) { OverwritesTarget = true };
        // A request in the pipeline's name would also be consent to replace rows that it has not written.
        if (ChangesTimes(capture))
            return new(nowMs, stored.Status.Capture, Tables: null);
        if (CopiesToReceiver && !HasFailedCapture)
            return new(nowMs, stored.Name, Tables: null) { IsOfOneReader = !MustSkipBacklog() };
        return MustSkipBacklog() ? new(nowMs, stored.Status.Capture, _reselected) : null;
    }

    private bool HasFailedCapture =>
        connectors.States.Any(it => it.Name == stored.Status.Capture && it.State == "FAILED");

    private bool ChangesTimes(ConnectorDraft capture) =>
        _source.TimeDigitsProperty is { } digits && capture.Changes.ContainsKey(digits);

    /// <summary>
    /// The capture's own order comes after the target's backlog, which may have a refused row or clear values. A
    /// request comes before it. A failed capture gets none, because it would take that as consent to a gap.
    /// </summary>
    private bool MustSkipBacklog() =>
        _reselected.Count > 0 && stored.Status.State != PipelineStatus.Following && !HasFailedCapture;
}
