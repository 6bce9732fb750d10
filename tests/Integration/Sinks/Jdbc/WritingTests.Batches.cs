using Millrace.Connect.Sinks;

namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>What a task remembers of one batch for the next, after that batch's buffers are released.</summary>
public sealed partial class WritingTests
{
    private static readonly (string, string) ToSecondKey = ("__debezium.newkey", """{"id":"second"}""");
    private static readonly (string, string) FromFirstKey = ("__debezium.oldkey", """{"id":"first"}""");

    [Fact]
    public async Task AChangedKeyKeepsTheToastValueOfAnEarlierBatch()
    {
        var target = await databases.OfAsync("postgres");
        await using var rig = new JdbcRig(target);
        await rig.WriteAsync(rig.Record("first", """{"body":"kept"}"""), rig.Record("first", null, ToSecondKey));
        await rig.WriteAsync(rig.Record("second", $$"""{"body":"{{Toast}}"}""", FromFirstKey));
        Assert.Equal(["second|kept"], await target.LinesAsync($"SELECT id, body FROM {rig.Table}"));
    }

    [Fact]
    public async Task ATombstoneMayFollowItsDeleteInTheNextBatch()
    {
        var target = await databases.OfAsync("postgres");
        await using var rig = new JdbcRig(target, "collection.name.format=${source.table}");
        await rig.WriteAsync(Event(rig, "c", "first"), Event(rig, "c", "second"), Event(rig, "d", "first"));
        await rig.WriteAsync(rig.Record("first", null));
        Assert.Equal(["second"], await target.LinesAsync($"SELECT id FROM {rig.Table}"));
    }

    [Fact]
    public async Task EachEventOfATableGoesWhereItsOwnSourceSays()
    {
        var target = await databases.OfAsync("postgres");
        await using var rig = new JdbcRig(target, "collection.name.format=${source.table}_${source.shard}");
        SinkRecord Of(string id, string shard) => rig.Record(id,
            $$"""{"after":{"id":"{{id}}"},"source":{"table":"{{rig.Table}}","shard":"{{shard}}"},"op":"c"}""");
        await rig.WriteAsync(Of("1", "east"), Of("2", "west"), Of("3", "west"));
        await rig.WriteAsync(Of("4", "west"), Of("5", "east"));
        Assert.Equal(["1", "5"], await target.LinesAsync($"SELECT id FROM {rig.Table}_east ORDER BY id"));
        Assert.Equal(["2", "3", "4"], await target.LinesAsync($"SELECT id FROM {rig.Table}_west ORDER BY id"));
    }

    [Fact]
    public async Task AForeignKeyFollowsAKeyThatChangesBetweenBatches()
    {
        var target = await databases.OfAsync("postgres");
        await using var rig = new JdbcRig(target, "transactions.topic=db.transaction");
        await target.QueryAsync($"CREATE TABLE {rig.Table} (id text PRIMARY KEY); CREATE TABLE {rig.Table}_child "
            + $"(parent text REFERENCES {rig.Table} ON DELETE CASCADE ON UPDATE CASCADE); "
            + $"INSERT INTO {rig.Table} VALUES ('first'); INSERT INTO {rig.Table}_child VALUES ('first')");
        await rig.WriteAsync(Event(rig, "d", "first", ToSecondKey));
        await rig.WriteAsync(rig.Record("first", null, ToSecondKey), Event(rig, "c", "second", FromFirstKey));
        Assert.Equal(["second"], await target.LinesAsync($"SELECT parent FROM {rig.Table}_child"));
    }

    private static SinkRecord Event(JdbcRig rig, string operation, string id, params (string, string)[] headers)
    {
        var part = operation == "d" ? "before" : "after";
        return rig.Record(id,
            $$"""{"{{part}}":{"id":"{{id}}"},"source":{"table":"{{rig.Table}}"},"op":"{{operation}}"}""", headers);
    }
}
