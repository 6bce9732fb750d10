using System.Text.Json;
using Millrace.Connect.Objects.Iceberg;
using Millrace.Integration.Connect;

namespace Millrace.Integration.Sinks.Objects;

/// <summary>The contract of the Iceberg sink, with tables that pyiceberg reads.</summary>
public sealed class IcebergContracts(Servers servers)
{
    [Fact]
    public Task UpsertInShort() => new Contract(servers, Delivery.Keyed).KeepsTheShortContract();

    [Fact(Explicit = true)]
    public Task Append() => new Contract(servers, Delivery.AppendOnly).KeepsTheContract();

    [Fact(Explicit = true)]
    public Task Upsert() => new Contract(servers, Delivery.Keyed).KeepsTheContract();

    private sealed class Contract(Servers servers, Delivery delivery) : SinkContract(servers)
    {
        protected override async Task<SinkTarget> StartTargetAsync() =>
            new Target(await PrivateSeaweed.StartAsync(), delivery);
    }

    private sealed class Target(PrivateSeaweed server, Delivery delivery) : SinkTarget, IReleasedOffsets
    {
        public override Delivery Delivery => delivery;

        public override string FoldedTwin => "twin-a";

        private Dictionary<string, string> Properties => new(server.Properties)
        {
            ["iceberg.tables"] = "lake.${topic}",
            ["iceberg.tables.upsert-mode-enabled"] = $"{delivery == Delivery.Keyed}",
            ["iceberg.control.commit.interval-ms"] = "300",

            // SeaweedFS 4.18 accepts both of two simultaneous commits, and drops one (seaweedfs/seaweedfs#10775).
            ["tasks.max"] = "1",
        };

        public override Task<Dictionary<string, string>> ConfigureAsync(IReadOnlyList<string> topics) =>
            Task.FromResult(Properties);

        public override async Task<IReadOnlyList<TargetRow>> ReadAsync(string topic)
        {
            var rows = await server.PythonAsync(
                "show(catalog.load_table(sys.argv[1]).scan().to_arrow().to_pylist())", TableOf(topic));
            return delivery == Delivery.Keyed ? [.. rows.Select(LakeReaders.RowOf)] : LakeReaders.RowsOfEvents(rows);
        }

        /// <summary>The property has the next version and the newest timestamp before it.</summary>
        public Task StoreAsync(string connector, string topic, long offset) => server.PythonAsync("""
            from pyiceberg.schema import Schema
            from pyiceberg.types import NestedField, StringType
            table, column, key, value = sys.argv[1:]
            catalog.create_namespace('lake')
            catalog.create_table(table, Schema(NestedField(1, column, StringType())), properties={key: value})
            """, TableOf(topic), delivery == Delivery.Keyed ? "id" : "op", $"millrace.offset.{connector}.{topic}-0",
            $"{offset},{DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()}");

        /// <summary>A connector of another name deletes the row, because pyiceberg cannot rewrite such files.</summary>
        public override Task RemoveAsync(string topic, string id) =>
            new DirectSink(new IcebergSink(), Properties, $"iceberg.tables={TableOf(topic)}")
                .RunAsync(0, JsonSerializer.Serialize(new { id }) + "\t");

        public override Task KillAsync() => server.KillAsync();

        public override Task RestartAsync() => server.BootAsync();

        public override ValueTask DisposeAsync() => server.DisposeAsync();

        private static string TableOf(string topic) => $"lake.{topic.Replace('.', '_')}";
    }
}
