using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Tasks;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Protocol;
using Millrace.Protocol.Config;

namespace Millrace.Connect.Cdc.Plugins;

/// <summary>Makes a connector plugin of a <see cref="SourceKind"/>.</summary>
internal sealed class CapturePlugin(SourceKind kind) : ICapturePlugin
{
    public IEnumerable<ConfigDefinition> Properties => kind.Properties.All.Values;

    public ConnectorConfig Validate(IReadOnlyDictionary<string, string> properties) =>
        kind.Properties.Validate(properties);

    public IEnumerable<string> Hosts(ConnectorConfig config) => kind.Hosts(config);

    public IConnector Create(
        ConnectorConfig config, string bootstrapServers, IConnectorLease? lease, Action<Notice> log) =>
        new SourceConnector(kind, config, bootstrapServers, log) { Lease = lease };

    public async Task CheckConnectionAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        await using var database = await kind.ConnectAsync(kind.ContextOf(config), cancellation);
    }

    public async Task<IReadOnlyList<TableChoice>> TablesAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        await using var database = await kind.ConnectAsync(kind.ContextOf(config), cancellation);
        try
        {
            return [.. (await database.TablesAsync(cancellation))
                .Select(table => new TableChoice(table.RuleName, table.Rows, table.Bytes, table.Key.Count > 0))
                .DistinctBy(table => table.Name).OrderBy(table => table.Name, StringComparer.Ordinal)];
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            throw kind.FailureOf(e, config);
        }
    }

    public async Task<IReadOnlyList<Finding>> PreflightAsync(
        ConnectorConfig config, string bootstrapServers, CancellationToken cancellation)
    {
        var found = new List<Finding>();
        using var router = new RequestRouter(config.ClientSettings(config.BootstrapServers ?? bootstrapServers));
        try
        {
            await PreflightAsync(config, new KafkaPreflight(router, config), found, cancellation);
        }
        catch (ClusterException e)
        {
            found.Add(KafkaPreflight.Unreachable(e));
        }
        catch (Exception e) when (e is not (OperationCanceledException or ConfigException))
        {
            var failure = kind.FailureOf(e, config);
            found.Add(failure.Remedy == kind.UnreachableRemedy
                ? new Finding("unreachable", failure.Problem, failure.Remedy) { Severity = Severity.Wait }
                : new Finding("refused", failure.Problem, failure.Remedy));
        }

        return found;
    }

    public CaptureVerification NewVerification(ConnectorConfig config, string bootstrapServers) =>
        new SourceVerification(kind, config, config.BootstrapServers ?? bootstrapServers);

    public Task<long> VerifyAsync(
        ConnectorConfig config, string bootstrapServers, Action<string> report, CancellationToken cancellation) =>
        NewVerification(config, bootstrapServers).ReportAsync(report, cancellation);

    public async Task<IReadOnlyList<ConnectorOffset>> OffsetsAsync(
        ConnectorConfig config, string bootstrapServers, CancellationToken cancellation)
    {
        using var stored = PositionOf(config, bootstrapServers);
        return await stored.ReadAsync(cancellation);
    }

    public async Task AlterOffsetsAsync(ConnectorConfig config, string bootstrapServers,
        IReadOnlyList<ConnectorOffset>? offsets, CancellationToken cancellation)
    {
        using var stored = PositionOf(config, bootstrapServers);
        await stored.AlterAsync(offsets, cancellation);
    }

    private async Task PreflightAsync(
        ConnectorConfig config, KafkaPreflight kafka, List<Finding> found, CancellationToken cancellation)
    {
        var context = kind.ContextOf(config);
        await using var database = await kind.OpenAsync(context, cancellation);
        var offsets = await kafka.StoredAsync(CaptureOffset.Keys(kind, config), found, cancellation);
        var stored = offsets is null ? null : CaptureOffset.Of(kind, offsets);
        foreach (var added in stored?.Queue.AddedTables ?? [])
            context.Tables.Add(added);
        var all = await database.TablesAsync(cancellation);
        var captured = all.Where(context.Tables.Includes).ToList();
        found.InsertRange(0, await new SourceChecks(context).RunAsync(database, all, captured, cancellation));
        var isReady = found.TrueForAll(finding => finding.Severity == Severity.Hint);
        if (offsets is not null && !found.Exists(f => f.Name is TopicOwners.Collision or TopicOwners.InvalidName))
            found.AddRange(await kafka.TopicsAsync(captured, cancellation));
        if (stored is not null && isReady && config[SnapshotProperties.Mode] != "initial_only")
            found.AddRange((await database.GapsAsync(stored.Start, captured, cancellation))
                .Select(gap => SourceStart.FindingOf(config, gap)));
    }

    private StoredPosition PositionOf(ConnectorConfig config, string bootstrapServers) =>
        new(config, bootstrapServers, CaptureOffset.Keys(kind, config), kind.Partition(config)) { Checked = Checked };

    private byte[] Checked(JsonObject offset)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(offset);
        try
        {
            _ = CaptureOffset.Of(kind, json, null);
            return json;
        }
        catch (Exception e) when (CaptureOffset.IsMalformed(e))
        {
            throw new FormatException($"The offset is invalid: {e.Message}", e);
        }
    }
}
