using Millrace.Base;
using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Cdc.Plugins;

/// <summary>What the plugins of all sources share, with change events or without.</summary>
public abstract class SourcePlugin : IConnectorPlugin
{
    private readonly SourceProduct _product;

    private protected SourcePlugin(SourceProduct product) => _product = product;

    public IEnumerable<ConfigDefinition> Properties => _product.Properties.All.Values;

    public ConnectorConfig Validate(IReadOnlyDictionary<string, string> properties) =>
        _product.Properties.Validate(properties);

    public IEnumerable<string> Hosts(ConnectorConfig config) => _product.Hosts(config);

    public async Task CheckConnectionAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        try
        {
            await _product.ConnectAsync(config, cancellation);
        }
        catch (Exception e) when (IsOfDriver(e))
        {
            throw _product.FailureOf(e, config);
        }
    }

    public async Task<IReadOnlyList<TableChoice>> TablesAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        try
        {
            return await _product.TablesAsync(config, cancellation);
        }
        catch (Exception e) when (IsOfDriver(e))
        {
            throw _product.FailureOf(e, config);
        }
    }

    public async Task<IReadOnlyList<Finding>> PreflightAsync(
        ConnectorConfig config, string bootstrapServers, CancellationToken cancellation)
    {
        var found = new List<Finding>();
        using var router = RouterOf(config, bootstrapServers);
        try
        {
            await _product.PreflightAsync(config, new KafkaPreflight(router, config), found, cancellation);
        }
        catch (ClusterException e)
        {
            found.Add(KafkaPreflight.Unreachable(e));
        }
        catch (Exception e) when (e is not (OperationCanceledException or ConfigException))
        {
            var failure = _product.FailureOf(e, config);
            found.Add(_product.IsUnreachable(e, config)
                ? new Finding("unreachable", failure.Problem, failure.Remedy) { Severity = Severity.Wait }
                : new Finding("refused", failure.Problem, failure.Remedy));
        }

        return found;
    }

    public abstract IConnector Create(
        ConnectorConfig config, string bootstrapServers, IConnectorLease? lease, Action<Notice> log);

    public abstract Task<long> VerifyAsync(
        ConnectorConfig config, string bootstrapServers, Action<string> report, CancellationToken cancellation);

    public abstract Task<IReadOnlyList<ConnectorOffset>> OffsetsAsync(
        ConnectorConfig config, string bootstrapServers, CancellationToken cancellation);

    public abstract Task AlterOffsetsAsync(ConnectorConfig config, string bootstrapServers,
        IReadOnlyList<ConnectorOffset>? offsets, CancellationToken cancellation);

    private protected static RequestRouter RouterOf(ConnectorConfig config, string bootstrapServers) =>
        new(config.ClientSettings(config.BootstrapServers ?? bootstrapServers));

    private static bool IsOfDriver(Exception error) =>
        error is not (OperationCanceledException or ConnectorException or ConfigException);
}
