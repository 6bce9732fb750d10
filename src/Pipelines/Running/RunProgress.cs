using System.Collections.Immutable;
using Millrace.Base;
using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Running;

/// <summary>Collects what a run reports, and when it last got on. Thread-safe.</summary>
internal sealed class RunProgress(TimeProvider time, Action<Notice> log) : ICopyProgress
{
    private const int MaxEvents = 100, MaxFindings = 100, MaxEventLength = 2000;

    private readonly Lock _lock = new();
    private readonly Dictionary<string, long> _written = [];
    private readonly Dictionary<string, TableCopy> _copies = [];
    private ImmutableDictionary<string, TableProgress>? _tables;
    private RunReport _report = new();
    private RunReport? _withTables;
    private (string What, long Since) _step;
    private bool _isStaging;
    private long _copySteps;

    /// <summary>Removes secrets from the texts of the report.</summary>
    public Func<string, string> Redact { get; init; } = text => text;

    /// <summary>Writes a command in the form that the run's user types.</summary>
    public Func<RemedyCommand, string> Render { get; init; } = command => command.Quoted();

    /// <summary>Gives the name under which the run writes a table's topic. Set it before the first state is shown.
    /// </summary>
    public Func<string, string> TopicOf { get; set; } = topic => topic;

    public TimeProvider Time => time;

    public long NowMs => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The report with tables that may be out of date, which is cheap.</summary>
    public RunReport Summary => Volatile.Read(ref _report);

    /// <summary>The same instance until something changes.</summary>
    public RunReport Report
    {
        get
        {
            lock (_lock)
                return _withTables ??= _tables is null ? _report : _report with { Tables = [.. Describe(_tables)] };
        }
    }

    /// <summary>What the run is doing, and for how long that has shown no progress.</summary>
    public (string What, TimeSpan Silence) Step
    {
        get
        {
            lock (_lock)
                return (_step.What, time.GetElapsedTime(_step.Since));
        }
    }

    /// <summary>Whether other tables may be written beside the present step.</summary>
    public bool IsStaging => Volatile.Read(ref _isStaging);

    /// <summary>How often the present copy has got on, with or without further rows.</summary>
    public long CopySteps => Volatile.Read(ref _copySteps);

    public void Update(Func<RunReport, RunReport> change)
    {
        lock (_lock)
            (_report, _withTables) = (change(_report), null);
    }

    /// <summary>Writes beside a copy are no step, so that they cannot hide a copy that stands still.</summary>
    /// <param name="what">What the run waits for from now on, such as "the target to commit".</param>
    public void Await(string what)
    {
        lock (_lock)
        {
            if (!_isStaging)
                _step = (what, time.GetTimestamp());
        }
    }

    /// <summary>Adds an event to the history and the log, unless it repeats the last one.</summary>
    /// <param name="level">Null if the log has the event already.</param>
    public void Note(string kind, Remedy message, NoticeLevel? level = NoticeLevel.Info, string? reasonCode = null)
    {
        var text = TextOf(message);
        var happened = new PipelineEvent(time.GetUtcNow(), kind, text[..Math.Min(text.Length, MaxEventLength)])
        {
            Commands = message.Commands is [] ? null : message.Commands,
            ReasonCode = reasonCode,
        };
        if (Summary.History is [.., var last] && (last.Kind, last.Text) == (kind, happened.Text))
            return;
        Update(report => report with { History = [.. report.History.TakeLast(MaxEvents - 1), happened] });
        if (level is null)
            return;
        log(level switch { NoticeLevel.Error => Notice.Error(text), NoticeLevel.Info => Notice.Info(text), _ => text });
    }

    public void Find(Finding finding)
    {
        finding = Worded(finding);
        if (Summary.Findings.Contains(finding))
            return;
        if (TableCheck.IsSuspicion(finding) && finding.Table is { } table)
            Suspect([table]);

        // The limit drops warnings before wrong results, so that no flood of them makes a pipeline healthy.
        Update(report => report with
        {
            Findings = [.. report.Findings.OrderBy(it => it.IsWrong).TakeLast(MaxFindings - 1), finding],
        });
        log($"{finding.Name.As("finding")}: {finding.Problem.As("problem")}. To fix it: {finding.Cure.As("cure")}");
    }

    public void Forget(Func<Finding, bool> isOutdated) =>
        Update(report => report with { Findings = [.. report.Findings.Where(it => !isOutdated(it))] });

    public void Check(IEnumerable<string> tables, Func<TableCheck, TableCheck> change) => Update(report => report with
    {
        Checks = report.Checks.SetItems(tables.Select(it => KeyValuePair.Create(it, change(report.CheckOf(it))))),
    });

    /// <summary>Has tables compared at once, unless they are known to differ.</summary>
    public void Suspect(IEnumerable<string> tables)
    {
        var differing = Summary.Findings.Where(it => it.Name == TableCheck.Differs).Select(it => it.Table ?? "");
        Check([.. tables.Except(differing)], check => check with { SuspectedAtMs = NowMs });
    }

    /// <summary>A copy ends the doubts about its tables, apart from those of which no snapshot is consistent.</summary>
    public void BeginCopy(IReadOnlyList<DescribedTable> tables)
    {
        var doubted = tables.ToDictionary(it => it.Table.Names.FullName, it => it.Creation?.Table.Engine is not null);
        Forget(it => it.Name == TableCaveats.Overlap && (it.Table is null || doubted.ContainsKey(it.Table)));
        foreach (var same in doubted.GroupBy(it => it.Value, it => it.Key))
            Check(same, check => check with { SuspectedAtMs = same.Key ? NowMs : 0 });
    }

    /// <summary>Shows a state. A request counts as taken in the same step in which its copy counts as due.</summary>
    public void Show(TargetState state) => Update(report =>
    {
        if (!ReferenceEquals(_tables, state.Tables))
            report = WithoutChecksOfOthers(AfterCopies(report, state.Tables), state.Tables);
        _tables = state.Tables;
        var wasCopying = report.Phase is RunPhase.Copying or RunPhase.Indexing;
        return report with
        {
            RepairId = state.RepairId,
            HasCopied = state.HasCopied,
            PassedFrom = state.NeededFrom,
            Choices = RowChoices.Of(state)?.Digest(),
            Phase = report.Phase == RunPhase.Retrying || wasCopying == state.NeedsCopy ? report.Phase
                : state.NeedsCopy ? RunPhase.Copying : RunPhase.Following,
        };
    });

    public void Enter(RunPhase phase, string? problem = null) => Update(report => report with
    {
        Phase = phase,
        Problem = problem is null ? null : Redact(problem),
        Failure = null,
        Waiting = null,
    });

    /// <summary>Reports the error after which the run needs its user.</summary>
    public void Fail(Exception error)
    {
        var failure = ConnectorException.FindingOf(error);
        var message = failure.Remedy with { Text = error.Message };
        Note("failure", message, NoticeLevel.Error);
        Update(report => report with
        {
            Phase = RunPhase.Failed,
            Problem = TextOf(message),
            Failure = Worded(failure),
            Waiting = null,
        });
    }

    public void Count(IReadOnlyList<ChangeEntry> changes) => Update(report =>
    {
        foreach (var change in changes)
        {
            if (change is { Table.FullName: var table, Migration: null })
                _written[table] = _written.GetValueOrDefault(table) + 1;
        }

        return changes.Count == 0 ? report
            : report with { Written = report.Written + changes.Count, EvidenceAtMs = NowMs, ChangedAtMs = NowMs };
    });

    /// <summary>Counts the rows of tables from now on. Unlike a staging, it holds back no journal.</summary>
    public void BeginFill(IEnumerable<ViewTable> tables) => Update(report =>
    {
        foreach (var table in tables)
            _copies[table.Names.FullName] = new TableCopy(table.EstimatedRows);
        return report;
    });

    public void BeginStaging(IEnumerable<ViewTable> tables, JournalPosition position) => Update(report =>
    {
        BeginFill(tables);
        Await("rows to pass from the source to the target");
        _isStaging = true;
        return report with { CopyBeganAtMs = NowMs, CopyPosition = position };
    });

    /// <summary>Keeps the present step until <see cref="EndStaging"/>, while other tables are written.</summary>
    /// <param name="searched">The journal must keep what follows, in which the snapshot's place is searched.</param>
    public void BeginSnapshotWait(JournalPosition searched) => Update(report =>
    {
        _isStaging = true;
        return report with { CopyPosition = searched };
    });

    public void EndStaging()
    {
        lock (_lock)
            _isStaging = false;
    }

    public void EndCopy() => Update(report =>
    {
        _copies.Clear();
        _copySteps = 0;
        _isStaging = false;
        return report with { CopyPosition = null, Standstill = null };
    });

    public void Advance(string table, long rows) => ChangeCopy(table, rows, copy =>
        copy with { Rows = copy.Rows + rows, BeganAtMs = copy.BeganAtMs ?? NowMs });

    public void Index(string table) => ChangeCopy(table, 0, copy => copy with { IsIndexing = true });

    /// <summary>Ends what comparisons have found in the tables whose copy has just finished.</summary>
    private RunReport AfterCopies(RunReport report, ImmutableDictionary<string, TableProgress> tables)
    {
        var copied = tables.Where(it => it.Value.Phase == TablePhase.Following)
            .Select(it => it.Key).Where(name => _tables?.GetValueOrDefault(name)?.IsDue == true).ToHashSet();
        var ended = report.Findings.Where(it => it.Table is null || copied.Contains(it.Table))
            .Where(it => TableCheck.IsOfComparison(it) || it.Name == TableCheck.RowsMissing);
        return copied.Count == 0 ? report : report with
        {
            Findings = [.. report.Findings.Except(ended)],
            Checks = report.Checks.SetItems(
                copied.Select(name => KeyValuePair.Create(name, report.CheckOf(name) with { CopiedAtMs = NowMs }))),
        };
    }

    /// <summary>A table with a difference may have got another name, so the new tables are then suspected.</summary>
    private RunReport WithoutChecksOfOthers(RunReport report, ImmutableDictionary<string, TableProgress> tables)
    {
        var gone = report.Checks.Keys
            .Where(name => tables.GetValueOrDefault(name) is null or { Phase: TablePhase.Deselected }).ToHashSet();
        if (gone.Count == 0)
            return report;
        var ended = report.Findings.Where(it => gone.Contains(it.Table ?? ""))
            .Where(it => TableCheck.IsOfComparison(it) || TableCheck.IsSuspicion(it)).ToList();
        var renamed = tables.Keys.Where(name => ended.Count > 0 && _tables?.ContainsKey(name) == false);
        return report with
        {
            Findings = [.. report.Findings.Except(ended)],
            Checks = report.Checks.RemoveRange(gone)
                .SetItems(renamed.Select(name => KeyValuePair.Create(name, new TableCheck { SuspectedAtMs = NowMs }))),
        };
    }

    private string TextOf(Remedy message) => Redact(message.Render(Render));

    public Finding Worded(Finding finding) =>
        (finding with { Cure = finding.Remedy.Render(Render) }).Redacted(Redact);

    private void ChangeCopy(string table, long rows, Func<TableCopy, TableCopy> change) => Update(report =>
    {
        _step.Since = time.GetTimestamp();
        _copySteps++;
        if (!_copies.TryGetValue(table, out var copy))
            return report;
        _copies[table] = change(copy);
        _written[table] = _written.GetValueOrDefault(table) + rows;
        var phase = _copies.Values.All(it => it.IsIndexing) ? RunPhase.Indexing : RunPhase.Copying;
        return report with { Phase = phase, Problem = null, Written = report.Written + rows };
    });

    private IEnumerable<PipelineTable> Describe(ImmutableDictionary<string, TableProgress> tables) =>
        from table in tables.OrderBy(it => it.Key, StringComparer.Ordinal)
        where table.Value.Phase != TablePhase.Deselected
        let copy = table.Value.IsDue ? _copies.GetValueOrDefault(table.Key) : null
        select new PipelineTable(table.Key, table.Value.Names is { } names ? TopicOf(names.Topic) : null)
        {
            State = (table.Value.Phase, copy) switch
            {
                (TablePhase.Following, _) => PipelineStatus.Following,
                (TablePhase.SetAside, _) => PipelineTable.SetAside,
                (_, { IsIndexing: true }) => PipelineStatus.Indexing,
                (_, { BeganAtMs: not null }) => PipelineStatus.Copying,
                _ => PipelineTable.Waiting,
            },
            Reason = table.Value.Reason,
            ReasonCode = table.Value.CopyReason?.Code,
            Fix = table.Value.Phase == TablePhase.SetAside ? table.Value.Remedy : null,
            Commands = table.Value.Phase == TablePhase.SetAside ? table.Value.Commands : null,
            CopiedRows = copy?.Rows,
            EstimatedRows = copy?.EstimatedRows,
            EstimatedEnd = copy is { BeganAtMs: { } began, IsIndexing: false }
                ? PipelineReports.EndOf(began, NowMs, copy.Rows, copy.EstimatedRows)
                : null,
            WrittenRows = _written.GetValueOrDefault(table.Key),
        };

    private sealed record TableCopy(long EstimatedRows, long Rows = 0, long? BeganAtMs = null, bool IsIndexing = false);
}
