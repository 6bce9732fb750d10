using System.Text;
using Millrace.Admin.Records;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks;
using static Millrace.Integration.Connect.SinkRuntime.SinkRig;

namespace Millrace.Integration.Connect.SinkRuntime;

/// <summary>Records that a sink cannot write, their replay, and the comparison of a target with its topic.</summary>
public sealed class DeadLetterTests
{
    private const string Toast = "__debezium_unavailable_value";
    private static readonly string[] Tolerant = ["errors.tolerance=all", "errors.deadletterqueue.topic.name=dead"];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("""{"n":-1}""", "offset 5, field n: the target cannot take the record: it is negative")]
    [InlineData("{", "offset 5: the value cannot be read: it is not valid JSON")]
    public async Task ABadRecordStopsTheTaskAfterThoseBeforeIt(string value, string trace)
    {
        await using var rig = await StartAsync();
        rig.Target.BeforeWrite = RefuseNegativeAsync;
        await rig.ProduceAsync([.. Rows(0, 5), ("bad", value), .. Rows(6, 5)]);
        await rig.PutAsync();

        Assert.StartsWith($"topic orders, partition 0, {trace}", await rig.FailureAsync(), StringComparison.Ordinal);
        Assert.Equal([0, 1, 2, 3, 4], rig.Target.Written.Select(record => record.Offset));
        var committed = Assert.Single((await rig.Worker.OffsetsAsync(Name)).Value!).Offset!;
        Assert.InRange((long)committed["kafka_offset"]!, 0, 5);
    }

    [Fact]
    public async Task ABadRecordBecomesOneDeadLetterThoughTheTaskFailsAfterWritingIt()
    {
        await using var rig = await StartAsync();
        var writes = 0;
        rig.Target.BeforeWrite = (context, batch) =>
            ++writes == 1 ? throw new IOException("reset") : RefuseNegativeAsync(context, batch);
        await rig.ProduceAsync([.. Rows(0, 5), ("a", "{"), ("b", """{"n":-1}"""), .. Rows(7, 5)]);
        await rig.PutAsync(Tolerant);
        await rig.WrittenAsync(10);

        var letters =
            await rig.Cluster.Records.ReadAsync(new RecordQuery("dead"), Cancellation).ToListAsync(Cancellation);
        Assert.Equal(["a { orders 0 5 copy 0 VALUE_CONVERTER", """b {"n":-1} orders 0 6 copy 0 TASK_PUT"""],
            letters.Select(letter => string.Join(' ', new[] { letter.Key, letter.Value }.Concat(
                "topic partition offset connector.name task.id stage".Split(' ')
                    .Select(name => letter.Header($"__connect.errors.{name}")))
                    .Select(b => Encoding.UTF8.GetString(b!)))));
        var newest = Assert.Single((await rig.Worker.DeadLettersAsync(Name, 1)).Value!);
        Assert.Equal((6, "n", "it is negative"), (newest.Offset, newest.Field, newest.Reason));
        await rig.UntilAsync(() => rig.Report.Sink is { DeadLetters: 2, Written: 10 });
    }

    [Fact]
    public async Task AReplayWritesEachLetterOnceAndNeverOverALaterRecord()
    {
        await using var rig = await StartAsync();
        await rig.Broker.CreateTopicAsync("other");
        rig.Target.BeforeWrite = async (_, batch) =>
        {
            await Task.Yield();
            if (batch.Records.FirstOrDefault(record => record.Row!["n"].AsInt64 < 0) is { } bad)
                throw new SinkRecordException("it is negative", "n", bad);
        };
        await rig.ProduceAsync(
            [("alone", """{"n":-1}"""), ("old", """{"n":-2}"""), ("toast", """{"n":-3,"t":"long"}"""),
            ("broken", "{"), ("old", """{"n":2}"""), ("toast", $$"""{"n":3,"t":"{{Toast}}"}""")]);
        await rig.ProduceAsync([("elsewhere", """{"n":-4}""")], "other");
        await rig.PutAsync([.. Tolerant, "topics=orders,other"]);
        await rig.UntilAsync(() => rig.Report.Sink is { DeadLetters: 5, Written: 2 });
        await rig.Worker.TargetAsync(Name, TargetState.Paused);

        rig.Target.BeforeWrite = (_, _) => Task.CompletedTask;
        Assert.Equal(new(new ReplayResult(2, 1, 1)), await rig.Worker.ReplayAsync(Name, "orders"));
        Assert.Equal(["alone -1", "old 2", "toast 3 long"],
            rig.Target.Rows.Select(row => $"{row.Key} {string.Join(' ', row.Value.Values)}").Order());
        Assert.Equal(new(new ReplayResult(1, 0, 1)), await rig.Worker.ReplayAsync(Name, null));
        Assert.Equal("broken"u8.ToArray(), Assert.Single((await rig.Worker.DeadLettersAsync(Name, 10)).Value!).Key);
    }

    [Fact]
    public async Task ALetterOfAFormerTopicReplacesNoRow()
    {
        await using var rig = await StartAsync();
        rig.Target.BeforeWrite = RefuseNegativeAsync;
        await rig.ProduceAsync([.. Rows(0, 5), ("a", """{"n":-1}""")]);
        await rig.PutAsync(Tolerant);
        await rig.UntilAsync(() => rig.Report.Sink is { DeadLetters: 1, Written: 5 });
        await rig.Worker.TargetAsync(Name, TargetState.Stopped);
        await rig.Cluster.Topics.DeleteAsync(["orders"], Cancellation);
        await rig.Broker.CreateTopicAsync("orders");
        await rig.ProduceAsync([("a", """{"n":7}""")]);
        Assert.Null(await rig.Worker.AlterOffsetsAsync(Name, null));
        await rig.Worker.TargetAsync(Name, TargetState.Started);
        await rig.WrittenAsync(6);

        rig.Target.BeforeWrite = (_, _) => Task.CompletedTask;
        Assert.Equal(new(new ReplayResult(0, 0, 1)), await rig.Worker.ReplayAsync(Name, null));
        Assert.Equal("7", rig.Target.Rows["a"]["n"]);
    }

    [Fact]
    public async Task VerifyNamesEveryKindOfDifference()
    {
        await using var rig = await StartAsync();
        await rig.ProduceAsync([("truncated", Event("c", "x")), (null, Event("t", null)), ("changed", Event("c", "x")),
            ("missing", Event("r", "x")), ("deleted", Event("c", "x")), ("deleted", Event("d", null)),
                ("deleted", null),
            ("toast", Event("c", "long")), ("toast", Event("u", Toast))]);
        await rig.PutAsync();
        await rig.WrittenAsync(9);
        await rig.CaughtUpAsync();
        var lines = new List<string>();
        Assert.Equal(0, await rig.Worker.VerifyAsync(Name, [], lines.Add, Cancellation));
        Assert.Equal([1, 1, 7], rig.Target.Batches);

        var rows = rig.Target.Rows;
        rows.Remove("missing");
        rows["changed"]["t"] = rows["toast"]["t"] = "y";
        rows["deleted"] = rows["truncated"] = rows["extra"] = [];
        Assert.Equal(6, await rig.Worker.VerifyAsync(Name, [], lines.Add, Cancellation));
        Assert.Equal(
        [
            "orders: 5 keys, 0 differ", "orders: key truncated is deleted in the topic, but the target has it",
            "orders: key changed differs in t", "orders: key missing is missing in the target",
            "orders: key deleted is deleted in the topic, but the target has it", "orders: key toast differs in t",
            "orders: 5 keys, 5 differ; the target has 1 rows that are not in the topic",
        ], lines);

        static string Event(string op, string? text)
        {
            var after = text is null ? "null" : $$"""{"t":"{{text}}"}""";
            return $$"""{"before":null,"after":{{after}},"source":{},"op":"{{op}}"}""";
        }
    }

    /// <summary>It does not say which record is wrong, as a database does not.</summary>
    private static Task RefuseNegativeAsync(SinkContext context, SinkBatch batch) =>
        batch.Records.Any(record => record.Row!["n"].AsInt64 < 0)
            ? throw new SinkRecordException("it is negative", "n") : Task.CompletedTask;
}
