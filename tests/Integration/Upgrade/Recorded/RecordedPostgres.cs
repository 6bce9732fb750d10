using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Shared;
using Npgsql;
using static Millrace.Integration.Pipelines.PipelineCommands;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>PostgreSQL 18, recorded as its data directory, because a dump has no slots and no WAL.</summary>
internal class RecordedPostgres(int port) : IRelationalServer
{
    private const string Folder = "postgresql";

    private PrivatePostgres? _server;

    public RecordedPort Port { get; } = new(port);

    /// <summary>Further settings of the server, each as NAME=value.</summary>
    public string Settings { get; init; } = "";

    /// <summary>The pg_dump that fits this server.</summary>
    public string DumpProgram => Path.Combine(Binaries(), "pg_dump");

    protected PrivatePostgres Server => _server ?? throw new InvalidOperationException("not started");

    private string Data => Path.Combine(Server.SocketDirectory, "data");

    public async Task StartEmptyAsync()
    {
        await StartAsync();
        await Server.SqlAsync("postgres", $"""
            CREATE ROLE app LOGIN REPLICATION PASSWORD '{Password}';
            GRANT SET ON PARAMETER session_replication_role TO app
            """);
        await Server.RequirePasswordAsync("app", "scram-sha-256");
        await Server.SqlAsync("postgres", "SELECT pg_switch_wal(); CHECKPOINT"); // removes the WAL of initdb
    }

    public virtual async Task StartFromAsync(Recording recording)
    {
        await StartAsync();
        var version = await File.ReadAllTextAsync(recording.PathOf($"{Folder}/PG_VERSION"));
        Assert.SkipUnless(version == await File.ReadAllTextAsync(Path.Combine(Data, "PG_VERSION")),
            $"the recording needs PostgreSQL {version.Trim()}");
        await StopAsync();
        Directory.Delete(Data, recursive: true);
        await ChildProcess.Run("", "mv", recording.PathOf(Folder), Data);
        await ChildProcess.Run("", "chown", "-R", $"--reference={Server.SocketDirectory}", Data);
        await Server.BootAsync();
    }

    public virtual async Task SaveAsync(Recording recording)
    {
        await StopAsync();

        // These have the paths and the time zone of this machine.
        File.Delete(Path.Combine(Data, "postmaster.opts"));
        await File.WriteAllTextAsync(Path.Combine(Data, "postgresql.conf"), "");
        foreach (var cache in Directory.GetFiles(Data, "pg_internal.init", SearchOption.AllDirectories))
            File.Delete(cache);
        await ChildProcess.Run("", "mv", Data, recording.PathOf(Folder));
    }

    public string UrlOf(string database) => $"postgresql://app:{Password}@127.0.0.1:{Port.Number}/{database}";

    public string ConnectionString(string database) => Server.ConnectionString(database);

    public Task CreateDatabaseAsync(string name) => Server.CreateDatabaseAsync(name, "OWNER app");

    public TestDatabase Database(string name) => new("postgresql", Server.Port, name,
        () => new NpgsqlConnection($"{Server.ConnectionString(name)};Options=-c role=app"));

    /// <summary>Runs statements in a session that stays open until the connection is disposed.</summary>
    public Task<NpgsqlConnection> HoldAsync(string database, string sql) => Server.HoldAsync(database, sql);

    /// <summary>Returns when the journals have all changes: a slot's confirmed position never passes its journal.
    /// </summary>
    public async Task UntilCapturedAsync(MillraceServer server)
    {
        var catalog = Database("postgres");
        var end = Assert.Single(await catalog.LinesAsync("SELECT pg_current_wal_lsn()"));
        var isConfirmed = $"SELECT bool_and(confirmed_flush_lsn >= '{end}') FROM pg_replication_slots";
        await Poll.Until(async () => await catalog.LinesAsync(isConfirmed) is ["t"], () => server.Errors);
    }

    public async ValueTask DisposeAsync()
    {
        await Port.DisposeAsync();
        if (_server is not null)
            await _server.DisposeAsync();
    }

    protected virtual string Binaries() => PrivatePostgres.Newest();

    private async Task StartAsync()
    {
        _server = await PrivatePostgres.StartAsync($"wal_recycle=off full_page_writes=off {Settings}", Binaries());
        await Port.ForwardAsync(_server.Port);
    }

    /// <summary>SIGINT is PostgreSQL's fast shutdown, which writes the slots' positions.</summary>
    private async Task StopAsync()
    {
        var postmaster = (await File.ReadAllLinesAsync(Path.Combine(Data, "postmaster.pid")))[0];
        await ChildProcess.Run("", "kill", "-INT", postmaster);
        await Poll.Until(() => !Directory.Exists($"/proc/{postmaster}"), () => "PostgreSQL does not stop");
    }
}
