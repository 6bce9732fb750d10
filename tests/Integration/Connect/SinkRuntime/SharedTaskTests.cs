using System.Text;
using Millrace.Admin.Connectors;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Runtime.Cluster;
using Millrace.Connect.Sinks;
using static Millrace.Integration.Connect.SinkRuntime.SinkRig;

namespace Millrace.Integration.Connect.SinkRuntime;

/// <summary>Two workers in the test's process that share the stored connectors.</summary>
public sealed class SharedTaskTests
{
    [Fact]
    public async Task WorkersShareTasksObeyAnyOfThemAndTakeOverFromOneThatLeaves()
    {
        await using var rig = await StartAsync(partitions: 2);
        using var store = new TopicConnectorStore(rig.Broker.BootstrapServers) { CreatesOnRead = true };
        using var topic = new WorkerTopic(rig.Broker.BootstrapServers, _ => true);
        await topic.CreateAsync(TestContext.Current.CancellationToken);
        await using var staying = Worker(2);
        await using (var leaving = Worker(1))
        {
            rig.Target.BeforeWrite = (_, batch) => batch.Records.FirstOrDefault(r => r.Key.Text == "7") is { } bad
                ? throw new SinkRecordException("it is unlucky", record: bad) : Task.CompletedTask;
            leaving.Start("w1");
            Assert.Null(await leaving.PutAsync(Name,
                Properties("tasks.max=2", "errors.tolerance=all", "errors.deadletterqueue.topic.name=dead"), null));
            staying.Start("w2");
            await rig.UntilAsync(() => IsSpread(staying) && IsSpread(leaving));
            await rig.ProduceAsync(Rows(0, 100));
            await rig.WrittenAsync(99);

            var runs = staying.States[0].Tasks.Select(task => task.Run).ToList();
            Assert.Null(await staying.RestartTaskAsync(Name, 1));
            Assert.Equal([true, false], staying.States[0].Tasks.Select(task => runs.Contains(task.Run)));
            rig.Target.BeforeWrite = (_, _) => Task.CompletedTask;
            Assert.Single((await staying.DeadLettersAsync(Name, 10)).Value!);
            Assert.Equal(new(new ReplayResult(1, 0, 0)), await staying.ReplayAsync(Name, null));
        }

        await rig.ProduceAsync(Rows(100, 100));
        await rig.WrittenAsync(200);
        await rig.UntilAsync(() => staying.States[0].Tasks is [{ Worker: "w2" }, { Worker: "w2" }]);
        Assert.Equal(Enumerable.Range(0, 200), rig.Target.Written.Select(r => (int)r.Row!["n"].AsInt64).Order());

        ClusterConnectors Worker(int id) =>
            new(id, [], rig.Host, new ConfigProviders([], rig.Host.Plugins.Validate), store, topic);

        static bool IsSpread(ClusterConnectors worker) => worker.States is [var report]
            && report.Tasks.Where(task => task.Partitions.Count == 1).Select(task => task.Worker).Order()
                .SequenceEqual(["w1", "w2"]);
    }

    [Fact]
    public async Task NoRecordHoldsAllConnectorsUnlessAnEarlierReleaseMayRun()
    {
        var cancellation = TestContext.Current.CancellationToken;
        await using var rig = await StartAsync();
        using var store = new TopicConnectorStore(rig.Broker.BootstrapServers) { CreatesOnRead = true };
        using var topic = new WorkerTopic(rig.Broker.BootstrapServers, _ => true);
        await topic.CreateAsync(cancellation);
        string[] kept = ["alpha", "bravo"];
        await using var second = Worker(2);
        await using (var first = Worker(1))
        {
            first.Start();
            foreach (var name in kept.Append("delta"))
                Assert.Null(await first.PutAsync(name, Properties($"name={name}"), TargetState.Stopped));
            second.Start();
            Assert.Null(await second.DeleteAsync("delta", dropSlot: false));
            Assert.Equal(kept, second.States.Select(state => state.Name));
            Assert.Null(second.Properties("delta"));

            var before = Records().Count;
            Assert.Null(await second.PatchAsync("alpha", new Dictionary<string, string?> { ["tasks.max"] = "3" }, []));
            Assert.Equal("3", second.Properties("alpha")!["tasks.max"]);
            Assert.DoesNotContain(Records().Skip(before), record => Names(record, "bravo"));
        }

        // The next owner leaves only its own entries to compaction: a state and a definition of each connector.
        Assert.Null(await second.TargetAsync("bravo", TargetState.Stopped));
        Assert.Equal(2 * kept.Length, Records().GroupBy(record => record.Key)
            .Count(same => same.Key!.StartsWith("Entry/", StringComparison.Ordinal) && same.Last().Value is not null));
        Assert.DoesNotContain(Records(), record => kept.All(name => Names(record, name)));

        var probe = $$$"""{"Kind":"Probe","Unit":"","Worker":{"NodeId":3,"Process":"{{{Guid.NewGuid()}}}"}}""";
        await rig.Cluster.Records.ProduceAsync(
            topic.Name, 0, "Probe/3/"u8.ToArray(), Encoding.UTF8.GetBytes(probe), [], cancellation);
        Assert.Null(await second.TargetAsync("bravo", TargetState.Stopped));
        Assert.Equal(["Properties/2/", "Heartbeat/2/"], Records()
            .Where(record => kept.All(name => Names(record, name))).Select(record => record.Key).Distinct());

        // With a task to share, every node announces itself, and that one does not.
        Assert.Null(await second.TargetAsync("bravo", TargetState.Started));
        await rig.UntilAsync(() => Records().Last(record => record.Key == "Heartbeat/2/") is var heartbeat
            && !kept.Any(name => Names(heartbeat, name)));
        Assert.Equal(kept, second.States.Select(state => state.Name));

        ClusterConnectors Worker(int id) =>
            new(id, [], rig.Host, new ConfigProviders([], rig.Host.Plugins.Validate), store, topic);

        List<TopicRecord> Records() => TopicReader.Read(rig.Broker.BootstrapServers, [topic.Name]);

        static bool Names(TopicRecord record, string connector) =>
            record.Value?.Contains(connector, StringComparison.Ordinal) == true;
    }
}
