using System.Text.Json;
using Millrace.Base;
using Millrace.Client.Routing;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sources;
using Millrace.Connect.Sources.Io;

namespace Millrace.Connect.Cdc.Records;

/// <summary>Makes a connector plugin of a <see cref="RecordSource"/>.</summary>
internal sealed class RecordPlugin(RecordSource source) : SourcePlugin(source)
{
    private readonly RecordSource _source = source;

    public override IConnector Create(
        ConnectorConfig config, string bootstrapServers, IConnectorLease? lease, Action<Notice> log) =>
        new RecordConnector(_source, config, bootstrapServers, log) { Lease = lease };

    public override Task<long> VerifyAsync(
        ConnectorConfig config, string bootstrapServers, Action<string> report, CancellationToken cancellation) =>
        throw new ConnectorException($"the topics of {config.Name} have no change events, so they cannot be compared "
            + "with the database", "use one of Debezium's connector classes for topics that can be verified");

    public override async Task<IReadOnlyList<ConnectorOffset>> OffsetsAsync(
        ConnectorConfig config, string bootstrapServers, CancellationToken cancellation)
    {
        using var router = RouterOf(config, bootstrapServers);
        var stored = await StoreOf(router, config).PeekPartitionsAsync(cancellation);
        return [.. stored?.All.Select(entry => new ConnectorOffset(entry.Partition, entry.Offset)) ?? []];
    }

    public override async Task AlterOffsetsAsync(ConnectorConfig config, string bootstrapServers,
        IReadOnlyList<ConnectorOffset>? offsets, CancellationToken cancellation)
    {
        using var router = RouterOf(config, bootstrapServers);
        var store = StoreOf(router, config);
        await (offsets is null ? store.DeletePartitionsAsync(cancellation)
            : store.WriteAsync([.. offsets.Select(Checked)], cancellation));

        (byte[], byte[]?) Checked(ConnectorOffset given)
        {
            var key = PartitionOffsets.KeyOf(config.Name, given.Partition);
            if (given.Offset is null)
                return (key, null);
            _source.CheckOffset(given.Partition, given.Offset);
            return (key, JsonSerializer.SerializeToUtf8Bytes(given.Offset));
        }
    }

    private static OffsetStore StoreOf(RequestRouter router, ConnectorConfig config) =>
        new(router, config, RecordConnector.KeysOf(config), _ => { });
}
