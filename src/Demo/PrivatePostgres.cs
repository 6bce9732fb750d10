using System.Globalization;
using Millrace.Demo.Services;
using Npgsql;

namespace Millrace.Demo;

/// <summary>
/// A PostgreSQL server of the demo's own: its directory, its port on 127.0.0.1, no Unix socket, wal_level=logical and
/// fsync on. As root it runs under another user, because PostgreSQL refuses to run as root.
/// </summary>
internal sealed class PrivatePostgres : IShopDatabase
{
    public const string Password = "millrace";
    private static readonly TimeSpan StartTimeout = TimeSpan.FromSeconds(60);

    private readonly string _programs;
    private readonly string _directory;
    private readonly Guard _guard;
    private readonly string[] _asUser;
    private ChildProcess? _server;

    private PrivatePostgres(string programs, string directory, int port, Guard guard, string[] asUser)
    {
        _programs = programs;
        _directory = directory;
        _guard = guard;
        _asUser = asUser;
        Port = port;
    }

    public int Port { get; }

    /// <summary>The database of the application's next sessions.</summary>
    public string ShopDatabase { get; set; } = "postgres";

    public bool HasFailed => _server is { HasFailed: true };

    public string Name => "PostgreSQL";

    public string Description => $"PostgreSQL ({_programs}) serves on 127.0.0.1:{Port}";

    public string ConnectionString => new NpgsqlConnectionStringBuilder
    {
        Host = "127.0.0.1",
        Port = Port,
        Username = "shop",
        Password = Password,
        Database = "postgres",
        Pooling = false,
        Timeout = 5,
        CommandTimeout = 15,
        SslMode = SslMode.Disable,
    }.ConnectionString;

    public string ConnectorProperties => string.Create(CultureInfo.InvariantCulture, $"""
        database.hostname=127.0.0.1
        database.port={Port}
        database.user=shop
        database.password={Password}
        database.dbname=postgres
        table.include.list={string.Join(',', Shop.Tables.Select(table => $"public.{table}"))}
        plugin.name=pgoutput
        slot.name=shop
        publication.name=shop
        decimal.handling.mode=string

        """);

    /// <summary>Makes the directory, starts the server and fills the shop's tables.</summary>
    public static async Task<PrivatePostgres> CreateAsync(
        string programs, string directory, int port, Guard guard, CancellationToken cancelled)
    {
        var home = Path.Combine(directory, "postgres");
        if (Directory.Exists(home))
            Directory.Delete(home, recursive: true); // An earlier attempt was interrupted.
        Directory.CreateDirectory(home);
        var secret = Path.Combine(home, "password");
        await File.WriteAllTextAsync(secret, Password, cancelled);
        var asUser = await HandOverAsync(home, cancelled);
        await ChildProcess.RunAsync([.. asUser, ChildProcess.FileOf(programs, "initdb"),
            "--pgdata", Path.Combine(home, "data"), "--username", "shop", "--pwfile", secret,
            "--auth", "scram-sha-256", "--encoding", "UTF8", "--locale", "C"], cancelled);
        var postgres = new PrivatePostgres(programs, home, port, guard, asUser);
        try
        {
            await postgres.StartAsync(cancelled);
            await Shop.CreateAsync(postgres, cancelled);
        }
        catch
        {
            postgres.Dispose();
            throw;
        }

        return postgres;
    }

    /// <summary>Starts the server on what <see cref="CreateAsync"/> has made in an earlier run.</summary>
    public static async Task<PrivatePostgres> ReopenAsync(
        string programs, string directory, int port, Guard guard, CancellationToken cancelled)
    {
        var home = Path.Combine(directory, "postgres");
        var postgres = new PrivatePostgres(programs, home, port, guard, await HandOverAsync(home, cancelled));
        await postgres.StartAsync(cancelled); // If that fails, the guard ends the process.
        return postgres;
    }

    /// <summary>
    /// Starts the server and waits until it accepts connections. It retries, because the processes of a killed server
    /// may still hold the shared memory.
    /// </summary>
    public async Task StartAsync(CancellationToken cancelled)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancelled);
        deadline.CancelAfter(StartTimeout);
        try
        {
            while (true)
            {
                if (_server is null || _server.HasExited)
                    Launch();
                if (await AnswersAsync(deadline.Token))
                    return;
                await Task.Delay(50, deadline.Token);
            }
        }
        catch (OperationCanceledException) when (!cancelled.IsCancellationRequested)
        {
            throw new DemoException($"PostgreSQL did not start:\n{LastOutput()}");
        }
    }

    public string UrlOf(string database) => $"postgresql://shop:{Password}@127.0.0.1:{Port}/{database}";

    public void ThrowIfFailed()
    {
        if (_server is { HasFailed: true } failed)
            throw failed.Failure();
    }

    public async Task<NpgsqlConnection> ConnectAsync(CancellationToken cancelled, string database = "postgres")
    {
        var connection = new NpgsqlConnection($"{ConnectionString};Database={database}");
        try
        {
            await connection.OpenAsync(cancelled);
            return connection;
        }
        catch
        {
            await connection.DisposeAsync();
            throw;
        }
    }

    public async Task<IShopSession> OpenSessionAsync(CancellationToken cancelled) =>
        new PostgresSession(await ConnectAsync(cancelled, ShopDatabase));

    public bool IsOutage(Exception failure) => failure is NpgsqlException;

    public Task<Dictionary<string, string>> RowsAsync(string table, CancellationToken cancelled) =>
        ReadAsync(ServiceNames.ViewOf(table).RowsQuery(table), "postgres", cancelled);

    public async Task<Dictionary<string, string>?> DerivedAsync(IView view, CancellationToken cancelled) =>
        view.DerivedQuery is { } query ? await ReadAsync(query, "postgres", cancelled) : null;

    /// <summary>Runs a query that yields a key and a text.</summary>
    public async Task<Dictionary<string, string>> ReadAsync(string query, string database, CancellationToken cancelled)
    {
        var rows = new Dictionary<string, string>();
        await using var connection = await ConnectAsync(cancelled, database);
        await using var command = new NpgsqlCommand(query, connection);
        await using var reader = await command.ExecuteReaderAsync(cancelled);
        while (await reader.ReadAsync(cancelled))
            rows.Add(reader.GetString(0), reader.GetString(1));
        return rows;
    }

    /// <summary>kill -9 of the server and of its sessions and workers.</summary>
    public void Kill()
    {
        if (_server is not { } server)
            return;
        var children = ProcessTree.ChildrenOf(server.Id);
        server.Kill();
        ProcessTree.Kill(children);
        _guard.Forget(server.Id);
    }

    public void Dispose()
    {
        Kill();
        _server?.Dispose();
    }

    private void Launch()
    {
        Forget();
        var sharedMemory = OperatingSystem.IsWindows() ? "windows" : "mmap"; // so kill -9 leaves nothing in /dev/shm
        _server = ChildProcess.Start("PostgreSQL",
            [.. _asUser, ChildProcess.FileOf(_programs, "postgres"), "-D", Path.Combine(_directory, "data"),
                "-c", "listen_addresses=127.0.0.1", "-c", $"port={Port}", "-c", "unix_socket_directories=",
                "-c", "max_slot_wal_keep_size=10GB",
                "-c", $"dynamic_shared_memory_type={sharedMemory}",
                "-c", "wal_level=logical", "-c", "fsync=on", "-c", "max_connections=50", "-c", "cluster_name=shop"],
            Path.Combine(_directory, "postgres.log"), _ => { });
        _guard.Watch(_server.Id);
    }

    private void Forget()
    {
        if (_server is null)
            return;
        _guard.Forget(_server.Id);
        _server.Dispose();
    }

    private async Task<bool> AnswersAsync(CancellationToken cancelled)
    {
        try
        {
            await using var connection = await ConnectAsync(cancelled);
            return true;
        }
        catch (NpgsqlException)
        {
            return false;
        }
    }

    private string LastOutput() => ChildProcess.EndOf(Path.Combine(_directory, "postgres.log"), 0, lines: 10);

    /// <summary>Under root, gives a directory to another user, and returns the words that run a program as that user.
    /// </summary>
    public static async Task<string[]> HandOverAsync(string home, CancellationToken cancelled)
    {
        if (!Environment.IsPrivilegedProcess)
            return [];
        if (!OperatingSystem.IsLinux())
            throw new DemoException("PostgreSQL does not run as an administrator. Run this command without elevation.");
        var users = (await File.ReadAllLinesAsync("/etc/passwd", cancelled)).Select(line => line.Split(':')).ToList();
        var user = users.Find(u => u[0] == "postgres") ?? users.Find(u => u[0] == "nobody")
            ?? throw new DemoException("PostgreSQL does not run as root. Run this command as another user.");
        await ChildProcess.RunAsync(["chown", "-R", $"{user[2]}:{user[3]}", home], cancelled);
        return ["setpriv", "--reuid", user[2], "--regid", user[3], "--clear-groups"];
    }
}
