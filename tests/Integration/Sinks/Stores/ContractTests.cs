using Millrace.Integration.Connect;

namespace Millrace.Integration.Sinks.Stores;

public sealed class RedisContract(Servers servers) : SinkContract(servers)
{
    protected override async Task<SinkTarget> StartTargetAsync() => await StoreTarget.StartAsync(new RedisTarget());
}

public sealed class MongoContract(Servers servers) : SinkContract(servers)
{
    protected override async Task<SinkTarget> StartTargetAsync() => await StoreTarget.StartAsync(new MongoTarget());
}

/// <summary>The contract for the servers that take long to start, or that CI does not install.</summary>
public sealed class LongStoreContracts(Servers servers)
{
    [Fact(Explicit = true)]
    public Task ValkeyWithStrings() => new Contract(servers, new RedisTarget("valkey", "STRING")).KeepsTheContract();

    [Fact(Explicit = true)]
    public Task RedisCluster() => new Contract(servers, new RedisTarget(isCluster: true)).KeepsTheContract();

    [Fact]
    public Task OpenSearchInShort() => new Contract(servers, new SearchTarget()).KeepsTheShortContract();

    [Fact(Explicit = true)]
    public Task OpenSearch() => new Contract(servers, new SearchTarget()).KeepsTheContract();

#pragma warning disable xUnit1000 // It is private so that only the tests above run it.
    private sealed class Contract(Servers servers, StoreTarget target) : SinkContract(servers)
#pragma warning restore xUnit1000
    {
        protected override async Task<SinkTarget> StartTargetAsync() => await StoreTarget.StartAsync(target);
    }
}
