using System.Diagnostics;
using Millrace.Demo.Services;

namespace Millrace.Demo;

/// <summary>One run of the demo. It owns every process and the directory, and removes them however it ends.</summary>
internal sealed class DemoRun : IDisposable
{
    /// <summary>A repair under writes takes minutes on a busy machine.</summary>
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan SettleTimeout = TimeSpan.FromSeconds(5);

    private readonly DemoOptions _options;
    private readonly CancellationToken _cancelled;
    private readonly Screen _screen = new();
    private readonly string _directory;
    private readonly Guard _guard;
    private readonly List<Crash> _crashes = [];
    private readonly SinkCopies _sinks = new();
    private IShopDatabase _database = null!;
    private PrivateMillrace _millrace = null!;
    private ConsumerProcess[] _services = [];
    private OrderApplication _application = null!;

    public DemoRun(DemoOptions options, CancellationToken cancelled)
    {
        _options = options;
        _cancelled = cancelled;
        _directory = Guard.NewDirectory("millrace-demo-");
        _guard = new Guard(_directory, options.Keep);
    }

    /// <returns>Whether every copy equals the tables and nothing was lost.</returns>
    public async Task<bool> RunAsync()
    {
        await StartAsync();
        _application = new OrderApplication(_database, _options.Rate);
        var dashboard = new Dashboard(_application, _services, _sinks.All);
        await _screen.ShowAsync(dashboard, WorkAsync());
        foreach (var service in _services)
            service.End();
        _screen.Report("comparing each copy with the tables");
        var verdicts = new List<ServiceVerdict>();
        foreach (var service in _services)
            verdicts.Add(await Verdict.OfAsync(service, _application, _database, _cancelled));
        var sinks = new List<SinkVerdict>();
        foreach (var copy in _sinks.All)
            sinks.Add(await SinkCopies.CompareAsync(copy, _database, _cancelled));
        Summary.Write(dashboard, verdicts, sinks, _crashes);
        if (_options.Keep)
            _screen.Report($"Databases, logs and copies are in {_directory}");
        return verdicts.All(verdict => verdict.IsRight) && sinks.All(sink => sink.Differences == 0);
    }

    public void Dispose()
    {
        foreach (var service in _services)
            service.Dispose();
        _millrace?.Dispose();
        _sinks.Dispose();
        _database?.Dispose();
        _guard.Dispose();
    }

    private async Task StartAsync()
    {
        if (_options.Nodes > 1 && !ChildProcess.IsOnPath("etcd"))
        {
            throw new DemoException("A cluster needs etcd, which is not on PATH. Install it (Debian: apt install "
                + "etcd-server), or run the demo without --nodes.");
        }

        var clock = Stopwatch.StartNew();
        _database = await ShopDatabases.CreateAsync(_options, _directory, _guard, _screen.Report, _cancelled);
        _screen.Report(_database.Description);
        await _sinks.StartAsync(_options, _database, _directory, _guard, _screen.Report, _cancelled);
        _millrace = new PrivateMillrace(_database, _sinks.All.OfType<ServerCopy>(), _options, _directory, _guard);
        await _millrace.StartAsync(_cancelled);
        _screen.Report($"Millrace serves Kafka clients on {_millrace.Bootstrap} and captures "
            + $"{Shop.Tables.Length} tables");
        _screen.Report($"the console shows the flow at http://{_millrace.Nodes[0].Http}/ui/flow");
        foreach (var copy in _sinks.All)
        {
            _screen.Report($"the {(copy is AnalyticsCopy ? "pipeline" : "sink")} {copy.Name} writes "
                + $"{string.Join(", ", copy.Tables)} to {copy.Description}");
        }

        _ = _sinks.FollowAsync(_millrace);
        _services = [.. ServiceNames.All.Select(Service)];
        foreach (var service in _services)
            service.Start();
        if (_sinks.Analytics is { } analytics)
            await _millrace.CreatePipelineAsync(analytics.Pipeline, _cancelled);
        await UntilAsync("the services have the initial rows", () => _services.All(service =>
            service.IsConsuming && service.Report.Applied >= Shop.FirstRowsOf(service.Tables)));
        await UntilAsync("the sinks have the initial rows",
            () => _sinks.All.All(copy => copy.Position >= Shop.FirstRowsOf(copy.Tables)));
        _screen.Report($"the sinks and two services have the {Shop.FirstRowsOf(Shop.Tables)} initial rows; "
            + $"started in {clock.Elapsed.TotalSeconds:0.0} s");
    }

    private ConsumerProcess Service(string name)
    {
        var state = Path.Combine(_directory, "services", name);
        Directory.CreateDirectory(state);
        return new ConsumerProcess(name, _millrace.Bootstrap, ShopDatabases.Topics(_options.Source), state, _guard);
    }

    /// <summary>Runs the application, kills one process after another, and lets the services catch up.</summary>
    private async Task WorkAsync()
    {
        var clock = Stopwatch.StartNew();
        SetCalm(true);
        _application.Start(_cancelled);
        await UntilAtAsync(clock, 0.15);
        if (_sinks.Cache is { } cache)
            await CrashAsync(cache);
        await UntilAtAsync(clock, 0.3);
        await CrashAsync("the sales service", _services[0].Kill, async () =>
        {
            _services[0].Start();
            await UntilAsync("the sales service consumes", () => _services[0].IsConsuming);
        });
        await UntilAtAsync(clock, 0.5);
        if (_millrace.Nodes is [var single])
            await CrashAsync(single.Name, single.Kill, () => single.StartAsync(_cancelled));
        else
            await LoseNodeAsync(await _millrace.ConnectorNodeAsync(_cancelled));
        await UntilAtAsync(clock, 0.7);
        await CrashAsync(_database.Name, _database.Kill, () => _database.StartAsync(_cancelled));
        if (_sinks.Analytics is { } analytics)
        {
            await DamageAsync(analytics, "the pipeline's replication slot", analytics.DropSlotAsync);
            await DamageAsync(analytics, "the table order_lines of the pipeline's target", analytics.DropTableAsync);
        }

        await UntilAtAsync(clock, 1);
        await _application.StopAsync();
        _screen.Report($"the application stopped after {_application.Committed} commits; services catch up");
        await CatchUpAsync();
    }

    private async Task DamageAsync(AnalyticsCopy copy, string what, Func<CancellationToken, Task> drop)
    {
        SetCalm(false);
        await UntilAsync("the pipeline follows", () => copy.CopiedAt is not null);
        var begun = DateTimeOffset.UtcNow;
        await drop(_cancelled);
        _screen.Report($"dropped {what}");
        await UntilAsync("the pipeline has healed", () => copy.CopiedAt > begun);
        _screen.Report(
            $"the pipeline has healed itself after {(DateTimeOffset.UtcNow - begun).TotalMilliseconds:0} ms");
        SetCalm(true);
    }

    /// <summary>Changes flow again when the sink has passed the position that it had when its target returned.
    /// </summary>
    private Task CrashAsync(ServerCopy copy)
    {
        var position = 0L;
        return CrashAsync(copy.Target, copy.Kill, async () =>
        {
            await copy.StartAsync(_cancelled);
            position = await _millrace.PositionAsync(copy.Name, _cancelled) ?? copy.Position;
        }, () => copy.Position > position);
    }

    private async Task CrashAsync(string what, Action kill, Func<Task> restart, Func<bool>? flows = null)
    {
        SetCalm(false);
        var clock = Stopwatch.StartNew();
        kill();
        _screen.Report($"killed {what} (kill -9)");
        await restart();
        var serves = clock.Elapsed;
        _screen.Report($"{what} serves again after {serves.TotalMilliseconds:0} ms");
        var mark = NowMicros();
        await UntilAsync($"changes flow again after the crash of {what}",
            flows ?? (() => _services.All(IsBeyond(mark))));
        _screen.Report($"changes flow again after {clock.Elapsed.TotalMilliseconds:0} ms");
        _crashes.Add(new Crash(what, serves, clock.Elapsed));
        await SettleAsync();
        SetCalm(true);
    }

    /// <summary>Destroys a node and its data. The others take over before it returns, empty, and refills itself.
    /// </summary>
    private async Task LoseNodeAsync(MillraceNode node)
    {
        await UntilAsync("all replicas are in sync", () => _millrace.PartitionsInSync() is not null);
        SetCalm(false);
        var clock = Stopwatch.StartNew();
        node.Kill();
        var mark = NowMicros();
        node.DeleteData();
        _screen.Report($"killed {node.Name} (kill -9), which ran the connector, and deleted its disk");
        await UntilAsync($"changes flow without {node.Name}", () => _services.All(IsBeyond(mark)));
        var flows = clock.Elapsed;
        _screen.Report($"changes flow again after {flows.TotalMilliseconds:0} ms, on two nodes");
        await node.StartAsync(_cancelled);
        _screen.Report($"{node.Name} has rejoined with an empty disk");
        var partitions = default(int?);
        await UntilAsync($"{node.Name} is in sync", () => (partitions = _millrace.PartitionsInSync()) is not null);
        _screen.Report($"{node.Name} has refilled itself: all {partitions} partitions have three replicas in sync");
        _crashes.Add(new Crash($"{node.Name}, disk lost", clock.Elapsed, flows));
        await SettleAsync();
        SetCalm(true);
    }

    /// <summary>
    /// Waits until the backlog of every partition is consumed, or until the timeout on a busy machine.
    /// </summary>
    private async Task SettleAsync()
    {
        var clock = Stopwatch.StartNew();
        for (var mark = NowMicros(); clock.Elapsed < SettleTimeout;)
        {
            await WatchAsync();
            if (_services.All(IsBeyond(mark)) && _services.Sum(service => service.Report.Lag) < _options.Rate)
                break;
        }

        await Task.Delay(TimeSpan.FromMilliseconds(500), _cancelled);
    }

    /// <summary>
    /// Waits until each service has every committed change, or stalls. The comparison reports a stall's effect.
    /// </summary>
    private async Task CatchUpAsync()
    {
        var clock = Stopwatch.StartNew();
        var (position, since) = (0L, TimeSpan.Zero);
        while (_services.Any(s => s.Report.Applied < Verdict.ExpectedBy(s, _application) || s.Report.Lag > 0))
        {
            if (_services.Sum(s => s.Report.Position) is var now && now != position)
                (position, since) = (now, clock.Elapsed);
            if (clock.Elapsed - since > StallTimeout)
            {
                _screen.Report("changes are missing, and none has arrived "
                    + $"for {StallTimeout.TotalSeconds:0} s");
                return;
            }

            await WatchAsync();
        }

        _screen.Report($"every service has caught up after {clock.Elapsed.TotalMilliseconds:0} ms");
    }

    private async Task UntilAtAsync(Stopwatch clock, double share)
    {
        while (clock.Elapsed < _options.Duration * share)
            await WatchAsync();
    }

    private async Task UntilAsync(string what, Func<bool> isSo)
    {
        var clock = Stopwatch.StartNew();
        while (!isSo())
        {
            if (clock.Elapsed > WaitTimeout)
                throw new DemoException($"Timed out after {WaitTimeout.TotalSeconds:0} s waiting until {what}. "
                    + $"Millrace's last output:\n{_millrace.LastOutput}");
            await WatchAsync();
        }
    }

    /// <summary>Waits briefly, and throws if a process has exited unexpectedly.</summary>
    private async Task WatchAsync()
    {
        await Task.Delay(10, _cancelled);
        try
        {
            _database.ThrowIfFailed();
            _millrace.ThrowIfFailed();
            foreach (var copy in _sinks.All)
                copy.ThrowIfFailed();
            foreach (var service in _services)
                service.ThrowIfFailed();
            if (_application is not null)
                await _application.ThrowIfFailedAsync();
        }
        catch (DemoException)
        {
            // Ctrl-C reaches every process of the terminal, so an exit just before the cancellation is expected.
            await Task.Delay(TimeSpan.FromMilliseconds(300), _cancelled);
            throw;
        }
    }

    private static Func<ConsumerProcess, bool> IsBeyond(long micros) =>
        service => service.Report.NewestCommitMicros > micros;

    private static long NowMicros() => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    private void SetCalm(bool isCalm)
    {
        foreach (var service in _services)
            service.IsCalm = isCalm;
    }
}
