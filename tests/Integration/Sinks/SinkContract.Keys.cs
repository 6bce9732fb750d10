using Millrace.Shared;

namespace Millrace.Integration.Sinks;

/// <summary>The steps about keys that move, change or only seem equal, and about tables that topics share.</summary>
public abstract partial class SinkContract
{
    /// <summary>Each key gets an unread record in its old partition, and then one in its new partition.</summary>
    private static async Task MoveKeysAsync(SinkScene scene, ChangeTopic topic)
    {
        await scene.StopAsync();
        foreach (var id in topic.Table.Keys.ToList())
            topic.Upsert(topic.NewRow(id, "second", null));
        await scene.AddPartitionAsync(topic);
        foreach (var id in topic.Table.Keys.ToList())
            topic.Upsert(topic.NewRow(id, "third", null));
        await topic.FlushAsync();
        await scene.SendAsync(HttpMethod.Put, "/resume");
        for (var stage = 1; stage <= 2 && scene.Target.UsesVersions; stage++)
            await scene.RaiseEpochAsync();
        await CheckAsync(scene, "a new partition");
    }

    private static async Task ShareTargetAsync(SinkScene scene, ChangeTopic kept, ChangeTopic truncated)
    {
        await scene.StopAsync();
        await scene.ConfigureAsync(("errors.tolerance", "none"), ("transforms", "one"),
            ("transforms.one.type", "RegexRouter"), ("transforms.one.regex", ".*"),
            ("transforms.one.replacement", kept.Name));
        truncated.Truncate();
        await truncated.FlushAsync();
        await scene.SendAsync(HttpMethod.Put, "/resume");
        await scene.FailureAsync($"also has the rows of topic {kept.Name}");
        await CompareAsync(scene, kept, "a refused truncate");
    }

    /// <summary>Keys that differ in case have two rows, or the second is refused. Neither removes the other.</summary>
    private static async Task FoldKeysAsync(SinkScene scene)
    {
        var links = await scene.CreateTopicAsync("links", partitions: 1);
        var folds = await scene.Target.CreateFoldingAsync(links.Name);
        await scene.SwitchToAsync([links]);
        links.Upsert(links.NewRow("aB3x", "first", null));
        await scene.CaughtUpAsync("the first of two similar keys");
        links.Delete("Ab3X");
        await scene.CaughtUpAsync("the delete of a similar key");

        var second = links.NewRow("Ab3X", "second", null);
        if (folds)
        {
            await scene.FailureAsync($"offset {(await links.Poison(second)).Offset.Value}");
        }
        else
        {
            links.Upsert(second);
            await scene.CaughtUpAsync("the second of two similar keys");
        }
        await CompareAsync(scene, links, "two keys that differ in case");
    }

    private static async Task ChangeKeyAsync(SinkScene scene)
    {
        var stock = await scene.CreateTopicAsync("stock", partitions: 1);
        await scene.SwitchToAsync([stock]);
        stock.Upsert(stock.NewRow("bolt", "north", null));
        await scene.CaughtUpAsync("a row with the former key");
        stock.HasNameInKey = true;
        await stock.Poison(stock.NewRow("bolt", "south", null));

        var finding = $"the key of topic {stock.Name} changes from (id) to (id, name)";
        await Poll.Until(() => scene.Worker.Process.Errors.Contains(finding, StringComparison.Ordinal),
            () => $"a changed primary key is not reported\n{scene.Logs}");
    }

    /// <summary>The target's key is seq, which is 0 in a delete that has only the replica identity.</summary>
    private static async Task DeleteByFillerAsync(SinkScene scene)
    {
        var codes = await scene.CreateTopicAsync("codes", partitions: 1);
        codes.Upsert(codes.NewRow("zero", "stays", null) with { Seq = 0 });
        codes.Upsert(codes.NewRow("seven", "stays", null) with { Seq = 7 });
        var delete = await codes.DeleteWithFillers("seven");
        await scene.SwitchToAsync([codes], ("flattened.deletes", "delete"), ("transforms", "unwrap,key"),
            ("transforms.unwrap.type", "io.debezium.transforms.ExtractNewRecordState"),
            ("transforms.unwrap.delete.tombstone.handling.mode", "rewrite"),
            ("transforms.key.type", "org.apache.kafka.connect.transforms.ValueToKey"),
            ("transforms.key.fields", "seq"));
        await scene.FailureAsync($"offset {delete.Offset.Value}, field seq");
        await CompareAsync(scene, codes, "a delete with a filler as its key");
    }

    /// <summary>Two topics have two tables, or the task stops before the second writes into the first one's.</summary>
    private static async Task FoldNamesAsync(SinkScene scene)
    {
        var first = await scene.CreateTopicAsync(SinkTarget.Twin, partitions: 1);
        var second = await scene.CreateTopicAsync(scene.Target.FoldedTwin ?? "Twin_a", partitions: 1);
        await scene.SwitchToAsync([first, second]);
        first.Upsert(first.NewRow("same", "first", null));
        await scene.CaughtUpAsync("the first of two similar names");

        second.Upsert(second.NewRow("same", "second", null));
        if (scene.Target.FoldedTwin is null)
        {
            await CheckAsync(scene, "two names that differ in case");
            return;
        }
        await second.FlushAsync();
        await scene.FailureAsync("as one");
        await CompareAsync(scene, first, "two names that the target treats as one");
    }
}
