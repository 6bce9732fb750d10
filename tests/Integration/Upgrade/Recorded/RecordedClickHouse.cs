using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>ClickHouse, recorded as its data directory, because a pipeline knows its tables by their UUIDs.</summary>
internal sealed class RecordedClickHouse(int port) : IRecordedServer
{
    private const string Folder = "clickhouse";

    private readonly ClickHouseTarget _server = new();

    public RecordedPort Port { get; } = new(port);

    private string Data => Path.Combine(_server.Folder, "data");

    public async Task StartEmptyAsync()
    {
        await _server.RestartAsync();
        await Port.ForwardAsync(_server.Port);
    }

    public async Task StartFromAsync(Recording recording)
    {
        await ChildProcess.Run("", "mv", recording.PathOf(Folder), Data);
        await StartEmptyAsync();
    }

    public async Task SaveAsync(Recording recording)
    {
        await _server.KillAsync();
        await ChildProcess.Run("", "mv", Data, recording.PathOf(Folder));
    }

    public string UrlOf(string database) =>
        _server.UrlOf(database).Replace($":{_server.Port}/", $":{Port.Number}/", StringComparison.Ordinal);

    /// <summary>Stalls the next insert into a table, and completes when that insert has been sent.</summary>
    public Task StallInsertAsync(string table)
    {
        var stalled = Port.StallAsync($"INSERT INTO `copy`.`{table}`", towardsServer: true);
        Port.Redirect(_server.Port); // only a new connection stalls
        return stalled;
    }

    /// <summary>Returns the rows in the form and the order of <see cref="Migrations.TestDatabase.LinesAsync"/>.
    /// </summary>
    public async Task<List<string>> LinesAsync(string sql) =>
    [
        .. (await _server.QueryAsync(sql)).Replace('\t', '|').Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Order(StringComparer.Ordinal),
    ];

    public async ValueTask DisposeAsync()
    {
        await Port.DisposeAsync();
        await _server.DisposeAsync();
    }
}
