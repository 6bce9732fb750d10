using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks;
using Millrace.Integration.Sinks.Jdbc;
using static System.StringComparison;
using static Millrace.Integration.Connect.SinkRuntime.SinkRig;

namespace Millrace.Integration.Connect.SinkRuntime;

/// <summary>What the runtime does for every sink about shared tables, changed keys and versions.</summary>
public sealed class RowGuardTests
{
    private static readonly string[] JsonKeys = ["key.converter=JsonConverter", "key.converter.schemas.enable=false"];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task TwoNamesThatTheTargetFoldsStopTheTaskUntilTheyAreRoutedToOne()
    {
        await using var rig = await StartAsync();
        await rig.Broker.CreateTopicAsync("Orders");
        await rig.ProduceAsync(Rows(0, 1));
        await rig.PutAsync();
        await rig.CaughtUpAsync();
        await rig.WrittenAsync(1);
        await rig.ProduceAsync(Rows(1, 1), "Orders");
        await rig.PutAsync("topics=orders,Orders");
        Assert.Contains("treats the names orders and Orders as one", await rig.FailureAsync(), Ordinal);
        Assert.Single(rig.Target.Written);

        await rig.PutAsync("topics=orders,Orders", "transforms=one", "transforms.one.type=RegexRouter",
            "transforms.one.regex=.*", "transforms.one.replacement=orders");
        await rig.WrittenAsync(2);
        Assert.Contains(rig.Log, line => line.Contains("target_shared", Ordinal)
            && line.Contains("publish.via.partition.root", Ordinal));
    }

    [Fact]
    public async Task TwoFoldedNamesOfDifferentTasksAreNoticedAlthoughTheirTopicsWereEmpty()
    {
        await using var rig = await StartAsync();
        await rig.Broker.CreateTopicAsync("Orders");
        await rig.Broker.CreateTopicAsync("busy", 2);
        await rig.PutAsync("topics=Orders,busy,orders", "tasks.max=2");
        await rig.UntilAsync(() => rig.Report.Tasks is [{ Partitions.Count: 2 }, { Partitions.Count: 2 }]);
        Assert.All(rig.Report.Tasks, task => Assert.Single(task.Partitions, id => id.StartsWith("busy", Ordinal)));
        await rig.ProduceAsync(Rows(0, 20), "busy");
        await rig.WrittenAsync(20);
        await rig.ProduceAsync(Rows(0, 1));
        await rig.WrittenAsync(21);

        await rig.ProduceAsync(Rows(0, 1), "Orders");
        await rig.UntilAsync(() => rig.Target.Written.Count > 21 || rig.Report.Tasks.Any(it => it.State == "FAILED"));

        Assert.Contains(rig.Report.Tasks, task => task.Trace?.Contains("as one", Ordinal) == true);
    }

    [Fact]
    public async Task ATruncateKeepsTheRowsOfAnotherTableInItsTopicAlsoInAReplay()
    {
        await using var rig = await StartAsync();
        await rig.ProduceAsync([("1", Event("c", "shard1", "{}")), ("2", Event("c", "shard2", "{}"))]);
        await rig.PutAsync();
        await rig.WrittenAsync(2);
        await rig.Worker.TargetAsync(Name, TargetState.Stopped);
        await rig.ProduceAsync([(null, Event("t", "shard1"))]);
        await rig.PutAsync("errors.tolerance=all", "errors.deadletterqueue.topic.name=dead");
        await rig.Worker.TargetAsync(Name, TargetState.Started);
        await rig.UntilAsync(() => rig.Report.Sink?.DeadLetters == 1);
        await rig.Worker.ReplayAsync(Name, null);
        Assert.DoesNotContain(rig.Target.Written, record => record.Kind == ChangeKind.Truncate);
    }

    [Fact]
    public async Task ATruncateKeepsTheRowsOfAnotherConnector()
    {
        await using var rig = await StartAsync();
        await rig.Broker.CreateTopicAsync("more");
        await rig.ProduceAsync(Rows(0, 1), "more");
        await rig.PutAsync("topics=more", "consumer.override.group.id=other", "transforms=one",
            "transforms.one.type=RegexRouter", "transforms.one.regex=.*", "transforms.one.replacement=orders");
        await rig.WrittenAsync(1);
        await rig.ProduceAsync([(null, Event("t", "orders"))]);
        await rig.PutAsync();
        Assert.Contains("topic more, from the consumer group other", await rig.FailureAsync(), Ordinal);
    }

    [Fact]
    public async Task ASkippedTruncateIsWrongAcrossRestartsUntilAComparisonPasses()
    {
        await using var rig = await StartAsync(target: new MemorySink { AppliesTruncates = false });
        await rig.ProduceAsync([("1", Event("c", "orders", "{}")), (null, Event("t", "orders"))]);
        await rig.PutAsync();
        await rig.WrittenAsync(2);
        await rig.CaughtUpAsync();
        await rig.PutAsync("batch.size=7");
        await rig.UntilAsync(() => rig.Report.Findings is [{ Id: "truncate_skipped:orders", IsUnhealthy: true }]);

        Assert.Equal(["1"], rig.Target.Rows.Keys);
        Assert.NotEqual(0, await rig.Worker.VerifyAsync(Name, [], _ => { }, Cancellation));
        Assert.Single(rig.Report.Findings);

        rig.Target.Rows.Clear();
        Assert.Equal(0, await rig.Worker.VerifyAsync(Name, [], _ => { }, Cancellation));
        await rig.PutAsync("batch.size=8");
        await rig.CaughtUpAsync();
        Assert.Empty(rig.Report.Findings);
    }

    [Fact]
    public async Task KeysKeepTheirOrderInATopicThatGrewBeforeTheSinkBegan()
    {
        await using var rig = await StartAsync(partitions: 2);
        await rig.ProduceAsync(Rows(0, 3000).Select(row => row with { Value = """{"n":"old"}""" }));
        await rig.Cluster.Topics.AddPartitionsAsync("orders", 3, Cancellation);
        await rig.ProduceAsync(Rows(0, 3000).Reverse().Select(row => row with { Value = """{"n":"new"}""" }));
        await rig.PutAsync("batch.size=50", "tasks.max=3");
        await rig.WrittenAsync(6000);
        await rig.CaughtUpAsync();

        Assert.Equal(["new"], rig.Target.Rows.Values.Select(row => row["n"]).Distinct());
        Assert.Empty(rig.Report.Findings);
    }

    [Fact]
    public async Task FieldsThatChangeWhileTheSinkIsStoppedAreFindings()
    {
        await using var rig = await StartAsync();
        await rig.ProduceAsync([("""{"id":1}""", TypedRow.With("id int32 1", "n int64 1"))]);
        await rig.PutAsync([.. JsonKeys, "value.converter.schemas.enable=true"]);
        await rig.WrittenAsync(1);
        await rig.Worker.TargetAsync(Name, TargetState.Stopped);
        await rig.ProduceAsync([("""{"id":1,"shop":2}""", TypedRow.With("id int64 1", "n int32 1", "shop int32 2"))]);
        await rig.Worker.TargetAsync(Name, TargetState.Started);
        await rig.WrittenAsync(2);
        Assert.Single(rig.Log, line => line.Contains("changes from (id) to (id, shop)", Ordinal));
        Assert.Single(rig.Log, line => line.Contains("column_added: column shop is new", Ordinal));
        await rig.UntilAsync(() => rig.Report.Findings.Select(finding => finding.Name).Order()
            .SequenceEqual(["column_added", "column_changed", "key_changed"]));
        Assert.Equal(["key_changed:orders"], rig.Report.Findings.Where(it => it.IsWrong).Select(it => it.Id));

        // Only the source can show that the old rows are right.
        await rig.CaughtUpAsync();
        Assert.Equal(0, await rig.Worker.VerifyAsync(Name, [], _ => { }, Cancellation));
        await rig.Worker.TargetAsync(Name, TargetState.Stopped);
        await rig.UntilAsync(() => rig.Report.Findings is [{ Name: "key_changed" }]);
        Assert.Null(await rig.Worker.AlterOffsetsAsync(Name, null));
        await rig.UntilAsync(() => rig.Report.Findings is []);
    }

    [Fact]
    public async Task ADeleteWithOnlyItsReplicaIdentityGivesNoOtherKey()
    {
        await using var rig = await StartAsync();
        await rig.ProduceAsync([
            ("""{"id":1}""", """{"id":1,"code":5,"__deleted":"true"}"""),
            ("""{"id":2}""", """{"id":2,"code":0,"__deleted":"true"}"""),
        ]);
        await rig.PutAsync([.. JsonKeys, "transforms=key", "transforms.key.type=ValueToKey",
            "transforms.key.fields=code", "flattened.deletes=keep"]);
        Assert.Contains("offset 1, field code", await rig.FailureAsync(), Ordinal);
        Assert.Equal(ChangeKind.Upsert, Assert.Single(rig.Target.Written).Kind);
    }

    /// <summary>The target ignores the first of the keys 0, 1 and 0 for a version.</summary>
    [Theory]
    [InlineData(2, null)]
    [InlineData(3, "set version.epoch=1")]
    [InlineData(5000, "set version.epoch=1")]
    public async Task AVersionConflictNeedsALaterRecordOfItsKey(long version, string? remedy)
    {
        await using var rig = await StartAsync(target: new MemorySink { IsVersioned = true });
        rig.Target.BeforeWrite = (_, batch) =>
        {
            if (batch.Records is [{ Offset: 0 } first])
                batch.Conflicts.Add((first, version));
            return Task.CompletedTask;
        };
        await rig.ProduceAsync([.. Rows(0, 2), .. Rows(0, 1)]);
        await rig.PutAsync("batch.size=1");
        await rig.WrittenAsync(1);
        if (remedy is null)
            await rig.CaughtUpAsync();
        else
            Assert.Contains(remedy, await rig.FailureAsync(), Ordinal);
    }

    private static string Event(string op, string table, string after = "null") =>
        $$"""{"before":null,"after":{{after}},"source":{"table":"{{table}}"},"op":"{{op}}"}""";
}
