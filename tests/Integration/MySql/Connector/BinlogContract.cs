using System.Text.Json.Nodes;
using Millrace.Connect;
using Millrace.Integration.Capture;
using Millrace.Integration.Connect;

namespace Millrace.Integration.MySql.Connector;

/// <summary>
/// The contract of all sources, and what MySQL and MariaDB add to it. A comment such as "maxwell#468" names the public
/// GitHub report of another tool that a case comes from; the other parts of the class are named by their subject.
/// </summary>
public abstract partial class BinlogContract : SourceContract
{
    private readonly Servers _servers;
    private readonly LazyMySql _server;
    private readonly string _product;
    private readonly string[] _settings;

    private protected BinlogContract(Servers servers, LazyMySql server, string product, string[] settings)
        : base(servers) => (_servers, _server, _product, _settings) = (servers, server, product, settings);

    private bool HasGtids => _settings.Length == 0;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private protected override async Task<TestSource> NewSourceAsync() => await DatabaseAsync();

    /// <summary>Starts a connector that must fail, and returns its error.</summary>
    private static async Task<ConnectorException> FailureAsync(SourceRig rig, bool starts = true)
    {
        if (starts)
            rig.Start();
        await rig.UntilAsync(() => rig.Run.IsCompleted);
        var failure = await Assert.ThrowsAsync<ConnectorException>(() => rig.Run);
        await rig.StopAsync();
        return failure;
    }

    /// <summary>Each event of a table as its operation and its new row, or else its old one.</summary>
    private static async Task<List<string>> ChangesAsync(SourceRig rig, string table, int records) =>
    [
        .. from record in await rig.RecordsAsync(rig.TopicOf(table), records)
           where record.Value is not null
           let change = JsonNode.Parse(record.Value!)!
           select $"{change["op"]} " + string.Join(' ', ((change["after"] ?? change["before"])?.AsObject() ?? [])
               .Select(column => $"{column.Key}={column.Value}")),
    ];

    /// <summary>Waits for a finding whose problem contains a text.</summary>
    private static Task FindingAsync(SourceRig rig, string name, string text) => rig.UntilAsync(() =>
        rig.Status.Findings.Any(it => it.Name == name && it.Problem.Contains(text, StringComparison.Ordinal)));

    private async Task<MySqlTestSource> DatabaseAsync(params string[] statements)
    {
        _servers.Require();
        var source = await MySqlTestSource.CreateAsync(await _server.StartAsync(_product, _settings));
        if (statements.Length > 0)
            await source.SqlAsync(statements);
        return source;
    }

    private SourceRig Connector(TestSource source, params string[] properties) =>
        new(source, _servers.Bootstrap, properties);
}
