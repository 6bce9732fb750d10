using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Millrace.Integration.Sinks;
using Millrace.Integration.Sinks.Stores;
using MongoDB.Bson;
using MongoDB.Driver;
using StackExchange.Redis;

namespace Millrace.Load.Table;

/// <summary>Against pipelined HSET commands.</summary>
internal sealed class RedisLoad : SinkLoad
{
    public override string Title => "Redis beside pipelined HSET";

    public override int Rows => Plan.Rows / 4;

    public override async Task<SinkTarget> StartTargetAsync() => await StoreTarget.StartAsync(new RedisTarget());

    public override async Task<TimeSpan> BulkLoadAsync(
        SinkTarget target, string topic, IReadOnlyList<ContractRow> rows)
    {
        var start = Stopwatch.GetTimestamp();
        foreach (var some in rows.Chunk(10_000))
        {
            var batch = ((RedisTarget)target).Database.CreateBatch();
            var writes = some.Select(row => batch.HashSetAsync($"bulk.{topic}:{row.Id}", new HashEntry[]
            {
                new("id", row.Id), new("seq", row.Seq), new("name", row.Name), new("body", row.Body),
                new(target.OddField, row.Odd),
            })).ToList();
            batch.Execute();
            await Task.WhenAll(writes);
        }
        return Stopwatch.GetElapsedTime(start);
    }
}

/// <summary>Against unordered inserts that a majority acknowledges.</summary>
internal sealed class MongoLoad : SinkLoad
{
    private const string Place = "bulk";
    private bool _hasPlace;

    public override string Title => "MongoDB beside unordered inserts";

    public override int Rows => Plan.Rows / 5;

    public override async Task<SinkTarget> StartTargetAsync() => await StoreTarget.StartAsync(new MongoTarget());

    public override async Task<TimeSpan> BulkLoadAsync(
        SinkTarget target, string topic, IReadOnlyList<ContractRow> rows)
    {
        if (!_hasPlace)
            await target.ConfigureAsync([Place]);
        _hasPlace = true;
        var collection = ((MongoTarget)target).Collection(Place).WithWriteConcern(WriteConcern.WMajority);
        var start = Stopwatch.GetTimestamp();
        foreach (var some in rows.Chunk(10_000))
        {
            await collection.InsertManyAsync(some.Select(row => new BsonDocument("_id", new BsonDocument("id", row.Id))
                .Add("id", row.Id).Add("seq", row.Seq).Add("name", row.Name).Add("body", row.Body)
                .Add(target.OddField, row.Odd)), new InsertManyOptions { IsOrdered = false });
        }
        return Stopwatch.GetElapsedTime(start);
    }
}

/// <summary>Against _bulk with the same ids.</summary>
internal sealed class SearchLoad : SinkLoad
{
    private const string Place = "bulk";
    private bool _hasPlace;

    public override string Title => "OpenSearch beside _bulk";

    public override int Rows => Plan.Rows / 10;

    public override async Task<SinkTarget> StartTargetAsync() => await StoreTarget.StartAsync(new SearchTarget());

    public override async Task<TimeSpan> BulkLoadAsync(
        SinkTarget target, string topic, IReadOnlyList<ContractRow> rows)
    {
        if (!_hasPlace)
            await target.ConfigureAsync([Place]);
        _hasPlace = true;
        var bodies = rows.Chunk(10_000).Select(some => some.Aggregate(new StringBuilder(), (lines, row) => lines
            .AppendLine(JsonSerializer.Serialize(new { index = new { _id = row.Id } }))
            .AppendLine(JsonSerializer.Serialize(new Dictionary<string, object?>
            {
                ["id"] = row.Id,
                ["seq"] = row.Seq,
                ["name"] = row.Name,
                ["body"] = row.Body,
                [target.OddField] = row.Odd,
            }))).ToString()).ToList();
        var start = Stopwatch.GetTimestamp();
        foreach (var body in bodies)
        {
            var response = await ((SearchTarget)target).SendAsync(
                HttpMethod.Post, $"{Place}/_bulk?filter_path=errors", body);
            Assert.False((bool)response["errors"]!);
        }
        return Stopwatch.GetElapsedTime(start);
    }
}
