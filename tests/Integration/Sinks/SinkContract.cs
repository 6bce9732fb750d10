using System.Text;
using System.Text.Json;
using Confluent.Kafka;
using Millrace.Integration.Connect;
using Millrace.Integration.Faults;

namespace Millrace.Integration.Sinks;

/// <summary>
/// The contract of every sink, as one scenario with <c>millrace connect worker</c> in processes of its own. After each
/// step the group's offsets must reach the end of the topics, and the target must then equal them. The short form kills
/// worker and target once each; MILLRACE_FAULTS=full kills 30 times, and MILLRACE_SEED chooses other points.
/// </summary>
public abstract partial class SinkContract(Servers servers)
{
    private static readonly string[] HostileTexts =
    [
        "'); DROP TABLE orders; --", "\"", "\\", "\\N", "a\tb\nc\r\nd", "\\.", "`x`", "]]", "${topic}", "%s %2F",
        "../../up", "{\"$gt\":\"\"}", "redis.call('flushall')", "<b>&amp;", "a,b|c", "?@p$1", "é日本😀", "NULL", "null",
        "case", "CASE", "case ", "*",
    ];

    /// <summary>Starts a target that this test alone uses, or skips the test.</summary>
    protected abstract Task<SinkTarget> StartTargetAsync();

    [Fact]
    public async Task KeepsTheContract()
    {
        servers.Require();
        await using var target = await StartTargetAsync();
        await using var scene = new SinkScene(servers.Bootstrap, target);
        var orders = await scene.CreateTopicAsync("orders", partitions: 3);
        var notes = await scene.CreateTopicAsync("notes", partitions: 1); // a truncate is ordered only in one partition
        var random = new Random(FaultRun.Seed);
        await ContinueReleaseAsync(scene, notes);

        foreach (var text in HostileTexts.Where(target.TakesKey))
            orders.Upsert(orders.NewRow(text, text, text));
        orders.Upsert(orders.NewRow("empty", "", null));
        orders.Upsert(orders.NewRow("toast", "before", new string('t', 9000)));
        Change(notes, random, 20);
        await CheckAsync(scene, "hostile names and values, and integers beyond 2^53");

        orders.Upsert(orders.NewRow("toast", "after", ContractRow.Unavailable));
        orders.HasExtra = true;
        Change(orders, random, 40);
        Change(notes, random, 10);
        notes.Truncate();
        Change(notes, random, 10);
        await CheckAsync(scene, "an unchanged TOAST value, a new column and a truncate");

        var round = 0;
        await FaultRun.Each(FaultRun.Rounds(shortForm: 2, fullForm: 30), r => KillAsync(scene, orders, r, round++));
        await FaultRun.Each(Math.Max(1, round / 10), r => FreezeAsync(scene, orders, r));
        await PoisonAsync(scene, orders);
        await ReplayAsync(scene);
        await ReplaceTopicAsync(scene, notes, random);
        if (target.Delivery == Delivery.AtLeastOnce)
            return;
        await RenameAsync(scene);
        if (target.Delivery == Delivery.Keyed)
        {
            await VerifyAsync(scene, orders);
            await MoveKeysAsync(scene, orders);
            await ShareTargetAsync(scene, orders, notes);
            await FoldKeysAsync(scene);
            await ChangeKeyAsync(scene);
            await DeleteByFillerAsync(scene);
        }
        await FoldNamesAsync(scene);
    }

    /// <summary>
    /// Half of the changes create rows that may never change again, so that a lost record stays visible.
    /// </summary>
    private static void Change(ChangeTopic topic, Random random, int count)
    {
        for (var i = 0; i < count; i++)
        {
            var text = HostileTexts[random.Next(HostileTexts.Length)];
            var id = random.Next(2) == 0 ? $"new-{topic.Upserts.Count}" : $"hot-{random.Next(30)}";
            var choice = topic.Table.ContainsKey(id) ? random.Next(4) : -1;
            if (choice == 0)
                topic.Delete(id);
            else
                topic.Upsert(topic.NewRow(id, text, choice == 1 ? ContractRow.Unavailable : $"body {random.Next()}"));
        }
    }

    /// <summary>Writes for a random while, in small pieces, so that the sink is at work when it returns.</summary>
    private static async Task LoadAsync(ChangeTopic topic, Random random)
    {
        for (var pieces = random.Next(3, 15); pieces > 0; pieces--)
        {
            Change(topic, random, random.Next(1, 25));
            await topic.FlushAsync();
        }
    }

    private static async Task KillAsync(SinkScene scene, ChangeTopic topic, Random random, int round)
    {
        var (worker, target) = (round % 3 != 1, round % 3 != 0);
        await LoadAsync(topic, random);
        await Task.WhenAll(
            worker ? scene.Worker.Process.Kill() : Task.CompletedTask,
            target ? scene.Target.KillAsync() : Task.CompletedTask);
        await LoadAsync(topic, random);
        await Task.WhenAll(
            worker ? scene.StartWorkerAsync() : Task.CompletedTask,
            target ? scene.Target.RestartAsync() : Task.CompletedTask);
        await CheckAsync(scene, $"kill -9 of {(!target ? "the worker" : worker ? "both" : "the target")}");
    }

    private static async Task FreezeAsync(SinkScene scene, ChangeTopic topic, Random random)
    {
        var frozen = scene.Worker;
        await LoadAsync(topic, random);
        await frozen.Process.Freeze();
        await LoadAsync(topic, random);
        await scene.StartWorkerAsync();
        await CheckAsync(scene, "the takeover from a frozen worker");

        // Once the woken worker runs alone and has caught up, it has finished whatever it was frozen in.
        frozen.Process.Thaw();
        Assert.Equal(0, await scene.Worker.Process.Terminate());
        scene.Worker = frozen;
        await CheckAsync(scene, "the frozen worker woke");
    }

    private static async Task PoisonAsync(SinkScene scene, ChangeTopic topic)
    {
        var sent = new List<Task<DeliveryResult<byte[]?, byte[]?>>>();
        topic.Touch();
        if (scene.Target.Poisoned(topic.NewRow("poison", "poison", null)) is { } refused)
            sent.Add(topic.Poison(refused));
        if (scene.Target.ParsesValues)
            sent.Add(topic.Garbage());
        topic.Touch();
        await topic.FlushAsync();
        var poison = await Task.WhenAll(sent);
        if (poison.Length == 0)
            return;

        var trace = await scene.FailureAsync();
        Assert.Contains(topic.Name, trace, StringComparison.Ordinal);
        Assert.True(poison.Any(p => trace.Contains($"offset {p.Offset.Value}", StringComparison.Ordinal)), trace);

        var dead = scene.Name + "-dead";
        await scene.ConfigureAsync(("errors.tolerance", "all"), ("errors.deadletterqueue.topic.name", dead),
            ("errors.deadletterqueue.topic.replication.factor", "1"),
            ("errors.deadletterqueue.context.headers.enable", "true"));
        await CheckAsync(scene, "poison records");
        await CommitMarkers.AwaitAsync(scene.Bootstrap, dead);
        var letters = TopicReader.Read(scene.Bootstrap, [dead]).Select(letter =>
            (Header(letter, "topic"), Header(letter, "partition"), Header(letter, "offset"), letter.Value));
        Assert.Equal(
            poison.Select(p => ((string?)p.Topic, (string?)$"{p.Partition.Value}", (string?)$"{p.Offset.Value}",
                (string?)Encoding.UTF8.GetString(p.Message.Value!))).Order(),
            letters.Distinct().Order());

        static string? Header(TopicRecord letter, string name) =>
            letter.Headers.Single(header => header.Name == "__connect.errors." + name).Value;
    }

    /// <summary>
    /// A keyed target must survive a reset of all its offsets. For the others that is a request for a second copy, so
    /// only the group is rewound, as after the loss of its commits.
    /// </summary>
    private static async Task ReplayAsync(SinkScene scene)
    {
        await scene.StopAsync();
        await (scene.Target.Delivery == Delivery.Keyed ? scene.ResetOffsetsAsync() : scene.RewindGroupAsync());
        await scene.SendAsync(HttpMethod.Put, "/resume");
        await CheckAsync(scene, "a replay from the start");
    }

    private static async Task VerifyAsync(SinkScene scene, ChangeTopic topic)
    {
        // The row that the target refused is a difference until its key is deleted.
        if (scene.Target.Poisoned(topic.NewRow("poison", "poison", null)) is { } refused)
            topic.Delete(refused.Id);
        await CheckAsync(scene, "the deletion of the poison record's key");
        var report = await scene.SendAsync(HttpMethod.Post, "/verify");
        Assert.True(JsonElement.Parse(report).GetProperty("differences").GetInt64() == 0, report);

        await scene.Target.RemoveAsync(topic.Name, "toast");
        var (code, output) = await scene.VerifyAsync();
        Assert.True(code == 1 && output.Contains("toast", StringComparison.Ordinal),
            $"verify ended with {code} for a target that lacks the row 'toast': {output}");
    }

    private static async Task CheckAsync(SinkScene scene, string step)
    {
        foreach (var topic in scene.Topics)
            topic.Touch();
        await scene.CaughtUpAsync(step);
        foreach (var topic in scene.Topics)
            await CompareAsync(scene, topic, step);
    }

    private static async Task CompareAsync(SinkScene scene, ChangeTopic topic, string step)
    {
        var differences = TargetComparison.Differences(topic, scene.Target, await scene.Target.ReadAsync(topic.Name));
        Assert.True(differences.Count == 0, $"After {step}, the target differs from {topic.Name} in "
            + $"{differences.Count} rows:\n{string.Join('\n', differences.Take(10))}\n{scene.Logs}");
    }
}
