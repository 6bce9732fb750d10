using Millrace.Integration.Migrations;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;
using static Millrace.Integration.Pipelines.PipelineCommands;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>MySQL or MariaDB, recorded as a dump, the binlog, and the file with MySQL's server_uuid.</summary>
internal sealed class RecordedMySql(string product, int port) : IRelationalServer
{
    private const string Dump = "dump.sql";
    private const string Unlogged = "SET sql_log_bin = 0;";

    private readonly List<string> _databases = [];
    private PrivateMySql? _server;

    public RecordedPort Port { get; } = new(port);

    private PrivateMySql Server => _server ?? throw new InvalidOperationException("not started");

    private IEnumerable<string> LogFiles =>
        Directory.GetFiles(Server.Data, "binlog.*").Concat(Directory.GetFiles(Server.Data, "auto.cnf"));

    public async Task StartEmptyAsync()
    {
        _server = await PrivateMySql.StartWithBinlogAsync(
            product, "--binlog-expire-logs-seconds=0", "--log-bin-trust-function-creators=1");
        await Port.ForwardAsync(_server.Port);

        // A cutover reads its source's triggers, and the reverse pipeline writes that source.
        await _server.ScriptAsync($"""
            {Unlogged} CREATE USER app IDENTIFIED BY '{Password}'; GRANT ALL ON `%copy`.* TO app;
            GRANT ALL ON `cutover%`.* TO app;
            GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO app;
            RESET {(product == "mysql" ? "BINARY LOGS AND GTIDS" : "MASTER")}
            """);
    }

    public async Task StartFromAsync(Recording recording)
    {
        await StartEmptyAsync();
        await Server.ScriptAsync($"{Unlogged}\n{await File.ReadAllTextAsync(recording.PathOf(Dump))}");
        Assert.Equal(0, await Server.Process.Terminate());
        await Server.KillAsync();
        foreach (var file in LogFiles)
            File.Delete(file);
        await ChildProcess.Run("", "cp", [.. Directory.GetFiles(recording.PathOf(product)), Server.Data]);
        await Server.BootAsync();
    }

    public async Task SaveAsync(Recording recording)
    {
        var dump = await ChildProcess.Run("", Server.Program("mysqldump"),
        [
            "--no-defaults", "--host=127.0.0.1", $"--port={Server.Port}", "--user=root", "--skip-comments",
            "--hex-blob", "--loose-set-gtid-purged=OFF", "--databases", .. _databases,
        ]);
        await File.WriteAllTextAsync(recording.PathOf(Dump), dump);
        Assert.Equal(0, await Server.Process.Terminate());
        await ChildProcess.Run("", "cp", [.. LogFiles, Directory.CreateDirectory(recording.PathOf(product)).FullName]);
    }

    /// <summary>Without TLS, so that the port sees where to stall.</summary>
    public string UrlOf(string database) =>
        $"{product}://app:{Password}@127.0.0.1:{Port.Number}/{database}?sslmode=disable";

    public Task CreateDatabaseAsync(string name)
    {
        _databases.Add(name);
        return Server.ScriptAsync($"CREATE DATABASE `{name}`");
    }

    public TestDatabase Database(string name) => new(product, Server.Port, name, () => Server.Connection(name));

    public async ValueTask DisposeAsync()
    {
        await Port.DisposeAsync();
        if (_server is not null)
            await _server.DisposeAsync();
    }
}
