using Millrace.Protocol;

namespace Millrace.Connect.Runtime.Cluster;

/// <summary>
/// Runs one unit of connectors whenever this node owns it, and claims it when its owner is silent.
/// 1. The connectors run only between reading this process's claim and reading a later one.
/// 2. An owner is replaced only if it stays silent for a while in which this node could write to the topic, so that an
/// outage of the topic alone moves nothing.
/// </summary>
/// <param name="start">Starts the unit's connectors; returns null if that should be tried again.</param>
/// <param name="isObsolete">Whether running connectors must be started again.</param>
internal sealed class UnitRunner(
    string unit, WorkerChannel channel, Func<IConnectorLease, Task<Connectors?>> start,
    Func<Connectors, bool> isObsolete, TimeProvider time, Action<Notice> log)
{
    public static readonly TimeSpan Silence = TimeSpan.FromSeconds(4);

    private const int MaxReportedTopics = 200;
    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LastChance = TimeSpan.FromSeconds(2);

    /// <summary>Spreads the nodes' claims, so that the first is usually read before a second is written.</summary>
    private readonly TimeSpan _turn = TimeSpan.FromMilliseconds(channel.Self.NodeId % 5 * 150);

    private readonly SemaphoreSlim _reporting = new(1);
    private volatile Connectors? _running;
    private object? _reported; // the version of the connectors whose properties are in the topic

    /// <summary>The unit's connectors while they run here.</summary>
    public Connectors? Running => _running;

    private Placement? Placement => channel.Placements.GetValueOrDefault(unit);

    private string Name => unit.Length == 0 ? "the stored connectors" : $"connector {unit}";

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                if (Placement is { IsReleased: false, Ownership: var held } && held.Owner == channel.Self)
                    await OwnAsync(new Lease(this, channel, held.Tenure), cancellation);
                else
                    await StandByAsync(cancellation);
            }
            catch (IOException)
            {
                await Task.Delay(Heartbeat, time, cancellation);
            }
        }
    }

    /// <summary>Writes the connectors' states, and their properties if those have changed.</summary>
    /// <exception cref="IOException">The topic is unavailable.</exception>
    public async Task ReportAsync(CancellationToken cancellation)
    {
        await _reporting.WaitAsync(cancellation);
        try
        {
            if (_running is not { } connectors || Placement?.Ownership is not { } held || held.Owner != channel.Self)
                return;
            var version = connectors.Version;
            var states = connectors.States;
            if (_reported != version)
            {
                var properties = states.Select(state => state.Name).ToDictionary(
                    name => name, name => connectors.Properties(name) ?? new Dictionary<string, string>());
                await channel.WriteAsync(
                    Message(WorkerMessageKind.Properties) with { Properties = properties }, cancellation);
                await channel.EraseExposedAsync(unit, cancellation);
                _reported = version;
            }

            await channel.WriteAsync(
                Message(WorkerMessageKind.Heartbeat) with { States = [.. states.Select(Shortened)] }, cancellation);

            WorkerMessage Message(WorkerMessageKind kind) => channel.Message(kind, unit) with { Ownership = held };
        }
        finally
        {
            _reporting.Release();
        }
    }

    /// <summary>Lets another node take the unit at once. Call after <see cref="RunAsync"/> has ended.</summary>
    public Task ReleaseAsync(CancellationToken cancellation) =>
        Placement?.Ownership is { } held && held.Owner == channel.Self
            ? channel.WriteAsync(
                channel.Message(WorkerMessageKind.Release, unit) with { Ownership = held }, cancellation)
            : Task.CompletedTask;

    private static ConnectorReport Shortened(ConnectorReport state) => state.Topics.Count <= MaxReportedTopics
        ? state
        : state with { Topics = [.. state.Topics.OrderByDescending(topic => topic.LagRows).Take(MaxReportedTopics)] };

    private async Task StandByAsync(CancellationToken cancellation)
    {
        var seen = Placement;
        if (seen is { IsReleased: true })
        {
            await Task.Delay(_turn, time, cancellation);
        }
        else if (seen is not null && seen.Ownership.Owner.NodeId != channel.Self.NodeId)
        {
            if (time.GetElapsedTime(seen.HeardAt) < Silence)
            {
                await Task.Delay(Heartbeat / 4, time, cancellation);
                return;
            }

            await channel.CatchUpAsync(cancellation);
            await Task.Delay(LastChance + _turn, time, cancellation);
        }

        await channel.CatchUpAsync(cancellation);
        if (ReferenceEquals(Placement, seen))
            await channel.WriteAsync(channel.Message(WorkerMessageKind.Claim, unit), cancellation);
    }

    private async Task OwnAsync(Lease lease, CancellationToken cancellation)
    {
        if (await start(lease) is not { } connectors)
            throw new IOException("The stored connectors cannot be read.");
        log.Info($"this node now runs {Name.As("unit")}");
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        (_reported, _running) = (null, connectors);
        var beating = BeatAsync(ended.Token);
        try
        {
            await channel.UntilAsync(() => lease.IsLost || isObsolete(connectors), cancellation);
            if (lease.IsLost)
                log($"node {Placement!.Ownership.Owner.NodeId.As("node_id")} has taken over {Name.As("unit")}");
        }
        finally
        {
            _running = null;
            await ended.CancelAsync();
            await beating.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await connectors.DisposeAsync();
        }
    }

    private async Task BeatAsync(CancellationToken cancellation)
    {
        while (true)
        {
            await ReportAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await Task.Delay(Heartbeat, time, cancellation);
        }
    }

    private sealed class Lease(UnitRunner runner, WorkerChannel channel, long tenure) : IConnectorLease
    {
        public int NodeId => channel.Self.NodeId;

        public long Tenure => tenure;

        public bool IsLost => runner.Placement?.Ownership is not { } held
            || held.Owner != channel.Self || held.Tenure != tenure;

        public async Task ConfirmAsync(CancellationToken cancellation)
        {
            await channel.CatchUpAsync(cancellation);
            await channel.UntilAsync(() => !IsLost, cancellation);
        }
    }
}
