using System.Data.Common;
using System.Diagnostics;
using Millrace.Integration.Life.Databases;
using MongoDB.Driver;

namespace Millrace.Integration.Life;

/// <summary>What only the target has after the source has gone back in time.</summary>
/// <param name="Marker">A row of the ledger that the source has lost.</param>
/// <param name="LastTick">The last transaction before the source went back.</param>
internal sealed record LostPast(int Marker, long LastTick);

/// <summary>Watches the pipeline during one step, and fails as soon as it breaks a promise.</summary>
internal sealed class Judge(Scene scene)
{
    /// <summary>The status may rest on evidence that is 10 s old. The rest allows for a busy machine.</summary>
    private static readonly TimeSpan MaxEvidenceAge = TimeSpan.FromSeconds(13);
    private readonly TimeSpan _stuckTimeout = TimeSpan.FromSeconds(60 + (10 * scene.Slowness));

    private readonly Comparison _comparison = new(scene);

    /// <summary>What a healthy status says about a difference.</summary>
    private enum Promise
    {
        /// <summary>It is false whenever the difference is older than the status's evidence may be.</summary>
        Current,

        /// <summary>It is false if it lasts that long, because the pipeline must first notice a migration.</summary>
        Equal,

        /// <summary>Nothing, but the difference must go away.</summary>
        Eventual,
    }

    /// <summary>An accident that happens once, when the status shows a copy.</summary>
    public Func<Task>? Strike { get; set; }

    public LostPast? LostPast { get; set; }

    /// <summary>Whether the step changes rows behind the pipeline's back. If not, a difference is a false alarm.
    /// </summary>
    public bool ExpectsDifferences { get; init; }

    /// <summary>Waits until the pipeline has caught up under writes, and until the target equals the source.</summary>
    public async Task SettleAsync(params IReadOnlyCollection<Table> damaged)
    {
        await CatchUpAsync();
        await scene.Application.Writer.SuspendedAsync(() => UntilAsync(Promise.Equal,
            async () => await LacksAsync(scene.Application.Tick) ?? await _comparison.OfTargetAsync(damaged)));
    }

    /// <summary>Ends a step: settles, stops the writer, and waits until the topics equal the source too.</summary>
    public async Task ConcludeAsync()
    {
        await SettleAsync();
        await scene.Application.Writer.StopAsync();
        Strike = null;
        await UntilAsync(Promise.Eventual, _comparison.OfTopicsAsync);
    }

    public Task CatchUpAsync()
    {
        var tick = scene.Application.Tick;
        return UntilAsync(Promise.Current, () => LacksAsync(tick));
    }

    /// <summary>Waits until a comparison in the background has found the damage, and the named fixes have helped.
    /// </summary>
    public Task UntilDamageIsFoundAsync() => scene.Application.Writer.SuspendedAsync(
        () => UntilAsync(Promise.Eventual, () => _comparison.OfTargetAsync([])));

    /// <summary>Waits until the status admits an obstruction, unless changes keep arriving despite it.</summary>
    public async Task UntilStallIsReportedAsync()
    {
        var ticks = new Queue<(TimeSpan At, long Tick)>();
        var end = scene.Age + (1.5 * MaxEvidenceAge);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (await pace.WaitForNextTickAsync() && scene.Age < end)
        {
            await scene.Application.WriteAsync(1);
            var now = scene.Age;
            ticks.Enqueue((now, scene.Application.Tick));
            if (!(await scene.User.ReadStatusAsync()).IsHealthy)
                return;
            if (now - ticks.Peek().At > MaxEvidenceAge && await LacksAsync(ticks.Dequeue().Tick) is { } difference)
                Assert.Fail($"The status is healthy, but {difference}");
        }
    }

    private async Task<string?> TryAsync(Func<Task<string?>> findDifference)
    {
        try
        {
            return await findDifference();
        }
        catch (Exception error) when (error is DbException or MongoException or Confluent.Kafka.KafkaException
            || (scene.HasStore && error is Xunit.Sdk.TrueException))
        {
            return $"the copy cannot be read: {error.Message}";
        }
    }

    private async Task<string?> LacksAsync(long tick) =>
        await scene.Target.LedgerAsync(Table.TickRow) is var found && found >= tick
            ? null
            : $"the target is at transaction {found ?? 0} and lacks transaction {tick}";

    private async Task UntilAsync(Promise promise, Func<Task<string?>> findDifference)
    {
        var waited = Stopwatch.StartNew();
        var suspected = Stopwatch.StartNew();
        var reached = new HashSet<string>();
        using var pace = new PeriodicTimer(TimeSpan.FromSeconds(1));
        do
        {
            var age = suspected.Elapsed;
            var status = await ObserveAsync();

            // A slow pipeline is not stuck while it reaches further states. One that goes in circles is.
            if (reached.Add(status.State))
                waited.Restart();

            // A pipeline that works off a backlog says so by its lag. One that never ends it counts as stuck.
            var isOverdue = promise != Promise.Eventual && age > status.Lag + MaxEvidenceAge;
            var obstacle = scene.User.IsWaitingForCommand ? "the command has not succeeded" : $"it is {status.State}";
            if (status.IsCopying && Strike is { } strike)
            {
                Strike = null;
                scene.User.ExcuseCommand();
                await strike();
                waited.Restart();
                suspected.Restart();
            }
            else if (status.IsHealthy && !scene.User.IsWaitingForCommand)
            {
                obstacle = await TryAsync(findDifference);
                if (obstacle is null)
                    return;
                Assert.False(isOverdue, $"The status is healthy, but {obstacle}");
            }
            else
            {
                await scene.User.ReactAsync();
                if (promise == Promise.Equal)
                    suspected.Restart();
            }
            Assert.True(waited.Elapsed < _stuckTimeout, $"The pipeline is stuck: {obstacle}");
            // A copy of these tables is brief, so a strike needs frequent looks.
            pace.Period = TimeSpan.FromMilliseconds(40 * scene.Slowness)
                + (waited.Elapsed / (Strike is null ? 10 : 100));
        }
        while (await pace.WaitForNextTickAsync(TestContext.Current.CancellationToken));
    }

    private async Task<Status> ObserveAsync()
    {
        var status = await scene.User.ReadStatusAsync();
        scene.Reader.Excuse(scene.Copied.Append(Table.Ledger).Where(table => status.SetAside.Any(table.HasHad)));

        Assert.False(status.HasDifference && !ExpectsDifferences, "A comparison calls a right pipeline unhealthy.");

        // Without consent to drops, Iceberg keeps a renamed table. Only one that the status names may stay.
        if (!scene.Definition.AllowsDrops)
            scene.Definition.Abandoned.UnionWith(status.KeptForSnapshots);
        if (LostPast is { } past && !scene.User.HasConsented)
        {
            var isIntact = await scene.Target.LedgerAsync(past.Marker) is not null
                && await scene.Target.LedgerAsync(Table.TickRow) <= past.LastTick;
            Assert.True(isIntact, "A source from the past has changed the target without consent.");
        }
        return status;
    }
}
