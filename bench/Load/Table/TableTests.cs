using Millrace.Bench.Compare;

namespace Millrace.Load.Table;

/// <summary>The table of <c>./dev bench</c>. It fails on wrong data, and not on a missed goal.</summary>
public sealed class TableTests
{
    [Fact]
    public async Task Measure()
    {
        var report = new Report();
        var failures = new List<Exception>();
        Guard("single node", () => NodeParts.Run(report, Guard));
        if (Plan.Has("cluster"))
            Note("cluster", await Record.ExceptionAsync(() => ClusterPart.RunAsync(report)));
        if (Plan.Has("failover"))
            Note("failover", await Record.ExceptionAsync(() => FailoverPart.RunAsync(report)));
        if (Plan.Has("scrub"))
            Note("scrub", await Record.ExceptionAsync(() => ScrubPart.RunAsync(report)));
        if (Plan.Has("mqtt"))
            Note("mqtt", await Record.ExceptionAsync(() => MqttPart.RunAsync(report)));
        if (Plan.Has("tiering"))
            Note("tiering", await Record.ExceptionAsync(() => TieringPart.RunAsync(report)));
        if (Plan.Has("tiering-start"))
            Note("tiering-start", await Record.ExceptionAsync(() => TieredStartPart.RunAsync(report)));
        if (Plan.Has("cdc"))
            Note("cdc", await Record.ExceptionAsync(() => CdcPart.RunAsync(report)));
        if (Plan.Has("replicate") || Plan.Has("replicate-application"))
            Note("replicate", await Record.ExceptionAsync(() => ReplicatePart.RunAsync(report)));
        if (Plan.Has("replicate-paired"))
            Note("replicate-paired", await Record.ExceptionAsync(() => PairedBacklogPart.RunAsync(report)));
        if (Plan.Has("replicate-apply"))
            Note("replicate-apply", await Record.ExceptionAsync(() => ApplyPart.RunAsync(report)));
        if (Plan.Has("replicate-backlogs") || Plan.Has("replicate-growth"))
            Note("scaling", await Record.ExceptionAsync(() => ScalingPart.RunAsync(report)));
        if (Plan.Has("replicate-mysql"))
            Note("replicate-mysql", await Record.ExceptionAsync(() => MySqlPart.RunAsync(report)));
        foreach (var (name, run) in CostParts(report).Where(part => Plan.Has(part.Key)))
            Note(name, await Record.ExceptionAsync(run));
        if (Plan.Has("cutover"))
            Note("cutover", await Record.ExceptionAsync(() => CutoverPart.RunAsync(report)));
        if (Plan.Has("comparison"))
            Note("comparison", await Record.ExceptionAsync(() => ComparisonPart.RunAsync(report)));
        if (Plan.Has("journal"))
            Note("journal", await Record.ExceptionAsync(() => JournalPart.RunAsync(report)));
        foreach (var (name, load) in SinksPart.Loads().Where(it => Plan.Has("sinks") || Plan.Has($"sink-{it.Key}")))
            Note($"sink-{name}", await Record.ExceptionAsync(() => SinksPart.RunAsync(report, load)));
        foreach (var (name, load) in SinksPart.Loads())
        {
            if (load is StoreLoad store && (Plan.Has("targets") || Plan.Has($"target-{name}")))
                Note($"target-{name}", await Record.ExceptionAsync(() => TargetsPart.RunAsync(report, store)));
        }
        await MeasureAsync("rules", RulesPart.RunAsync);
        await MeasureAsync("history", HistoryPart.RunAsync);
        await MeasureAsync("sql", SqlPart.RunAsync);
        await MeasureAsync("sql-state", SqlStatePart.RunAsync);
        await MeasureAsync("views", ViewsPart.RunAsync);
        if (Plan.Has("start"))
            Guard("start", () => NodeParts.Start(report));
        await File.WriteAllTextAsync(
            Checkout.File("bench", "results.md"), $"{report}", TestContext.Current.CancellationToken);
        Assert.True(failures.Count == 0, string.Join('\n', failures));

        async Task MeasureAsync(string part, Func<Report, Task> run) =>
            Note(part, Plan.Has(part) ? await Record.ExceptionAsync(() => run(report)) : null);

        void Guard(string part, Action run) => Note(part, Record.Exception(run));

        void Note(string part, Exception? failure)
        {
            if (failure is null)
                return;
            failures.Add(failure);
            report.Note($"The part '{part}' failed: {failure.Message.Split('\n')[0]}");
        }
    }

    [Theory]
    [InlineData(2.0, null, "at least 2: met")]
    [InlineData(2.1, null, "at least 2.1: **not met**")]
    [InlineData(null, 2.0, "at most 2: met")]
    [InlineData(null, 1.9, "at most 1.9: **not met**")]
    [InlineData(null, null, "")]
    public void A_goal_is_checked_against_the_ratio_of_medians(double? atLeast, double? atMost, string goal) =>
        Assert.Equal(
            $"| work | 200 | 100 | 2.00 (0.8 to 6.00) | {goal} |  |  |",
            $"{new Row("work", new(200, 100, 300), new(100, 50, 125)) { AtLeast = atLeast, AtMost = atMost }}");

    [Theory]
    [InlineData(200.0, "a value of at most 200: met")]
    [InlineData(199.0, "a value of at most 199: **not met**")]
    public void A_goal_without_a_peer_is_checked_against_the_median(double limit, string goal) =>
        Assert.Equal(
            $"| work | 200 |  |  | {goal} |  |  |",
            $"{new Row("work", new(200, 100, 300), null) { ValueAtMost = limit }}");

    [Theory]
    [InlineData(0.5, 0.3, 120.0, "client")]
    [InlineData(1.2, 0.5, null, "client")]
    [InlineData(0.7, 1.1, 500.0, "shared CPU")]
    [InlineData(1.0, 0.4, 500.0, "broker")]
    [InlineData(0.3, 1.0, 500.0, "broker")]
    public void The_limit_follows_from_the_null_broker_and_the_cores(
        double client, double server, double? nullRate, string limit)
    {
        Figure[] figures = [new(Results.Rate, 100), new(Results.ClientCores, client), new(Results.ServerCores, server)];

        Assert.Equal(limit, new Results(figures).Limit(nullRate, cores: 2).Split(':')[0]);
    }

    private static Dictionary<string, Func<Task>> CostParts(Report report) => new()
    {
        ["large-schema"] = () => LargeSchemaPart.RunAsync(report, part => part.MeasureStartAndIdleAsync()),
        ["large-schema-slow"] = () => LargeSchemaPart.RunAsync(report, part => part.MeasureSlowStartAsync()),
        ["large-schema-migration"] = () => LargeSchemaPart.RunAsync(report, part => part.MeasureMigrationAsync()),
        ["large-views"] = () => LargeViewsPart.RunAsync(report, grows: false),
        ["large-views-growth"] = () => LargeViewsPart.RunAsync(report, grows: true),
        ["migrations"] = () => MigrationsPart.RunAsync(report),
        ["many-records"] = () => ManyPartitionsPart.RecordsAsync(report),
        ["many-replicas"] = () => ManyPartitionsPart.RejoinAsync(report),
        ["many-logs"] = () => ManyPartitionsPart.RestartAsync(report),
        ["many-nodes"] = () => LargeClusterPart.RunAsync(report),
        ["saturated"] = () => SaturatedPart.RunAsync(report),
        ["erase"] = () => ErasePart.RunAsync(report),
        ["stream"] = () => StreamPart.RunAsync(report),
        ["replicate-large"] = () => ReplicatePart.RunLargeAsync(report),
        ["webhooks"] = () => WebhooksPart.RunAsync(report),
        ["pgbench"] = () => PgbenchPart.RunAsync(report),
    };
}
