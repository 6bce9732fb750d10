using System.Text.Json;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Connect.Cdc.Tasks;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sources;
using Millrace.Connect.Sources.Io;
using Millrace.Protocol;
using Millrace.Protocol.Config;

namespace Millrace.Connect.Cdc.Records;

/// <summary>Makes a connector plugin of a <see cref="RecordSource"/>.</summary>
internal sealed class RecordPlugin(RecordSource source) : IConnectorPlugin
{
    public IEnumerable<ConfigDefinition> Properties => source.Properties.All.Values;

    public ConnectorConfig Validate(IReadOnlyDictionary<string, string> properties) =>
        source.Properties.Validate(properties);

    public IEnumerable<string> Hosts(ConnectorConfig config) => source.Hosts(config);

    public IConnector Create(
        ConnectorConfig config, string bootstrapServers, IConnectorLease? lease, Action<Notice> log) =>
        new RecordConnector(source, config, bootstrapServers, log) { Lease = lease };

    public async Task CheckConnectionAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        try
        {
            await source.ConnectAsync(config, cancellation);
        }
        catch (Exception e) when (e is not (OperationCanceledException or ConnectorException or ConfigException))
        {
            throw source.Explain(e, config);
        }
    }

    /// <summary>Only the console's wizard for CDC sources offers tables.</summary>
    public Task<IReadOnlyList<TableChoice>> TablesAsync(ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<TableChoice>>([]);

    public async Task<IReadOnlyList<Finding>> PreflightAsync(
        ConnectorConfig config, string bootstrapServers, CancellationToken cancellation)
    {
        var found = new List<Finding>();
        using var router = RouterOf(config, bootstrapServers);
        try
        {
            var (findings, topics) = await source.CheckAsync(config, cancellation);
            found.AddRange(findings);
            var keys = RecordConnector.KeysOf(config);
            var isRouted = config[CaptureProperties.Transforms].Count > 0;
            if (await new KafkaPreflight(router, config).StoredAsync(keys, found, cancellation) is not null)
                found.AddRange(await new KafkaChecks(router, config, cancellation).RunAsync(isRouted ? [] : topics));
        }
        catch (ClusterException e)
        {
            found.Add(KafkaPreflight.Unreachable(e));
        }
        catch (Exception e) when (e is not (OperationCanceledException or ConfigException))
        {
            var failure = e as ConnectorException ?? source.Explain(e, config);
            found.Add(source.IsRetriable(e)
                ? new Finding("unreachable", failure.Problem, failure.Remedy) { Severity = Severity.Wait }
                : new Finding("refused", failure.Problem, failure.Remedy));
        }
        return found;
    }

    public Task<long> VerifyAsync(
        ConnectorConfig config, string bootstrapServers, Action<string> report, CancellationToken cancellation) =>
        throw new ConnectorException($"the topics of {config.Name} have no change events, so they cannot be compared "
            + "with the database", "use one of Debezium's connector classes for topics that can be verified");

    public async Task<IReadOnlyList<ConnectorOffset>> OffsetsAsync(
        ConnectorConfig config, string bootstrapServers, CancellationToken cancellation)
    {
        using var router = RouterOf(config, bootstrapServers);
        var stored = await StoreOf(router, config).PeekPartitionsAsync(cancellation);
        return [.. stored?.All.Select(entry => new ConnectorOffset(entry.Partition, entry.Offset)) ?? []];
    }

    public async Task AlterOffsetsAsync(ConnectorConfig config, string bootstrapServers,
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
            source.CheckOffset(given.Partition, given.Offset);
            return (key, JsonSerializer.SerializeToUtf8Bytes(given.Offset));
        }
    }

    private static RequestRouter RouterOf(ConnectorConfig config, string bootstrapServers) =>
        new(config.ClientSettings(config.BootstrapServers ?? bootstrapServers));

    private static OffsetStore StoreOf(RequestRouter router, ConnectorConfig config) =>
        new(router, config, RecordConnector.KeysOf(config), _ => { });
}
