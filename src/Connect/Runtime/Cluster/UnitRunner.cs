using Millrace.Base;
using Millrace.Client.Placing;
using Millrace.Client.Producing;

namespace Millrace.Connect.Runtime.Cluster;

/// <summary>
/// Runs one unit of connectors whenever this node owns it, and claims it when its owner is silent.
/// The connectors run only between reading this process's claim and reading a later one.
/// </summary>
/// <param name="start">Starts the unit's connectors; returns null if that should be tried again.</param>
/// <param name="isObsolete">Whether running connectors must be started again.</param>
internal sealed class UnitRunner(
    string unit, WorkerChannel channel, Func<IConnectorLease, Task<Connectors?>> start,
    Func<Connectors, bool> isObsolete, TimeProvider time, Action<Notice> log)
{
    private const int MaxReportedTopics = 200;
    private static readonly TimeSpan Heartbeat = TimeSpan.FromSeconds(1);

    private readonly SemaphoreSlim _reporting = new(1);
    private volatile Connectors? _running;
    private object? _reported; // the version of the connectors whose properties are in the topic
    private (object? Of, List<PlainRecord> Entries) _definitions = (null, []); // of a version and an epoch

    /// <summary>The unit's connectors while they run here.</summary>
    public Connectors? Running => _running;

    private string Name => unit.Length == 0 ? "the stored connectors" : $"connector {unit}";

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                var held = await channel.Claims.AcquireAsync(unit, cancellation);
                await OwnAsync(new Lease(unit, held, channel), cancellation);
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
            if (_running is not { } connectors || channel.Placement.Mine(unit) is not { } held)
                return;

            // The version and the records come first, so that neither is newer than the reported connectors.
            var report = new Report(connectors, held, connectors.Version, connectors.Records, connectors.States);
            var heartbeat = unit == WorkerChannel.Stored && channel.AllReadEntries
                ? await WriteEntriesAsync(report, cancellation)
                : await WritePropertiesAsync(report, cancellation);
            await channel.EraseExposedAsync(unit, cancellation);
            await channel.WriteAsync(heartbeat, cancellation);
        }
        finally
        {
            _reporting.Release();
        }
    }

    public static ConnectorReport Shortened(ConnectorReport state) => state.Topics.Count <= MaxReportedTopics
        ? state
        : state with { Topics = [.. state.Topics.OrderByDescending(topic => topic.LagRows).Take(MaxReportedTopics)] };

    /// <summary>Writes what has changed, connector by connector, and returns the heartbeat that must follow.</summary>
    private async Task<WorkerMessage> WriteEntriesAsync(Report report, CancellationToken cancellation)
    {
        var epoch = report.Held.Epoch;
        _reported = null;
        if (!(report.Version, epoch).Equals(_definitions.Of))
        {
            var definitions = report.States.Select(state => new ConnectorEntry(epoch, state.Name)
            {
                Properties = report.PropertiesOf(state.Name),
                Record = report.Records.GetValueOrDefault(state.Name),
            });
            _definitions = ((report.Version, epoch), [.. definitions.Select(channel.Entries.Encode)]);
        }

        var states = report.States.Select(it => channel.Entries.Encode(new(epoch, it.Name) { State = Shortened(it) }));
        await channel.WriteEntriesAsync(epoch, _definitions.Entries.Concat(states), cancellation);
        return Message(WorkerMessageKind.Heartbeat, report) with { States = [], HasEntries = true };
    }

    /// <summary>Writes all properties as one record if any has changed, and returns a heartbeat with all states.
    /// </summary>
    private async Task<WorkerMessage> WritePropertiesAsync(Report report, CancellationToken cancellation)
    {
        if (!report.Version.Equals(_reported))
        {
            var properties = report.States.Select(state => state.Name).ToDictionary(name => name, report.PropertiesOf);
            var message = Message(WorkerMessageKind.Properties, report) with { Records = report.Records };
            await channel.WriteAsync(message with { Properties = properties }, cancellation);
            _reported = report.Version;
        }

        return Message(WorkerMessageKind.Heartbeat, report) with { States = [.. report.States.Select(Shortened)] };
    }

    private WorkerMessage Message(WorkerMessageKind kind, Report report) =>
        channel.Message(kind, unit) with { Ownership = report.Held };

    private async Task OwnAsync(Lease lease, CancellationToken cancellation)
    {
        Invariant.That(_running is null);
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
                log($"node {channel.OwnershipOf(unit)!.Owner.NodeId.As("node_id")} has taken over {Name.As("unit")}");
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

    private sealed record Report(
        Connectors Connectors, Ownership Held, object Version, Dictionary<string, StoredCapture> Records,
        IReadOnlyList<ConnectorReport> States)
    {
        public IReadOnlyDictionary<string, string> PropertiesOf(string connector) =>
            Connectors.Properties(connector) ?? new Dictionary<string, string>();
    }

    private sealed class Lease(string unit, Ownership held, WorkerChannel channel) : IConnectorLease
    {
        public int NodeId => held.Owner.NodeId;

        public long Tenure => held.Tenure;

        public bool IsLost => channel.Claims.IsLost(unit, held);

        public bool AllNodesReadRows => channel.AllReadRows;

        public Task ConfirmAsync(CancellationToken cancellation) =>
            channel.Claims.ConfirmAsync(unit, held, cancellation);
    }
}
