using Millrace.Integration.Connect;

namespace Millrace.Integration.Sinks.Stores;

public sealed class ClickHouseContract(Servers servers) : SinkContract(servers)
{
    protected override async Task<SinkTarget> StartTargetAsync() => await StoreTarget.StartAsync(new Ordered());

    /// <summary>A user's tables, ordered by a column that changes.</summary>
    private sealed class Ordered : ClickHouseTarget
    {
        public override async Task<Dictionary<string, string>> ConfigureAsync(IReadOnlyList<string> topics)
        {
            await QueryAsync($"""
                CREATE TABLE `{topics[0]}` (id String, name Nullable(String), _version UInt64, is_deleted UInt8,
                    CONSTRAINT wholesome CHECK ifNull(name, '') != 'poison')
                ENGINE = ReplacingMergeTree(_version, is_deleted) ORDER BY (name, id) SETTINGS allow_nullable_key = 1
                """);
            return Properties;
        }

        public override ContractRow Poisoned(ContractRow row) => row;
    }
}

public sealed class ClickHouseAppendContract(Servers servers) : SinkContract(servers)
{
    protected override async Task<SinkTarget> StartTargetAsync() => await StoreTarget.StartAsync(new Appending());

    private sealed class Appending : ClickHouseTarget
    {
        public override Delivery Delivery => Delivery.AppendOnly;

        public override Task<IReadOnlyList<TargetRow>> ReadAsync(string topic) =>
            RowsAsync($"SELECT coalesce(after, before) FROM `{topic}` WHERE op != 't' FORMAT TSVRaw");
    }
}
