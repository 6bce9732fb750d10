using System.Collections.Concurrent;
using Millrace.Connect.MySql.Sessions;
using Millrace.Shared;
using MySqlConnector;

namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>
/// A MySQL or MariaDB server in a temporary directory on a free loopback port, with the database shop.
/// </summary>
internal sealed partial class PrivateMySql : IAsyncDisposable
{
    private const string CreateShop = "CREATE DATABASE shop CHARACTER SET utf8mb4";

    /// <summary>Initialised data directories by product. Copying one is much faster than making it.</summary>
    private static readonly ConcurrentDictionary<string, Lazy<Task<string>>> Templates = new();

    private readonly string _home;
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("mysql-");
    private ChildProcess? _process;

    private PrivateMySql(string product, string home) => (Product, _home) = (product, home);

    /// <summary>mysql or mariadb.</summary>
    public string Product { get; }

    public int Port { get; } = FreePort.Next();

    public string Url => $"jdbc:{Product}://127.0.0.1:{Port}/shop";

    /// <summary>The account root, which has no password.</summary>
    public MySqlEndpoint Endpoint => new("127.0.0.1", Port, "root", "") { SslMode = "disabled" };

    /// <summary>More options for the next <see cref="BootAsync"/>. Of two with one name, the later counts.</summary>
    public string[] Settings { get; set; } = [];

    public ChildProcess Process => _process ?? throw new InvalidOperationException("not started");

    public string Data => Path.Combine(_directory.FullName, "data");

    private string[] Server => Product == "mysql"
        ? [$"{_home}/bin/mysqld", "--no-defaults", "--mysqlx=OFF", "--skip-log-bin", "--innodb-redo-log-capacity=32M"]
        : [$"{_home}/usr/sbin/mariadbd", "--no-defaults", $"--basedir={_home}/usr", "--innodb-log-file-size=32M"];

    /// <summary>A server that starts deletes the temporary tables in its tmpdir, those of others too.</summary>
    private string[] Options =>
    [
        $"--user={Environment.UserName}", "--performance-schema=OFF", "--skip-innodb-doublewrite",
        $"--tmpdir={_directory.FullName}",
    ];

    /// <summary>A server with a row binlog, server id 1, GTIDs, utf8mb4 and UTC; else with its defaults.</summary>
    public static Task<PrivateMySql> StartWithBinlogAsync(string product, params string[] settings) => StartAsync(
        product,
        [
            "--log-bin=binlog", "--server-id=1", "--sync-binlog=0", "--default-time-zone=+00:00",
            .. product == "mysql" ? ["--gtid-mode=ON", "--enforce-gtid-consistency=ON"]
                : (string[])["--binlog-format=ROW", "--character-set-server=utf8mb4"],
            .. settings,
        ]);

    public static async Task<PrivateMySql> StartAsync(string product, params string[] settings)
    {
        var server = new PrivateMySql(product, TestServers.Require(product)) { Settings = settings };
        var template = await Templates.GetOrAdd(product, _ => new(server.InitializeAsync)).Value;
        await ChildProcess.Run("", "cp", "-a", template, server.Data);
        await server.BootAsync();
        await using var connection = server.Connection("");
        await connection.OpenAsync();
        await using var create = new MySqlCommand(CreateShop, connection);
        await create.ExecuteNonQueryAsync();
        return server;
    }

    public MySqlConnection Connection(string database = "shop") => new($"Server=127.0.0.1;Port={Port};User ID=root;"
        + $"Database={database};Pooling=false;SSL Mode=None;Allow Public Key Retrieval=true;"
        + "Allow Load Local Infile=true");

    /// <summary>The path of one of the product's programs, by its MySQL name.</summary>
    public string Program(string name) => Path.Combine(_home, Product == "mysql" ? "bin" : "usr/bin", name);

    /// <summary>Runs statements in one session of the command-line client; returns their rows as lines.</summary>
    public Task<string> ScriptAsync(string script, string database = "shop", params string[] options) =>
        ChildProcess.Run(script, Program("mysql"),
        [
            "--no-defaults", $"--socket={_directory.FullName}/s", "--user=root", "--default-character-set=utf8mb4",
            "--skip-column-names", "--comments", .. options, database,
        ]);

    /// <summary>A commit is written but not flushed, which is enough to survive kill -9.</summary>
    public async Task BootAsync()
    {
        _process = ChildProcess.Start(Server[0],
        [
            .. Server[1..].Except(Settings.Contains("--log-bin=binlog") ? ["--skip-log-bin"] : []), .. Options,
            $"--datadir={Data}", $"--socket={_directory.FullName}/s", $"--port={Port}", "--bind-address=127.0.0.1",
            "--innodb-flush-log-at-trx-commit=2", "--local-infile=ON", .. Settings,
        ]);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        await Poll.Until(async () =>
        {
            try
            {
                await pace.WaitForNextTickAsync();
                await using var connection = Connection("");
                await connection.OpenAsync();
                return true;
            }
            catch (MySqlException)
            {
                return false;
            }
        }, () => $"{Product} does not start: {_process.Errors}");
    }

    /// <summary>kill -9.</summary>
    public async Task KillAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();
        _process = null;
    }

    public async Task DestroyAsync()
    {
        await KillAsync();
        _directory.Delete(recursive: true);
    }

    private async Task<string> InitializeAsync()
    {
        var directory = Directory.CreateTempSubdirectory("mysql-template-");
        AppDomain.CurrentDomain.ProcessExit += (_, _) => directory.Delete(recursive: true);
        var data = Path.Combine(directory.FullName, "data");
        string[] command = Product == "mysql" ? [.. Server, "--initialize-insecure"] :
        [
            $"{_home}/usr/bin/mariadb-install-db", .. Server[1..], "--auth-root-authentication-method=normal",
            "--skip-test-db", "--skip-name-resolve",
        ];
        await ChildProcess.Run("", command[0],
            [.. command[1..], .. Options, $"--datadir={data}", "--innodb-flush-log-at-trx-commit=0"]);
        return data;
    }
}
