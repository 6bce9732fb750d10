using Millrace.Client.Consuming;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Serving;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>
/// Each view over topics commits by itself, so a statement that reads one beside a related relation needs a common
/// position. The ends of their topics are one if each view had processed, before these ends were taken, all that its
/// shared inputs hold afterwards. Serves one statement.
/// </summary>
internal sealed class ViewPositions
{
    public const string OptOut =
        "On the SQL port, SET millrace.require_one_moment = off accepts rows of different moments.";

    private readonly SessionContext _session;
    private readonly Catalog _catalog;
    private readonly Snapshot _snapshot;

    /// <summary>The origins that a view over topics has in common with another input of the statement.</summary>
    private readonly HashSet<string> _shared;
    private readonly List<Relation> _related;

    /// <summary>The views over topics through which the shared origins reach the statement.</summary>
    private readonly List<Relation> _views;

    public ViewPositions(SessionContext session, Catalog catalog, Snapshot snapshot, IReadOnlyList<Relation> inputs)
    {
        _session = session;
        _catalog = catalog;
        _snapshot = snapshot;
        _shared = [.. inputs.Where(it => it.IsViewOverTopics).SelectMany(view =>
            inputs.Where(it => it.Name != view.Name).SelectMany(it => it.Origins).Intersect(view.Origins))];
        _related = [.. inputs.Where(IsShared)];
        _views = ViewsBelow(_related).FindAll(IsShared);
    }

    /// <summary>Whether an input is read from the snapshot, and not from its topic.</summary>
    public required Func<Relation, bool> IsStored { get; init; }

    public bool IsNeeded => _views.Count > 0;

    /// <summary>Whether the inputs are of several sources, which have no common position.</summary>
    public static bool MixesSources(IEnumerable<Relation> inputs) =>
        inputs.Select(input => input.Source).OfType<string>().Distinct().Skip(1).Any();

    /// <summary>The views over topics among some relations, and those that these views read.</summary>
    public static List<Relation> ViewsBelow(IEnumerable<Relation> relations)
    {
        var views = new Dictionary<string, Relation>();
        for (var open = new Queue<Relation>(relations); open.TryDequeue(out var view);)
        {
            if (!view.IsViewOverTopics || !views.TryAdd(view.Name, view))
                continue;
            foreach (var input in view.Plan!.Inputs)
                open.Enqueue(input);
        }
        return [.. views.Values];
    }

    /// <summary>The error of a statement that has no common position.</summary>
    public SqlException Refusal() => new(SqlState.SerializationFailure,
        $"cannot read {string.Join(" and ", _related.Select(it => $"\"{it.Name}\""))} at one moment")
    {
        Hint = "RESUME a view that does not run, and repeat the statement or its transaction after FLUSH. If the "
            + $"inputs change all the time, create a materialized view of this query. {OptOut}",
    };

    /// <summary>Waits for a common position, and makes the reads end there. Returns false if none comes.</summary>
    public async Task<bool> TryFixAsync(RepeatableReads reads, TimeSpan timeout, CancellationToken cancellation)
    {
        var names = _related.ConvertAll(it => it.Name);
        if (reads.HasCommonPosition(names))
            return true;
        var time = _session.Engine.Host.Time;
        for (var began = time.GetTimestamp(); ;)
        {
            var changed = _session.Engine.Supervisor.Changed;
            var statuses = _views.ConvertAll(view => _session.Engine.Supervisor.StatusOf(_catalog.Entries[view.Name]));
            var behind = await FirstBehindAsync(statuses, cancellation);
            if (behind is null)
            {
                await AwaitSourcesAsync(cancellation);
                var ends = await EndsAsync(cancellation);
                behind = await FirstBehindAsync(statuses, cancellation);
                if (behind is null)
                    return _related.Where(IsStored).All(IsUnchanged) && reads.TryFix(names, ends);
            }
            var left = timeout - time.GetElapsedTime(began);
            if (left <= TimeSpan.Zero || behind.State is QueryState.Paused or QueryState.Failed)
                return false;
            await changed.WaitAsync(left, time, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Whether a transaction that looks open in the topic may already show in a status or a related topic.
    /// </summary>
    private static bool MayLackMarkers(Relation relation) => relation.Plan is not null || relation.IsDebezium;

    private bool IsShared(Relation relation) => _shared.Overlaps(relation.Origins);

    private async Task<QueryStatus?> FirstBehindAsync(List<QueryStatus> statuses, CancellationToken cancellation)
    {
        foreach (var (view, status) in _views.Zip(statuses))
        {
            foreach (var input in view.Plan!.Inputs.Where(IsShared))
            {
                var read = status.IsLive ? status.Offsets.GetValueOrDefault(_catalog.FirstNameOf(input.Name)) : null;
                var spec = MayLackMarkers(input) ? OffsetSpec.Latest : OffsetSpec.LastStable;
                var ends = await _session.Engine.Server.OffsetsAsync(input.Topic!, spec, cancellation);
                if (ends.Any(end => end.Value > (read?.GetValueOrDefault(end.Key) ?? 0)))
                    return status;
            }
        }
        return null;
    }

    private async Task<Dictionary<string, Dictionary<int, long>>> EndsAsync(CancellationToken cancellation)
    {
        var server = _session.Engine.Server;
        var ends = new Dictionary<string, Dictionary<int, long>>();
        foreach (var input in _related.Where(it => !IsStored(it)))
            ends[input.Topic!] = MayLackMarkers(input) ? await server.AwaitMarkersAsync(input.Topic!, cancellation)
                : await server.OffsetsAsync(input.Topic!, OffsetSpec.LastStable, cancellation);
        return ends;
    }

    /// <summary>
    /// A source's store and its tables' topics advance independently, and meet at the end of the database's log. A
    /// source that cannot get there has a warning of its own.
    /// </summary>
    private async Task AwaitSourcesAsync(CancellationToken cancellation)
    {
        var ofSources = _views.SelectMany(view => view.Plan!.Inputs).Concat(_related)
            .Where(it => it.Source is not null && IsShared(it)).ToList();
        var usesStore = _related.Any(IsStored) || ofSources.Exists(it => it.Plan is not null);
        if (usesStore && !ofSources.Exists(it => _session.Health.IsInDoubt(it, _catalog)))
            await _session.Sources.AwaitAsync(_related.Select(it => _catalog.Entries[it.Name]), _catalog, cancellation);
    }

    private bool IsUnchanged(Relation stored)
    {
        using var newest = _session.Engine.Sources.TryMoment(_catalog.Entries[stored.Source!]);
        return newest?.HasChangedSince(_snapshot.MomentOf(stored)!, stored.StoreId) == false;
    }
}
