using Millrace.Base;
using Millrace.Client;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Readers;
using Millrace.Pipelines.Released;
using Millrace.Pipelines.Rules.Plans;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;
using Millrace.Pipelines.Topics;

namespace Millrace.Pipelines.Hosting;

/// <summary>Connects a <see cref="TargetRun"/> to a worker: its connectors, its state topic and its logs.</summary>
/// <param name="name">The pipeline's sink; for the tables' topics, the capture; or SQL's reader.</param>
internal sealed class HostedRun(PipelineHost host, string name, string capture, ConnectorOutput output)
{
    private const long BusyMs = 5000;

    /// <summary>A report lists all tables, and their creation adds to its history all the time.</summary>
    private const long HistoryMsPerTable = 5;
    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan StoreInterval = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan IdleStoreInterval = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan StoreTimeout = TimeSpan.FromSeconds(2);

    private volatile bool _isLoaded;
    private StateTopic? _state;
    private long? _retries;

    public RunProgress Progress { get; } = new(TimeProvider.System, LogOf(output, name))
    {
        Redact = output.Redact,
        Render = output.Render,
    };

    public CopyPause Pause { get; } = new(new PauseWatch(host, name, capture).IsPaused, TimeProvider.System);

    /// <summary>Set if the target is the tables of a source in SQL, which has no connector.</summary>
    public SqlReader? Sql { get; init; }

    /// <summary>Whether the progress has the stored report, and so can take its place.</summary>
    public bool IsLoaded => _isLoaded;

    /// <summary>The target of the latest session.</summary>
    public ITarget? Target { get; private set; }

    public IReadOnlyList<RepairRequest> Repairs() =>
        host.Connectors.Properties(capture) is { } properties ? RepairRequest.AllOf(properties) : [];

    private HiddenValueWatch HiddenValues => field ??= new(host.Connectors, name, capture, Progress);

    /// <summary>Null while it does not run.</summary>
    public ITargetNotes? Notes => Volatile.Read(ref _state)?.NotesOf(name);

    /// <summary>Runs until it is cancelled, and then returns. It can run again after that.</summary>
    /// <param name="confirm">Returns once it is certain that this node may run it.</param>
    public async Task RunAsync(RunPolicy policy, Func<CancellationToken, Task> confirm, CancellationToken cancellation)
    {
        policy = policy with
        {
            Pause = Pause,
            Capture = () => host.Connectors.Properties(capture) ?? new Dictionary<string, string>(),
        };
        var run = new TargetRun(async token =>
        {
            await confirm(token);
            return await OpenAsync(token);
        }, policy, Progress);
        if (name == capture)
            host.CopyPartners.AddTopics(capture, Progress);
        var watching = HiddenValues.RunAsync(policy.Pipeline, cancellation);
        await Task.WhenAll(run.RunAsync(cancellation), KeepStoredAsync(cancellation), watching)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        host.CopyPartners.RemoveTopics(capture, Progress);
        await TryStoreAsync();
        Interlocked.Exchange(ref _state, null)?.Dispose();
    }

    /// <summary>SQL names its source itself.</summary>
    private static Action<Notice> LogOf(ConnectorOutput output, string name) =>
        name.StartsWith(SqlSource.ReaderPrefix, StringComparison.Ordinal) ? output.Log
        : notice => output.Log(notice.From("connector", name));

    private static List<string> HidingOptionsOf(ConnectorConfig source)
    {
        var masks = Of("--mask", TableSelection.MaskProperty);
        return [.. masks, .. Of("--exclude-columns", TableSelection.ColumnsProperty)];

        IEnumerable<string> Of(string option, string property) => SourceProperties.ColumnsIn(source.Given, property)
            .OfType<string>().Select(column => HiddenColumn.Of(option, column));
    }

    private static bool DeliversEvents(ConnectorConfig config) =>
        TargetScheme.DeliversEvents(config.Given.GetValueOrDefault(PipelineSettings.ToProperty, ""));

    private static TableLists? ListsOf(ConnectorConfig source) =>
        SourceProperties.TablesIn(source.Given) is { } lists ? new TableLists(lists.Tables, lists.Excluded) : null;

    private static SourceName SourceNameOf(TargetContext context)
    {
        var source = PipelineDefinition.Of(context.Config.Given, context.Capture.Given).Source;
        return new SourceName(source.Address, source.Identity);
    }

    private async Task<RunParts> OpenAsync(CancellationToken cancellation)
    {
        var (plugins, servers) = (host.Connectors.Plugins, host.Connectors.BootstrapServers);
        var source = (await CaptureAsync(cancellation)).For(name, plugins);
        var config = Sql is not null ? source : await host.Connectors.ConfigAsync(name, cancellation);
        _state ??= new StateTopic(source, servers);
        if (!_isLoaded)
            Load(await _state.ReportOfAsync(name, cancellation));
        var mark = await _state.MarkOfAsync(name, cancellation);
        if (mark is { Stage: not CutoverStage.Activated })
            throw mark.RefusalOf(name);
        var scheme = plugins.SourceOf(source);
        var plan = Sql is null ? TablePlans.Of(plugins, config, source) : TablePlans.Of(Sql.Source, scheme);
        var pseudonyms = plan.Hidden;
        var context = ContextOf(config, source, _state, pseudonyms, isActive: mark is not null);
        var own = OwnTopics.Of(name, config.Given, source.Given);
        if (own is not null)
            Progress.TopicOf = own.Rename;
        var writesTopics = name == capture || own is not null;
        var isPipeline = Sql is null && !writesTopics;
        var kept = isPipeline ? await context.Kept.ReadAsync(cancellation) : null;
        var database = ((ICapturePlugin)plugins.Of(source.Given)).CopySourceOf(source, context.Log);
        Target = await (writesTopics ? TopicsTarget.OpenAsync(plugins, context, own, cancellation)
            : (Sql?.Open ?? OpenSinkAsync)(context, cancellation));
        var selection = new TableSelection(source);
        var renames = new RenameGuard(plan, selection, name, config.Context.AcceptedFindings);
        var journal = renames.Watch(HiddenValues.Watch(JournalOf(source), source, pseudonyms));
        var sink = (plugins.Of(config.Given) as SinkPlugin)?.Sink;
        var ruled = plan.IsEmpty ? Target : new RuleStage(Target, plan, context, sink, database);
        return new RunParts(journal, database, ruled)
        {
            UnderPseudonyms = new PseudonymChange(pseudonyms, database, plan.Tables, context)
            {
                TopicOf = table => (Target as TopicsTarget)?.Routes?.GetValueOrDefault(table)?.Topic,
            }.OrderAsync,
            Cutover = mark,
            Site = isPipeline ? source.Context.Site?.TookOverAtMs ?? 0 : 0,
            Kept = kept,
            Choice = plan.Choice,
            Missed = DeliversEvents(config) ? new MissedEvents(context) : null,
            Sharing = isPipeline ? host.CopyPartners.OfTarget(source, database)
                : name == capture ? host.CopyPartners.OfTopics(source, database, host.Connectors) : null,
            Mark = (found, token) => _state.MarkAsync(name, found, token),
            IsUndone = (id, token) => UndoneCutover.IsNotedAsync(context, id, token),
            IsStillSafe = async token => isPipeline && await IsStillSafeAsync(context, token),
            Hidden = isPipeline ? [.. HidingOptionsOf(source), .. pseudonyms.HidingOptions] : [],
            Lists = isPipeline ? ListsOf(source) : null,
            Reselect = new Reselection(plugins, source).RunAsync,
            Deletions = DeletionsOf(context, writesTopics),
            SourceName = isPipeline ? SourceNameOf(context) : null,
            SnapshotLimitOf = table => SnapshotLimits.Find(source, table, Listed(table)),
            HidesCascades = scheme.HidesCascades,
            Rules = plan.Tables.All,
            Casts = PipelineDefinition.CastsOf(config.Given).Texts,
            Selects = table => selection.Includes(Listed(table)),
            RequireCopyable = Sql is null ? _ => { } : it => SnapshotLimits.RequireNone(source, it, Listed(it)),
            RequireRules = renames.Require,
            IsCaptureBusy = IsCaptureBusy,
            IsOutdated = token => IsOutdatedAsync(source, token),
            TakeOver = token => Sql is not null || own is not null ? Task.FromResult<Takeover?>(null)
                : name == capture ? Handover.OfTopicsAsync(plugins, context, journal, token)
                : Handover.OfSinkAsync(plugins, context, journal, token),
        };

        string Listed(string table) => scheme.ListedNameOf(source, table);
    }

    private TargetContext ContextOf(
        ConnectorConfig config, ConnectorConfig source, StateTopic state, PseudonymRules pseudonyms, bool isActive) =>
        new(config, source, host.Connectors.BootstrapServers)
        {
            IsActive = isActive,
            Log = LogOf(output, name),
            Found = Progress.Find,
            Withdraw = Progress.Forget,
            Unsent = upTo => Progress.Update(report => report with { UnsentUpTo = upTo }),
            Source = host.Connectors.Plugins.SourceOf(source),
            Altered = sql => Record("ddl", "PipelineDdl", sql, level: null),
            Repaired = RecordRepair,
            Noted = text => Record("repair", "PipelineRepair", text, level: null),
            Notes = state.NotesOf(name),
            NotesOfOthers = NotesOfOthersAsync,
            PlainSinks = PlainSinks,
            HasPlainSink = topic => CaptureControl.PlainSinksOf(host.Connectors, [topic]).Any(),
            Hides = pseudonyms.Hides,
            Excludes = pseudonyms.Excludes,
            IsOfOwnSource = (other, token) =>
                new DatabaseIdentities(host.Connectors, token).IsOfSourceAsync(other, config, source),
        };

    private TargetLimits? LimitsOf(ConnectorConfig config) =>
        config.Given.GetValueOrDefault(PipelineSettings.ToProperty) is { Length: > 0 } url
            ? host.Connectors.Plugins.TargetOf(url).Limits : null;

    private bool WatchesLateWrites(ConnectorConfig config) => LimitsOf(config) is { TakesLateWrites: true } limits
        && new PipelineSettings(config.Given).CompareFor(limits) != CompareMode.Off;

    /// <summary>
    /// A session that was not closed may have left a write on its way to a target that cannot fence it. The report is
    /// stored before the session writes, so that it tells the next run of a crash at any later time.
    /// </summary>
    private async Task SuspectLateWritesAsync()
    {
        var run = Progress.Summary;
        if (_retries == run.Retries)
            return;
        if (run.IsRunning)
            Progress.Suspect(Progress.Report.Tables.Select(table => table.Name));
        _retries = run.Retries;
        Progress.Update(report => report with { IsRunning = true });
        await TryStoreAsync();
    }

    private async Task<bool> IsStillSafeAsync(TargetContext context, CancellationToken cancellation) =>
        await CutoverMark.IsStillSafeAsync(context.Notes, Progress.Summary.WrittenAtMs(), cancellation);

    private bool IsCaptureBusy() => host.Connectors.States.Any(
        it => it.Name == capture && Progress.NowMs - CaptureReport.Of(it).ActiveAtMs < BusyMs);

    /// <summary>The capture's topics restart with it, so their lists need no watch.</summary>
    private IJournal JournalOf(ConnectorConfig source) => name == capture ? host.Connectors.JournalOf(source)
        : new FilteredJournal(
            host.Connectors.JournalOf(source), _ => new ListsWatch(host.Connectors, name, source).CheckAsync);

    /// <summary>A view has the capture's tables, masks and address, so none is taken with outdated ones.</summary>
    private async Task<bool> IsOutdatedAsync(ConnectorConfig source, CancellationToken cancellation)
    {
        var changed = (await host.Connectors.ConfigForAsync(capture, name, cancellation)).Given.ToHashSet();
        changed.SymmetricExceptWith(source.Given);
        return changed.Any(property => property.Key != JournalProperties.Repairs.Name);
    }

    /// <summary>SQL's tables equal their source, and no user adds rows to them or to the tables' topics.</summary>
    private DeletionRule DeletionsOf(TargetContext context, bool writesTopics) => Sql is not null ? new()
        : writesTopics ? new() { SkipsDeletes = context.Deletions.SkipsDeletes } : context.Deletions;

    private async Task<ITarget> OpenSinkAsync(TargetContext context, CancellationToken cancellation)
    {
        var sink = ((SinkPlugin)host.Connectors.Plugins.Of(context.Config.Given)).Sink;
        var watchesLateWrites = WatchesLateWrites(context.Config);
        var target = await SinkTarget.OpenAsync(sink, context, cancellation);
        if (watchesLateWrites)
            await SuspectLateWritesAsync();
        return target;
    }

    private ILookup<string, string> PlainSinks() => host.Connectors.States
        .Where(it => it.State != "STOPPED").Select(it => it.Name)
        .Where(it => host.Connectors.Properties(it)?.ContainsKey(PipelineSettings.CaptureProperty) == false)
        .ToLookup(it => Connect.Sinks.SinkProperties.GroupOf(it, host.Connectors.Properties(it)));

    private async Task<Dictionary<string, string>> NotesOfOthersAsync(string note, CancellationToken cancellation)
    {
        var notes = new Dictionary<string, string>();
        var url = PropertyOf(name, PipelineSettings.ToProperty);
        foreach (var other in host.Connectors.States.Select(it => it.Name)
            .Where(it => it != name && PropertyOf(it, PipelineSettings.ToProperty) == url))
        {
            if (PropertyOf(other, PipelineSettings.CaptureProperty) is not { } source
                || PropertyOf(source, JournalProperties.Topic.Name) is null)
                continue;
            var config = await host.Connectors.ConfigAsync(source, cancellation);
            using var state = new StateTopic(config, host.Connectors.BootstrapServers);
            if (await state.NotesOf(other).ReadAsync(note, cancellation) is { } text)
                notes[other] = text;
        }
        return notes;

        string? PropertyOf(string connector, string property) =>
            host.Connectors.Properties(connector)?.GetValueOrDefault(property);
    }

    private async Task<ConnectorConfig> CaptureAsync(CancellationToken cancellation)
    {
        // A starting worker learns of its connectors one after the other.
        while (host.Connectors.Properties(capture) is null || (Sql is null && host.Connectors.Properties(name) is null))
            await Task.Delay(Tick / 10, cancellation);
        var config = await host.Connectors.ConfigAsync(capture, cancellation);
        if (JournalProperties.HasJournal(config.Given))
            return config;
        if (Sql is not null)
            await ReleasedPipelines.RequireDatabaseAsync(host.Connectors, config, cancellation);
        await ReleasedPipelines.UpgradeAsync(host.Connectors, capture, cancellation);
        return await host.Connectors.ConfigAsync(capture, cancellation);
    }

    private void Load(RunReport? stored)
    {
        Progress.Update(now => (stored ?? new RunReport { CurrentAtMs = Progress.NowMs }) with
        {
            Phase = now.Phase,
            Problem = now.Problem,
            Failure = now.Failure,
            Standstill = null,
            Written = 0,
            Retries = 0,
            EvidenceAtMs = 0,
        });
        _isLoaded = true;
    }

    private void RecordRepair(string table, long rows) =>
        Record("repair", "PipelineRepair", $"repaired {table}: {rows} rows differed", NoticeLevel.Info);

    private void Record(string kind, string action, string text, NoticeLevel? level)
    {
        Progress.Note(kind, text, level);
        Progress.Advance(table: "", rows: 0);
        var user = host.Connectors.Properties(name) is { } properties ? ConnectorLogin.UserOf(properties) : null;
        host.Audit(new PipelineAction(name, user, action, text));
    }

    /// <summary>A report that cannot be stored stops nothing: the target has what decides its rows.</summary>
    private async Task KeepStoredAsync(CancellationToken cancellation)
    {
        var hasFailed = false;
        for (var (stored, storedAtMs) = (Progress.Summary, 0L); ; await SharedTicks.NextAsync(Tick, cancellation))
        {
            var now = Progress.Summary;
            var hasRested = Progress.NowMs - storedAtMs >= HistoryMsPerTable * now.Checks.Count;
            var isNews = (hasRested && !ReferenceEquals(now.History, stored.History)) || now.Phase != stored.Phase
                || now.Choices != stored.Choices || !ReferenceEquals(now.KeptTopics, stored.KeptTopics);
            var isIdle = !hasFailed && now.WithoutTimes() == stored.WithoutTimes();
            var interval = isIdle ? IdleStoreInterval : StoreInterval;
            if (!isNews && Progress.NowMs - storedAtMs < interval.TotalMilliseconds)
                continue;
            (stored, storedAtMs) = (now, Progress.NowMs);
            var storing = StoreAsync(cancellation);
            await storing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            hasFailed = !storing.IsCompletedSuccessfully;
        }
    }

    private async Task TryStoreAsync()
    {
        using var timeout = new CancellationTokenSource(StoreTimeout);
        await StoreAsync(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>A write would create the topic of a deleted capture again.</summary>
    private Task StoreAsync(CancellationToken cancellation) =>
        !_isLoaded || _state is null || host.Connectors.Properties(capture) is null ? Task.CompletedTask
        : _state.NotesOf(name).WriteAsync(
            RunReport.Note, StoredJson.Write(Progress.Report with { Waiting = null, EvidenceAtMs = 0 }), cancellation);
}

/// <param name="Open">Begins a session with the source's tables.</param>
internal sealed record SqlReader(SqlSource Source, Func<TargetContext, CancellationToken, Task<ITarget>> Open);
