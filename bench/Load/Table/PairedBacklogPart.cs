using Millrace.Bench.Compare;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Lets a pipeline and a subscription apply the same backlogs, one directly after the other. In
/// <see cref="ReplicatePart"/> they are minutes apart, and a shared machine's speed changes meanwhile.
/// A cold measurement begins as soon as a new server process is ready.
/// </summary>
internal sealed class PairedBacklogPart(Report report, MillraceServer server, PairedBacklogPart.Side[] sides)
{
    private const string Rate = "transactions/s";

    private Side Ours => sides[0];

    private string Title => $"{Ours} beside {sides[1]}, {Ours.Database.Name}";

    public static async Task RunAsync(Report report)
    {
        await using var source = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        await using var target = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        await using var subscriber = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        await using var server = await MillraceServer.Start();
        foreach (var workload in (Workload[])[Workload.OfApplication(Plan.Rows), Workload.OfHelpDesk(Plan.Rows)])
        {
            await using var database = await SourceDatabase.CreateAsync(source, target, workload);
            Side[] sides =
            [
                new(new Pipeline(source, target, server) { Options = [Pipeline.NoTopics] }, database),
                new(new Subscription(source, subscriber), new SourceDatabase(source, subscriber, workload)),
            ];
            foreach (var side in sides)
                await side.Database.CopyAsync(side.Replica);
            await new PairedBacklogPart(report, server, sides).MeasureAsync();
            foreach (var side in sides)
                await side.Database.EndAsync(side.Replica);
        }
    }

    private async Task MeasureAsync()
    {
        await sides[1].SetEnabledAsync(false);
        var running = MeasureBacklogs(Ours, isCold: true);
        running = MeasureBacklogs(running, isCold: false);
        await running.SetEnabledAsync(false);

        var results = report.Alternate(sides, side => Report.Wait(() => MeasureLatencyAsync(side)));
        foreach (var (figure, goal) in new[] { (Results.P50, 3), (Results.P99, 4) })
            report.Add(Row.Of($"{Title}, cold, commit to visible, {figure}", results, figure) with { AtMost = goal });
        foreach (var side in sides)
            await side.Database.ApplyAsync(side.Replica, await side.Database.TickAsync());
    }

    /// <summary>A round begins with the side that has ended the previous one, because only that one runs.</summary>
    /// <returns>The side that runs afterwards.</returns>
    private Side MeasureBacklogs(Side running, bool isCold)
    {
        long? backlogEnd = null;
        Side[] order = running == Ours ? sides : [sides[1], Ours];
        var results = report.Alternate(order, side => Report.Wait(async () =>
        {
            var isFirst = backlogEnd is null;
            var end = backlogEnd ?? await side.Database.WriteBacklogAsync(side.Replica);
            backlogEnd = isFirst ? end : null;
            await side.Database.CheckpointAsync();
            if (isCold && side == Ours)
                await RestartAsync();
            var seconds = await side.Database.ApplyAsync(side.Replica, end);
            if (isFirst)
                await side.SetEnabledAsync(false);
            running = side;
            return [new(Rate, side.Database.Backlog / seconds)];
        }));
        if (order[0] != Ours)
            results.Reverse();
        var row = Row.Of($"{Title}, {(isCold ? "cold" : "warm")}, paired backlogs, {Rate}", results, Rate);
        report.Add(row with { AtLeast = 1.2 });
        return running;
    }

    private async Task<Figure[]> MeasureLatencyAsync(Side side)
    {
        if (side == Ours)
            await RestartAsync();
        await side.SetEnabledAsync(true);
        var delays = await side.Database.DelaysAsync();
        await side.SetEnabledAsync(false);
        return [new(Results.P50, delays[delays.Count / 2]), new(Results.P99, delays[delays.Count * 99 / 100])];
    }

    private async Task RestartAsync()
    {
        await server.Terminate();
        await server.StartAgain();
        await Poll.Until(IsServingAsync, () => server.Errors);

        async Task<bool> IsServingAsync() => await Record.ExceptionAsync(() => Ours.SetEnabledAsync(false)) is null;
    }

    internal sealed record Side(Replica Replica, SourceDatabase Database)
    {
        public Task SetEnabledAsync(bool isEnabled) => Replica.SetEnabledAsync(Database.Name, isEnabled);

        public override string ToString() => $"{Replica}";
    }
}
