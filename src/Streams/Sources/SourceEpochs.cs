using Millrace.Base;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Moments;
using Millrace.Streams.Queries;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sources;

/// <summary>What a source's node knows beyond the store.</summary>
/// <param name="Checkpoint">The pipeline's last commit, which may not be stored yet.</param>
/// <param name="Epoch">The commit of the store that has the rows of that checkpoint.</param>
/// <param name="Views">By the ids of their entries.</param>
internal sealed record SourceReport(
    SourceCheckpoint? Checkpoint, long Epoch, IReadOnlyDictionary<string, QueryStatus> Views);

/// <summary>
/// The epochs of a restored source, on its one thread. Invariants:
/// 1. The tables, the live views, their topics and the checkpoint change in one Kafka transaction.
/// 2. While the pipeline has written a part of a transaction, nothing else is written or committed.
/// 3. The catalog has a table's definition before the store commits it.
/// </summary>
internal sealed class SourceEpochs : IDisposable
{
    private const string PositionNote = "position", StateNote = "state";

    /// <summary>The part of a large copy that one transaction logs.</summary>
    private const long SliceBytes = 32 << 20;

    /// <summary>How often the position is stored while it changes no row.</summary>
    private static readonly TimeSpan PositionInterval = TimeSpan.FromSeconds(10);

    private readonly RunContext _run;
    private readonly SourceStore _store;
    private readonly TimeProvider _time;
    private readonly ViewSchedule _schedule;
    private readonly Action<SourceReport> _report;
    private Dictionary<string, QueryStatus> _statuses = [];
    private SourceCheckpoint? _checkpoint;
    private Catalog? _adoptedIn;
    private long _storedAt;
    private bool _isPlanDue;

    public SourceEpochs(RunContext run, Action<SourceReport> report)
    {
        _run = run;
        _store = run.Store;
        _time = run.Services.Host.Time;
        _report = report;
        Tables = new StoredTables(_store);
        Live = new LiveViews(run);
        _store.SaveViews = Live.Save;
        _schedule = new ViewSchedule(run, Live);
        _checkpoint = Durable = CheckpointIn(_store.Last);
    }

    public StoredTables Tables { get; }

    public LiveViews Live { get; }

    /// <inheritdoc cref="ISourceSession.Durable"/>
    public SourceCheckpoint? Durable { get; private set; }

    /// <summary>Whether the tables have changes that the pipeline has not committed.</summary>
    public bool IsOpen => _store.HasChanges;

    /// <inheritdoc cref="ViewSchedule.IsRecovering"/>
    public bool IsRecovering => _schedule.IsRecovering;

    /// <inheritdoc cref="ViewSchedule.IsResuming"/>
    public bool IsResuming => _schedule.IsResuming;

    /// <summary>Epochs compare only within one history. Another begins when the changelog has been lost.</summary>
    public static string? HistoryOf(Moment moment) => moment.Notes.GetValueOrDefault(Manifest.HistoryNote);

    public static SourceCheckpoint? CheckpointIn(Moment moment) =>
        moment.Notes.TryGetValue(PositionNote, out var position) ? new(position, moment.Notes[StateNote]) : null;

    /// <inheritdoc cref="ISourceSession.WriteAsync"/>
    public void Write(IReadOnlyList<TableChange> changes)
    {
        foreach (var copy in changes.OfType<TableCopied>())
            Preload(copy.Table, (StagedTable)copy.Rows);
        foreach (var change in changes)
            Tables.Apply(change);
    }

    /// <inheritdoc cref="ISourceSession.CommitAsync"/>
    public void Commit(SourceCheckpoint checkpoint)
    {
        if (Tables.Redefined.Count > 0)
            Want(DeclareTables());
        if (IsOpen)
        {
            _schedule.HaveTablesChanged = true;
            AdvanceViews();
        }
        if (IsOpen || checkpoint.State != Durable?.State || _time.GetElapsedTime(_storedAt) > PositionInterval)
        {
            _store.SetNote(PositionNote, checkpoint.Position);
            if (checkpoint.State != Durable?.State)
                _store.SetNote(StateNote, checkpoint.State);
            End();
            Durable = checkpoint;
            _storedAt = _time.GetTimestamp();
        }
        _checkpoint = checkpoint;
        Report();
    }

    public void Fail(PlannedView view, Exception error)
    {
        Live.Fail(view, error);
        _isPlanDue = true;
    }

    /// <summary>Between the pipeline's transactions: follows the catalog, and writes what fills have ready.</summary>
    public void Reconcile()
    {
        var joins = _schedule.HasFinishedFill;
        var writes = joins || _schedule.HasSlices;
        var catalog = writes ? _run.Services.Latest(_run.Source, _run.Cancellation) : _run.Services.Catalog.Current;
        if (catalog.Entries.GetValueOrDefault(_run.Source.Name)?.Id != _run.Source.Id)
            return; // The supervisor is about to end the run.
        catalog = Adopt(catalog);
        if (catalog != _schedule.Catalog)
        {
            Want(catalog);
            AdvanceViews();
        }
        if (_isPlanDue)
            End();
        if (!writes)
            return;
        if (joins)
            _schedule.JoinFinishedFill();
        else
            _schedule.WriteSlices();
        _isPlanDue = joins;
        End();
        _run.Wake();
    }

    /// <summary>Between the pipeline's transactions: does what time alone makes due.</summary>
    public void Tick()
    {
        var now = ViewFlow.Now(_time);
        var isClockDue = Live.All.Any(view => view.Operators.IsDue(now));
        if (isClockDue)
            AdvanceViews();
        _isPlanDue |= _run.Failures.BeginRetries();
        if (isClockDue || _isPlanDue || _store.HasGarbage)
            End(forces: _store.HasGarbage);
        foreach (var view in Live.All)
            view.Operators.State.Evict();
        _store.Maintain();
        if (!_schedule.HasFills)
            return;
        _statuses = _schedule.Statuses().ToDictionary(status => status.Id);
        Report();
    }

    public void Dispose()
    {
        _schedule.Dispose();
        Live.Dispose();
    }

    private void AdvanceViews() => _isPlanDue |= !Live.Advance(ViewFlow.Now(_time));

    private Catalog DeclareTables()
    {
        var source = _run.Source;
        var definitions = Tables.Definitions.Values.OrderBy(it => it.FullName, StringComparer.Ordinal).ToList();
        List<SqlException> problems = [];
        var catalog = _run.Services.Change(source, latest =>
        {
            var tables = new SourceTables(latest, source.Name, definitions) { AreStored = true };
            problems = tables.Follow().Problems;

            // Whoever has waited for the tables must also find the views that they take over.
            return tables.Catalog.Adopted(source.Name);
        }, _run.Cancellation);
        foreach (var problem in problems)
            _run.Services.Host.Log($"source {source.Name.As("source")}: {ViewRunner.MessageOf(problem).As("reason")}");
        _adoptedIn = null;
        return catalog;
    }

    private void Want(Catalog catalog)
    {
        Tables.Bind(catalog, _run.Source.Name);
        _schedule.Want(catalog);
        _schedule.StopOutdated(Tables.Redefined);
        Tables.Redefined.Clear();
        _schedule.Plan();
        _isPlanDue = true;
    }

    /// <summary>Takes over the views that an earlier release has made over the tables' topics.</summary>
    private Catalog Adopt(Catalog catalog)
    {
        var source = _run.Source;
        if (catalog != _adoptedIn && !Tables.Definitions.IsEmpty && catalog.Adopted(source.Name) != catalog)
            catalog = _run.Services.Change(source, latest => latest.Adopted(source.Name), _run.Cancellation);
        return _adoptedIn = catalog;
    }

    /// <summary>Logs a copy's rows before they are visible, so that no transaction must hold them all.</summary>
    private void Preload(string table, StagedTable copy)
    {
        _run.Guard.EncryptLikeAsync([copy.Definition.Topic], _run.Cancellation).GetAwaiter().GetResult();
        if (IsOpen || Tables.CanMerge(table, copy))
            return;
        for (var isLoaded = false; !isLoaded; _store.Maintain())
        {
            copy.Use(rows => isLoaded = _store.Load(rows, SliceBytes));
            End();
        }
    }

    private void End(bool forces = false)
    {
        if (_isPlanDue)
            _schedule.Plan();
        _schedule.Describe();
        var hasOtherStates = _isPlanDue || _store.Open.Relations != _store.Last.Relations;
        if (forces || _store.HasChanges || _run.Producer.IsOpen)
        {
            if (_store.Last.Epoch == 0)
                _store.SetNote(Manifest.HistoryNote, CatalogEntry.NewId());
            if (_run.Producer.Commits == 0)
                _store.SetNote(Manifest.WriterNote, CatalogEntry.NewId());
            _store.Prepare();
            _run.Producer.Commit();
            _store.Publish();
        }
        if (_isPlanDue)
            _schedule.StartFills();
        _isPlanDue = false;
        _statuses = hasOtherStates ? _schedule.Statuses().ToDictionary(status => status.Id) : Recounted();
        Report();
    }

    private Dictionary<string, QueryStatus> Recounted()
    {
        var statuses = new Dictionary<string, QueryStatus>(_statuses);
        foreach (var flow in Live.All)
        {
            if (statuses.TryGetValue(flow.View.Entry.Id, out var status))
                statuses[status.Id] = flow.WithCounts(status);
        }
        return statuses;
    }

    private void Report() => _report(new SourceReport(_checkpoint, _store.Last.Epoch, _statuses));
}
