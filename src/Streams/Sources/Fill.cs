using System.Diagnostics;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Moments;
using Millrace.Streams.Queries;

namespace Millrace.Streams.Sources;

/// <summary>
/// Computes some views at a moment, on a thread of its own, and follows the later commits until little is left. Their
/// results go to a store that only the fill sees. Once it is done, the run takes the last step and swaps them in.
/// </summary>
internal sealed class Fill : IDisposable
{
    /// <summary>After a step as short as this, the next one hardly delays the run.</summary>
    private static readonly TimeSpan ShortStep = TimeSpan.FromMilliseconds(50);

    /// <summary>Views that are slower than their source never catch up, until they hold the run back.</summary>
    private const int MaxSteps = 8;

    private readonly RunContext _run;
    private readonly IReadOnlyList<PlannedView> _views;
    private readonly CancellationTokenSource _stop;
    private readonly SourceStore _results;
    private readonly List<Member> _members = [];
    private readonly Task _thread;
    private volatile bool _isDone;
    private volatile Action? _slice;
    private Moment? _at;

    /// <summary>The commits of the source and of the results at which all rows were compared.</summary>
    private (Moment Stored, Moment Filled)? _compared;
    private bool _hasJoined;

    /// <param name="views">Each after those that it reads.</param>
    public Fill(RunContext run, IReadOnlyList<PlannedView> views)
    {
        var host = run.Services.Host;
        _run = run;
        _views = views;
        _stop = CancellationTokenSource.CreateLinkedTokenSource(run.Cancellation);
        _results = new SourceStore(
            run.Source with { Id = CatalogEntry.NewId() }, host.Directory, host.Limits, host.Time);
        Fingerprints = views.Select(view => view.Fingerprint).ToHashSet();
        Current = views[0];
        _thread = Topics.Blocking(() =>
        {
            Attempt(Run);
            _isDone = true;
            run.Wake();
        });
    }

    public IReadOnlySet<string> Fingerprints { get; }

    public bool IsDone => _isDone;

    /// <summary>Whether it waits for <see cref="WriteSlice"/>.</summary>
    public bool HasSlice => _slice is not null && !IsCancelled;

    public bool IsCancelled => _stop.IsCancellationRequested;

    /// <summary>The view on which it has last worked, and so the one to which an error belongs.</summary>
    public PlannedView Current { get; private set; }

    public Exception? Error { get; private set; }

    private SourceServices Services => _run.Services;

    public void Cancel() => _stop.Cancel();

    /// <summary>Between two epochs of the run: writes a part of a large result.</summary>
    public void WriteSlice() => Interlocked.Exchange(ref _slice, null)?.Invoke();

    /// <summary>
    /// Between two epochs of the run: brings the views to the last commit, and returns them with their differences in
    /// their outboxes. The caller then owns their flows. Returns none after an <see cref="Error"/>.
    /// </summary>
    public IReadOnlyList<Member> Finish()
    {
        if (Error is null)
            Attempt(() =>
            {
                Advance();
                var stored = new Step(_compared?.Stored, _run.Store.Last);
                Each(it => it.Swap.Prepare(stored, new Step(_compared?.Filled, _results.Last)));
            });
        _hasJoined = Error is null;
        return _hasJoined ? _members : [];
    }

    public void Dispose()
    {
        if (!_hasJoined)
            Cancel();
        _thread.GetAwaiter().GetResult();
        foreach (var (flow, swap) in _members)
        {
            swap.Dispose();
            if (_hasJoined)
                continue;
            _run.Guard.Forget(flow.View);
            flow.Dispose();
        }
        _at?.Dispose();
        _compared?.Stored.Dispose();
        _compared?.Filled.Dispose();
        _results.Dispose();

        // The operators of views that have joined keep its token, which must still follow the run's.
        if (!_hasJoined)
            _stop.Dispose();
    }

    private static void Wait(Task task) => task.GetAwaiter().GetResult();

    private void Attempt(Action work)
    {
        try
        {
            work();
        }
        catch (Exception e) // It fails one view, and not the run.
        {
            Error = e;
        }
    }

    private void Each(Action<Member> work)
    {
        foreach (var member in _members)
        {
            Current = member.Flow.View;
            work(member);
        }
    }

    private void Run()
    {
        _results.State.Offset = -1; // It has no changelog, and so takes no snapshots.
        _results.Start((_, _) => { });
        foreach (var view in _views)
            Add(Current = view);
        Advance();
        Each(it => it.Flow.Outbox.OmitsDropped = false);
        CatchUp();
        Compare();
        CatchUp();
        if (_views.All(view => view.Predecessor is null))
            return;
        StopPredecessors();
        CatchUp();
    }

    private void Add(PlannedView view)
    {
        Wait(_run.Guard.AdmitAsync(view, _stop.Token));
        var flow = new ViewFlow(_run, view, _views.Select(it => it.Id).ToHashSet(), _stop.Token);
        var member = new Member(flow, new ViewSwap(_run, view, flow.Outbox, _stop.Token));
        _members.Add(member);
        using var moment = _run.Store.Read();
#pragma warning disable CA2025 // Wait blocks until the task has ended.
        Wait(member.Swap.BeginAsync(moment));
#pragma warning restore CA2025
        var continues = moment.Relations.GetValueOrDefault(view.Id) is { Error: null } stored
            && stored.Entry?.Fingerprint == view.Fingerprint;
        flow.Outbox.OmitsDropped = continues || view.Predecessor?.Sql == view.Entry.Sql;
        _results.Create(view.Id, view.Relation.Columns, PlannedView.KeyOf(view.Relation));
    }

    private void Compare()
    {
        _compared = (_run.Store.Read(), _results.Read());
        var (stored, filled) = _compared.Value;
        Each(it => it.Swap.Compare(stored, filled, Commit));
        foreach (var kept in _members.Where(it => it.Swap.KeepsRows))
            Each(it => it.Flow.IndexPeer(kept.Flow.View.Id, stored));
    }

    private void Commit(Action write)
    {
        var written = new TaskCompletionSource();
        _slice = () =>
        {
            write();
            written.SetResult();
        };
        _run.Wake();
        written.Task.Wait(_stop.Token);
    }

    private void CatchUp()
    {
        for (var step = 0; step < MaxSteps; step++)
        {
            var began = Stopwatch.GetTimestamp();
            Advance();
            if (Stopwatch.GetElapsedTime(began) < ShortStep)
                return;
        }
    }

    private void Advance()
    {
        using var from = _at;
        var stored = new Step(from, _at = _run.Store.Read());
        var peers = new Step(from is null ? null : _results.Last, _results.Open);
        var now = ViewFlow.Now(Services.Host.Time);
        Each(it =>
        {
            var rows = _results.Write(it.Flow.View.Id);
            foreach (var (before, after, _) in it.Flow.Advance(stored, peers, now))
            {
                if (after is null)
                    rows.Delete(before!);
                else
                    rows.Put(after);
            }
        });
        _results.Prepare();
        _results.Publish();
        _results.Maintain();
    }

    /// <summary>
    /// The tables' topics can be ahead of the store. So the store passes the database's position after the fence, or
    /// the difference would take changes back that later epochs repeat.
    /// </summary>
    private void StopPredecessors()
    {
        var heirs = _views.Where(view => view.Predecessor is not null).Select(view => view.Entry.Id).ToHashSet();
        AwaitDatabase();
        var catalog = Services.Change(_run.Source, latest => HeirsIn(latest)
            .Aggregate(latest, (all, it) => all.With(it.Name, it with { IsSwapping = true })), _stop.Token);
        Wait(Services.Reconcile().WaitAsync(_stop.Token));
        foreach (var heir in HeirsIn(catalog))
            ViewWriter.Fence(Services.Server, heir.Previous!, Services.Host.Log, _stop.Token);
        AwaitDatabase();

        IEnumerable<CatalogEntry> HeirsIn(Catalog all) =>
            all.Entries.Values.Where(it => heirs.Contains(it.Id) && it.Previous is not null);
    }

    private void AwaitDatabase()
    {
        if (Services.AwaitDatabase(_run.Source, _stop.Token).GetAwaiter().GetResult() is { } obstacle)
            throw new IOException(obstacle);
    }

    public sealed record Member(ViewFlow Flow, ViewSwap Swap);
}
