using Millrace.Base.Config;
using Millrace.Connect.ClickHouse.Config;
using Millrace.Connect.ClickHouse.Sessions;
using Millrace.Connect.ClickHouse.Tables;
using Millrace.Connect.ClickHouse.Writing;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Selftests;
using Millrace.Pipelines.Sinks;
using static Millrace.Connect.ClickHouse.Config.ClickHouseProperties;

namespace Millrace.Connect.ClickHouse;

/// <summary>The sink for ClickHouse, through its HTTP interface.</summary>
public sealed partial class ClickHouseSink : ISink, IScratchTarget, IClaimingSink
{
    public IEnumerable<ConfigDefinition> Properties => All;

    public OriginalProperties Original => Unimplemented;

    public bool TakesVerbatim => true;

    public void Check(ConnectorConfig config, ConfigReport report)
    {
        if (new ClickHouseSettings(config).IsKeyed && config[ExactlyOnce])
            report.Warn(ExactlyOnce.Name, "with debeziumCDCEnabled, versions keep a change from being applied twice");
        foreach (var store in new[] { TruststoreLocation, KeystoreLocation })
        {
            if (!config[Ssl] && config.Given.GetValueOrDefault(store.Name) is [_, ..])
                report.Add(store.Name, null, "needs ssl=true");
        }
    }

    public IEnumerable<string> Hosts(ConnectorConfig config) => [config[Hostname]];

    public bool IsKeyed(ConnectorConfig config) => config[AppliesChanges];

    public bool UsesKeys(ConnectorConfig config) => IsKeyed(config);

    public bool UsesVersions(ConnectorConfig config) => IsKeyed(config);

    public bool KeepsRecords(ConnectorConfig config) => false;

    public async Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        using var session = new Session(config);
        var catalog = new Catalog(session);
        await catalog.DatabaseAsync(cancellation);
        var findings = new List<Finding>();

        // Transforms may change the topics' names.
        var needsTables = !config[AutoCreate] && config[SinkProperties.Transforms] is [];
        foreach (var name in needsTables ? config[SinkProperties.Topics].Select(session.Settings.TableOf) : [])
        {
            if (await catalog.FindAsync(name, cancellation) is null)
                findings.Add(new Finding("table_missing", $"ClickHouse has no table {name}", TableDdl.ForMissing));
        }
        return findings;
    }

    public Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation)
    {
        var session = new Session(context.Config);
        return Task.FromResult<ISinkTask>(
            session.Settings.IsKeyed ? new KeyedTask(session, context) : new AppendTask(session, context));
    }

    async Task IScratchTarget.RemoveScratchAsync(
        ConnectorConfig config, IReadOnlyList<JournalTable> tables, CancellationToken cancellation)
    {
        using var session = new Session(config);
        var offsets = session.Qualified(new OffsetTable(session).Name);
        await session.DefineAsync($"DROP TABLE IF EXISTS {offsets}", cancellation);
    }

    IClaimStore IClaimingSink.ClaimsOf(ConnectorConfig config) => new ClaimRows(new Session(config));

    public Task<ISinkReader?> OpenReaderAsync(ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<ISinkReader?>(IsKeyed(config) ? new ClickHouseReader(new Session(config)) : null);
}
