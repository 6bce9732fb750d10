using Millrace.Integration.Connect;

namespace Millrace.Integration.Sinks.Warehouses;

public sealed class BigQueryUpsertContract(Servers servers) : SinkContract(servers)
{
    protected override async Task<SinkTarget> StartTargetAsync()
    {
        var fake = new FakeBigQuery();
        await fake.StartAsync();
        return new BigQueryTarget(Delivery.Keyed, fake.Properties, fake);
    }
}

public sealed class BigQueryAppendContract(Servers servers) : SinkContract(servers)
{
    protected override async Task<SinkTarget> StartTargetAsync()
    {
        var fake = new FakeBigQuery();
        await fake.StartAsync();
        return new BigQueryTarget(Delivery.AppendOnly, fake.Properties, fake);
    }
}

public sealed class SnowflakeContract(Servers servers) : SinkContract(servers)
{
    protected override async Task<SinkTarget> StartTargetAsync()
    {
        var fake = new FakeSnowflake();
        await fake.StartAsync();
        return new SnowflakeTarget(fake.Properties, fake);
    }
}

/// <summary>The contract against BigQuery, if MILLRACE_BIGQUERY names a JSON file of the sink's properties.</summary>
public sealed class BigQueryUpsertLiveContract(Servers servers) : SinkContract(servers)
{
    protected override Task<SinkTarget> StartTargetAsync() =>
        Task.FromResult<SinkTarget>(new BigQueryTarget(Delivery.Keyed, WarehouseTarget.Live("MILLRACE_BIGQUERY")));
}

public sealed class BigQueryAppendLiveContract(Servers servers) : SinkContract(servers)
{
    protected override Task<SinkTarget> StartTargetAsync() =>
        Task.FromResult<SinkTarget>(new BigQueryTarget(Delivery.AppendOnly, WarehouseTarget.Live("MILLRACE_BIGQUERY")));
}

/// <summary>The contract against Snowflake, if MILLRACE_SNOWFLAKE names a JSON file of the sink's properties.</summary>
public sealed class SnowflakeLiveContract(Servers servers) : SinkContract(servers)
{
    protected override Task<SinkTarget> StartTargetAsync() =>
        Task.FromResult<SinkTarget>(new SnowflakeTarget(WarehouseTarget.Live("MILLRACE_SNOWFLAKE")));
}
