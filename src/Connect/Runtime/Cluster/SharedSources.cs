using System.Collections.Concurrent;
using Millrace.Base;
using Millrace.Client.Placing;
using Millrace.Connect.Config;

namespace Millrace.Connect.Runtime.Cluster;

/// <summary>
/// Runs this node's share of the stored sources. The owner of the stored connectors gives a run id to each source that
/// must run, and the nodes claim each such source by itself. An owner of release 0.2.0 gives none, and runs them all.
/// 1. A source runs here only while this process holds its unit, and at most once.
/// 2. It takes its transactional id only after the topic has confirmed both the hold and the run.
/// 3. Its unit is released only after it has stopped.
/// </summary>
/// <param name="stored">Runs the stored connectors whenever this node owns them.</param>
/// <param name="announce">Announces what this node runs.</param>
internal sealed class SharedSources(WorkerChannel channel, ConnectorHost host, ConfigProviders providers,
    IConnectorStore store, UnitRunner stored, Func<CancellationToken, Task> announce) : ISharedSources
{
    /// <summary>A node waits this many rounds before it claims, so that it has heard of the others.</summary>
    private const int WarmupRounds = 3;

    /// <summary>Together less than a node waits for the owner's reply. A source that takes longer is fenced.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(20), StartTimeout = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<string, SourceRun> _local = [];

    /// <summary>The runs whose properties this node cannot resolve or decrypt, by source.</summary>
    private readonly ConcurrentDictionary<string, Guid> _declined = [];

    public bool Exist => Ordered.States.Any(state => state.Type == ConnectorType.Source);

    private UnitReport Ordered => channel.Reports.GetValueOrDefault(WorkerChannel.Stored) ?? new();

    /// <summary>The sources that this node holds, whether they run or not.</summary>
    private IEnumerable<string> Held => channel.Placement.Holds.Keys
        .Where(unit => channel.Placement.Mine(unit) is not null).Select(SourceUnit.NameOf).OfType<string>();

    public WorkerMessage Fill(WorkerMessage message) => message with
    {
        Sources = [.. _local.Values.Select(source => source.Report)],
        Holds = Held.Select(SourceUnit.Of).Select(unit => (Unit: unit, Held: channel.Placement.Mine(unit)))
            .Where(hold => hold.Held is not null).ToDictionary(hold => hold.Unit, hold => hold.Held!),
        Declines = [.. _declined.Keys.Select(SourceUnit.Of)],
    };

    public ConnectorReport Find(ConnectorReport ordered)
    {
        if (_local.GetValueOrDefault(ordered.Name) is { IsHeld: true } local && local.Run == ordered.Run)
            return local.Report;
        return Announced(ordered.Name, ordered.Run) is { } remote ? remote with { IsRemote = true }
            : new ConnectorReport(ordered.Name, "UNASSIGNED", null)
            {
                IsStored = true,
                IsRemote = true,
                Run = ordered.Run,
            };
    }

    /// <summary>The run that the owner has ordered for a source; null if it has ordered none.</summary>
    public Guid? RunOf(string connector) => Ordered.States
        .FirstOrDefault(state => state.Name == connector && state.Run != Guid.Empty)?.Run;

    /// <summary>The worker that carries out a source's current run.</summary>
    public Worker? RunnerOf(string connector) => RunOf(connector) is { } run && Announced(connector, run) is not null
        ? channel.Placement.LiveOwner(SourceUnit.Of(connector)) : null;

    public Task StoppedAsync(string connector) => ReportUntilAsync(StopTimeout, () =>
        !channel.Alive.Any(node => node.Sources?.Exists(source => source.Name == connector) == true));

    /// <summary>Waits for a while until a node runs the source, if it must run.</summary>
    public Task StartedAsync(string connector) => RunOf(connector) is null || RunnerOf(connector) is not null
        ? Task.CompletedTask : ReportUntilAsync(StartTimeout, () => RunOf(connector) is null
            || RunnerOf(connector) is not null);

    /// <summary>Returns the source if it runs here.</summary>
    public HostedConnector? Local(string connector) =>
        _local.GetValueOrDefault(connector) is { Stopped: null } source ? source.Connector : null;

    public async Task RunAsync(CancellationToken cancellation)
    {
        try
        {
            for (var rounds = 0; ; await Task.Delay(Announcer.Poll, host.Time, cancellation))
            {
                rounds = Exist && channel.Placement.Beats > 0 ? Math.Min(rounds + 1, WarmupRounds) : 0;
                try
                {
                    await ReconcileAsync(mayClaim: rounds == WarmupRounds, cancellation);
                }
                catch (IOException)
                {
                    // The topic or the store is unavailable. A later round continues.
                }
            }
        }
        finally
        {
            foreach (var source in _local.Values)
                source.Stop(isMoving: false);
            await Task.WhenAll(_local.Values.Select(source => source.Stopped!));
        }
    }

    private static bool AreEqual(IReadOnlyDictionary<string, string> one, IReadOnlyDictionary<string, string> other) =>
        one.Count == other.Count && one.All(property => other.GetValueOrDefault(property.Key) == property.Value);

    /// <summary>The report of the source's live holder, if that carries out the run.</summary>
    private ConnectorReport? Announced(string connector, Guid run)
    {
        var owner = channel.Placement.LiveOwner(SourceUnit.Of(connector));
        return channel.Alive.FirstOrDefault(node => node.Worker == owner)?.Sources?.Find(source => source.Run == run);
    }

    private async Task ReportUntilAsync(TimeSpan limit, Func<bool> condition)
    {
        using var timeout = new CancellationTokenSource(limit, host.Time);
        try
        {
            await stored.ReportAsync(timeout.Token);
            if (stored.Running is not null)
                await channel.UntilAsync(() => stored.Running is null || condition(), timeout.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // The next heartbeat has the change, and each run fences the one before it.
        }
    }

    private async Task ReconcileAsync(bool mayClaim, CancellationToken cancellation)
    {
        var ordered = Ordered;
        var runs = ordered.States.Where(state => state.Run != Guid.Empty)
            .ToDictionary(state => state.Name, state => state.Run);
        foreach (var declined in _declined.Where(it => runs.GetValueOrDefault(it.Key) != it.Value))
            _declined.TryRemove(declined);
        await StopObsoleteAsync(runs, ordered.Epoch, cancellation);
        foreach (var name in Held.Where(name => !runs.ContainsKey(name) && !_local.ContainsKey(name)).ToList())
            await channel.Claims.ReleaseAsync(SourceUnit.Of(name), cancellation);
        List<string> units = [.. runs.Keys.Select(SourceUnit.Of)];
        if (mayClaim)
            await channel.Claims.ClaimShareAsync(units, cancellation);
        await StartAsync(runs, ordered.Epoch, cancellation);
        if (_local.Values.All(source => source.Stopped is null)
            && channel.Placement.ToGiveAway(units, unit => Of(unit)?.IsMovable == true) is { } surplus)
            Of(surplus)?.Stop(isMoving: true);

        SourceRun? Of(string unit) => _local.GetValueOrDefault(SourceUnit.NameOf(unit)!);
    }

    private async Task StopObsoleteAsync(Dictionary<string, Guid> runs, long? epoch, CancellationToken cancellation)
    {
        Dictionary<string, StoredConnector>? all = null;
        foreach (var (name, source) in _local.Where(local => local.Value.Stopped is null))
        {
            var run = runs.GetValueOrDefault(name);
            if (source.IsHeld && run == source.Run)
                continue;
            if (!source.IsHeld && channel.OwnershipOf(SourceUnit.Of(name)) is { Owner: var owner })
                host.Log($"node {owner.NodeId.As("node_id")} has taken over connector {name.As("connector")}");

            // A new owner orders every source again, which need not interrupt one whose properties are the same.
            var mayContinue = source is { IsHeld: true, HasNewOwner: true } && run != Guid.Empty
                && source.Connector.Status.State != ConnectorState.Failed;
            if (mayContinue && (all ??= await store.ReadAsync(cancellation)).GetValueOrDefault(name) is { } now
                && AreEqual(now.Properties, source.Connector.Properties))
                source.Carry(run, epoch);
            else
                source.Stop(isMoving: false);
        }

        foreach (var (name, source) in _local.Where(local => local.Value.Stopped?.IsCompleted == true))
        {
            _local.TryRemove(name, out _);
            if (source.Stopped!.Exception?.InnerException is { } error)
                host.Log($"connector {name.As("connector")} did not stop cleanly: "
                    + $"{source.Connector.Redact(error.Message).As("reason")}");
            if (source.IsMoving)
                await channel.Claims.ReleaseAsync(SourceUnit.Of(name), cancellation);
        }
    }

    /// <summary>The owner stores a source before it orders a run, so the store is at least as new as the run.</summary>
    private async Task StartAsync(Dictionary<string, Guid> runs, long? epoch, CancellationToken cancellation)
    {
        var due = Held.Where(name => runs.ContainsKey(name) && !_local.ContainsKey(name)).ToList();
        var all = due.Count == 0 ? [] : await store.ReadAsync(cancellation);
        foreach (var name in due.Where(all.ContainsKey))
        {
            if (channel.Placement.Mine(SourceUnit.Of(name)) is not { } held)
                continue;
            var source = new SourceRun(name, held, channel, announce, host.Time);
            source.Carry(runs[name], epoch);
            source.Connector = HostedConnector.Of(
                name, all[name] with { Target = TargetState.Started }, host with { Lease = source }, providers);
            var isOnlyRun = _local.TryAdd(name, source);
            Invariant.That(isOnlyRun);
            host.Log.Info($"this node now runs connector {name.As("connector")}");
            source.Connector.Start();
            if (source.Connector.HasConfigError)
                _declined[name] = source.Run;
        }
    }
}
