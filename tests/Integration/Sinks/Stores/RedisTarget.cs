using System.Text.Json.Nodes;
using Millrace.Shared;
using StackExchange.Redis;

namespace Millrace.Integration.Sinks.Stores;

/// <param name="server">redis or valkey.</param>
/// <param name="type">The sink's redis.type.</param>
/// <param name="isCluster">Makes it a cluster of one node, which still refuses a script that spans slots.</param>
internal sealed class RedisTarget(string server = "redis", string type = "HASH", bool isCluster = false)
    : StoreTarget, IReleasedOffsets
{
    private readonly int _busPort = FreePort.Next();
    private ConnectionMultiplexer? _client;

    public IDatabase Database => _client!.GetDatabase();

    public IServer Server => _client!.GetServers()[0];

    public override bool UsesVersions => isCluster;

    public override Dictionary<string, string> Properties => new()
    {
        ["connector.class"] = "com.redis.kafka.connect.RedisSinkConnector",
        ["redis.uri"] = $"redis://127.0.0.1:{Port}",
        ["redis.type"] = type,
        ["redis.cluster"] = $"{isCluster}",
    };

    protected override string[] Command =>
    [
        TestServers.Require(server, $"bin/{server}-server"), "--bind", "127.0.0.1", "--port", $"{Port}",
        "--dir", Folder, "--save", "", "--appendonly", "yes", "--appendfsync", "always",
        "--cluster-enabled", isCluster ? "yes" : "no", "--cluster-port", $"{_busPort}",
        "--cluster-announce-ip", "127.0.0.1",
    ];

    public override async Task<IReadOnlyList<TargetRow>> ReadAsync(string topic)
    {
        var rows = new List<TargetRow>();
        var keys = await Server.KeysAsync(pattern: topic + ":*", pageSize: 1000).Distinct().ToListAsync();
        foreach (var some in keys.Chunk(1000))
        {
            rows.AddRange(await Task.WhenAll(some.Select(async key => new TargetRow(type == "HASH"
                ? (await Database.HashGetAllAsync(key)).ToDictionary(f => f.Name.ToString(), f => (string?)f.Value)
                : JsonNode.Parse((await Database.StringGetAsync(key)).ToString())!.AsObject()
                    .ToDictionary(f => f.Key, f => f.Value?.ToString())))));
        }
        return rows;
    }

    public Task StoreAsync(string connector, string topic, long offset) =>
        Database.HashSetAsync($"millrace:offsets:{connector}", $"{topic}-0", $"{offset:D19}");

    public override Task RemoveAsync(string topic, string id) => Database.KeyDeleteAsync($"{topic}:{id}");

    public override async Task KillAsync()
    {
        await base.KillAsync();
        _client?.Dispose();
    }

    protected override async Task ConnectAsync()
    {
        var cli = TestServers.Require(server, $"bin/{server}-cli");
        if (isCluster)
            await ChildProcess.Run("", cli, "-p", $"{Port}", "CLUSTER", "ADDSLOTSRANGE", "0", "16383");
        Assert.Equal("0\n", await ChildProcess.Run("", cli, "-p", $"{Port}", "EXISTS", "ready"));
        _client = await ConnectionMultiplexer.ConnectAsync($"127.0.0.1:{Port},allowAdmin=true,asyncTimeout=60000");
    }
}
