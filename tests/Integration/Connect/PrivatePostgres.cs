using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Connect;

/// <summary>
/// A PostgreSQL server of our own in a temporary directory on a free port, as user postgres when we are root. Its
/// cluster is in UTC and UTF-8; trust authentication.
/// </summary>
public sealed partial class PrivatePostgres : IAsyncDisposable
{
    /// <summary>What initdb writes, by the folder of the binaries. Copying it takes a tenth of the time.</summary>
    private static readonly ConcurrentDictionary<string, Lazy<Task<string>>> Templates = new();

    private readonly DirectoryInfo _directory;
    private readonly string _settings;
    private string _binaries;
    private Process? _postmaster;

    private PrivatePostgres(string binaries, DirectoryInfo directory, string settings)
    {
        _binaries = binaries;
        _directory = directory;
        _settings = settings;
        Port = FreePort.Next();
    }

    public int Port { get; }

    public string SocketDirectory => _directory.FullName;

    /// <summary>A directory of compiled locales that the server has beside the built-in ones.</summary>
    private string? Locales { get; init; }

    private static string? Chosen =>
        Environment.GetEnvironmentVariable("MILLRACE_POSTGRES") is { Length: > 0 } chosen ? chosen : null;

    public string Data => Path.Combine(_directory.FullName, "data");

    private string ErrorLog => Path.Combine(_directory.FullName, "errors.log");

    /// <summary>By default PostgreSQL 15 copies a database through the WAL, which every slot must then read.</summary>
    private string CopyStrategy => MajorVersion >= 15 ? "STRATEGY FILE_COPY" : "";

    private int MajorVersion =>
        int.Parse(File.ReadAllText(Path.Combine(Data, "PG_VERSION")), CultureInfo.InvariantCulture);

    /// <summary>The server in the directory that MILLRACE_POSTGRES names, else the newest of the distribution, else the
    /// one in PATH; null if there is none.</summary>
    public static string? Binaries() => Chosen ?? Installed("postgres");

    /// <summary>PostgreSQL 18 as <c>./test</c> gets it from conda-forge, or the one chosen by MILLRACE_POSTGRES; skips
    /// the test where it can't run.</summary>
    public static string Newest()
    {
        var binaries = Chosen ?? TestServers.Require("postgresql18", "bin");
        var server = Path.Combine(binaries, "postgres");
        var start = Owner(server, ["--version"]);
        start.RedirectStandardOutput = true;
        using var version = Process.Start(start)!;
        version.WaitForExit();
        Assert.SkipUnless(version.ExitCode == 0, $"user postgres may not run {server}");
        return binaries;
    }

    /// <summary>Skips the test where no server is installed.</summary>
    public static void Require() => Assert.SkipWhen(Binaries() is null, "no PostgreSQL server is installed");

    public static async Task<PrivatePostgres> StartAsync(
        string settings = "", string? binaries = null, string? locales = null)
    {
        binaries ??= Binaries();
        Assert.SkipWhen(binaries is null, "no PostgreSQL server is installed");
        var template = await Templates.GetOrAdd(binaries, key => new(() => InitializeAsync(key))).Value;
        var server = new PrivatePostgres(binaries, await NewDirectoryAsync(), settings) { Locales = locales };
        await RunAsync("cp", ["-a", template, server.Data]);
        await server.BootAsync();
        return server;
    }

    public Task CreateDatabaseAsync(string name, string options = "") =>
        SqlAsync("postgres", $"CREATE DATABASE {name} {options} {CopyStrategy}");

    public string ConnectionString(string database = "postgres") =>
        $"Host=127.0.0.1;Port={Port};Username=postgres;Database={database};Pooling=false";

    public async Task BootAsync()
    {
        string[] options =
        [
            "-D", Data, "-p", $"{Port}", "-k", _directory.FullName, "-c", "listen_addresses=127.0.0.1",
            "-c", "wal_level=logical", "-c", "fsync=off", "-c", "max_replication_slots=200", "-c", "TimeZone=UTC",
            "-c", "max_prepared_transactions=10", "-c", "max_wal_senders=50", "-c", "shared_buffers=64MB",
            "-c", "max_connections=100", "-c", "log_min_messages=fatal", "-c", "autovacuum=off", "-c", "jit=off",
            .. _settings.Split(' ', StringSplitOptions.RemoveEmptyEntries).SelectMany(s => new[] { "-c", s }),
        ];
        // After a kill the old processes may hold the shared memory for a moment; the server then refuses to start.
        await Poll.Until(() => TryBootAsync(options), DescribeFailedBoot);
    }

    /// <summary>Starts a standby from a copy of this server, which stops for that moment. It streams by way of the
    /// physical slot <c>standby</c>.</summary>
    public async Task<PrivatePostgres> StandbyAsync()
    {
        await SqlAsync("postgres", "SELECT pg_create_physical_replication_slot('standby', true)");
        await StopAsync();
        var directory = await NewDirectoryAsync();
        var standby = new PrivatePostgres(_binaries, directory, "hot_standby_feedback=on primary_slot_name=standby "
            + $"primary_conninfo=postgresql://postgres@127.0.0.1:{Port}/postgres");
        await RunAsync("cp", ["-a", Data, standby.Data]);
        await RunAsync("bash", ["-c", $"rm -r {standby.Data}/pg_replslot/*; touch {standby.Data}/standby.signal"]);
        await BootAsync();
        await standby.BootAsync();
        return standby;
    }

    /// <summary>A clean shutdown, which <see cref="BootAsync"/> must follow.</summary>
    public async Task StopAsync()
    {
        await AsOwnerAsync("pg_ctl", "-D", Data, "-m", "fast", "stop");
        await AwaitExitAsync();
    }

    /// <summary>Moves the server to another major version with pg_upgrade, and keeps its port.</summary>
    public async Task UpgradeAsync(string binaries)
    {
        await StopAsync();
        var (oldBinaries, oldData) = (_binaries, Data + "-old");
        Directory.Move(Data, oldData);
        _binaries = binaries;
        await AsOwnerAsync("initdb",
            "-D", Data, "-U", "postgres", "-A", "trust", "--locale=C.UTF-8", "--no-data-checksums", "--no-sync");
        await File.AppendAllTextAsync(Path.Combine(oldData, "postgresql.conf"), "wal_level=logical");
        var upgrade = Owner("env",
        [
            "-C", SocketDirectory, Path.Combine(binaries, "pg_upgrade"), "-b", oldBinaries, "-d", oldData, "-D", Data,
            "-U", "postgres", "--no-sync",
        ]);
        await RunAsync(upgrade.FileName, [.. upgrade.ArgumentList]);
        await BootAsync();
    }

    /// <summary>Restarts the server as the cluster that a recorded position belongs to.</summary>
    public async Task ResetIdentityAsync(ulong systemId, int nextTransactionId)
    {
        await StopAsync();
        using (var control = File.OpenWrite(Path.Combine(Data, "global", "pg_control")))
            control.Write(BitConverter.GetBytes(systemId)); // pg_resetwal corrects the file's checksum
        await AsOwnerAsync("pg_resetwal", "-f", "-x", $"{nextTransactionId}", "-o", "20000",
            "-l", "000000010000000000000010", Data);
        await BootAsync();
    }

    private static async Task<string> InitializeAsync(string binaries)
    {
        var directory = await NewDirectoryAsync();
        AppDomain.CurrentDomain.ProcessExit += (_, _) => directory.Delete(recursive: true);
        var data = Path.Combine(directory.FullName, "data");
        var start = Owner(Path.Combine(binaries, "initdb"),
            ["-D", data, "-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C.UTF-8", "--no-sync"]);
        await RunAsync(start.FileName, [.. start.ArgumentList]);
        return data;
    }

    /// <summary>In MILLRACE_POSTGRES_TMP, which <c>./test</c> puts in memory, or the temporary folder.</summary>
    private static async Task<DirectoryInfo> NewDirectoryAsync()
    {
        var parent = Environment.GetEnvironmentVariable("MILLRACE_POSTGRES_TMP") ?? Path.GetTempPath();
        var directory = (await OutputAsync("mktemp", ["-d", Path.Combine(parent, "pg-XXXXXX")])).TrimEnd();
        if (Environment.IsPrivilegedProcess)
            await RunAsync("chown", ["postgres", directory]);
        return new DirectoryInfo(directory);
    }

    private async Task<bool> TryBootAsync(string[] options)
    {
        using var errors = File.OpenHandle(ErrorLog, FileMode.Create, FileAccess.Write, FileShare.ReadWrite);
        var start = Owner(Path.Combine(_binaries, "postgres"), options);
        start.StandardErrorHandle = errors;
        if (Locales is not null)
            start.Environment["LOCPATH"] = Locales;
        var postmaster = _postmaster = Process.Start(start)!;
        await Poll.Until(async () => postmaster.HasExited || await AcceptsAsync(), DescribeFailedBoot);
        if (!postmaster.HasExited)
            return true;
        await AwaitExitAsync();
        return false;
    }

    private string DescribeFailedBoot() => $"PostgreSQL does not start: {File.ReadAllText(ErrorLog)}";

    private async Task AwaitExitAsync()
    {
        await _postmaster!.WaitForExitAsync();
        _postmaster.Dispose();
        _postmaster = null;
    }

    private async Task<bool> AcceptsAsync()
    {
        try
        {
            await using var connection = new NpgsqlConnection(ConnectionString());
            await connection.OpenAsync();
            return true;
        }
        catch (NpgsqlException)
        {
            return false;
        }
    }

    /// <summary>kill -9 of every process of the server.</summary>
    public async Task KillAsync()
    {
        // A suspended postmaster starts no further child. One that survived could wait for a killed one's lock, and
        // its hold on the shared memory would prevent every restart.
        await RunAsync("kill", ["-STOP", $"{_postmaster!.Id}"]);
        await RunAsync("pkill", ["-KILL", "--parent", $"{_postmaster.Id}"]);
        _postmaster.Kill();
        await AwaitExitAsync();

        // The lock files count as held if a process of another test's server gets the same id.
        File.Delete(Path.Combine(Data, "postmaster.pid"));
        File.Delete(Path.Combine(SocketDirectory, $".s.PGSQL.{Port}.lock"));
    }

    /// <summary>From now on <paramref name="user"/> must give a password, by the given method.</summary>
    public Task RequirePasswordAsync(string user, string method) =>
        RequireAsync($"host all {user} 127.0.0.1/32 {method}");

    /// <summary>Puts a rule before the others of pg_hba.conf; what it is for can't come in otherwise.</summary>
    public async Task RequireAsync(string rule)
    {
        var file = Path.Combine(Data, "pg_hba.conf");
        var rules = await File.ReadAllTextAsync(file);
        var user = rule.Split(' ')[2];

        // An earlier reload may still read the file, and must not see a part of it.
        await File.WriteAllTextAsync(file + ".new", $"{rule}\nhost all {user} all reject\n{rules}");
        File.Move(file + ".new", file, overwrite: true);
        await SqlAsync("postgres", "SELECT pg_reload_conf()");
    }

    /// <summary>Turns TLS on with a certificate for 127.0.0.1; returns its file. The server sends with it the authority
    /// that signed it, and that one's own is in <c>root.crt</c> beside.</summary>
    public async Task<string> EnableTlsAsync()
    {
        var (start, end) = (DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        using var rootKey = RSA.Create(2048);
        using var root = Authority("root", rootKey).CreateSelfSigned(start, end);
        using var issuerKey = RSA.Create(2048);
        using var issued = Authority("issuer", issuerKey).Create(root, start, end, [1]);
        using var issuer = issued.CopyWithPrivateKey(issuerKey);
        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=127.0.0.1", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        using var certificate = request.Create(issuer, start, end, [2]);
        var file = Path.Combine(_directory.FullName, "server.crt");
        var rootFile = Path.Combine(_directory.FullName, "root.crt");
        var clients = Path.Combine(_directory.FullName, "clients.crt");
        var keyFile = Path.Combine(_directory.FullName, "server.key");
        await File.WriteAllTextAsync(file, $"{certificate.ExportCertificatePem()}\n{issuer.ExportCertificatePem()}");
        await File.WriteAllTextAsync(rootFile, root.ExportCertificatePem());
        await File.WriteAllTextAsync(clients, $"{root.ExportCertificatePem()}\n{issuer.ExportCertificatePem()}");
        await File.WriteAllTextAsync(keyFile, key.ExportPkcs8PrivateKeyPem());
        await RunAsync("chmod", ["600", keyFile]);
        if (Environment.IsPrivilegedProcess)
            await RunAsync("chown", ["postgres", file, keyFile, clients]);
        await SqlAsync("postgres", $"ALTER SYSTEM SET ssl_cert_file = '{file}'");
        await SqlAsync("postgres", $"ALTER SYSTEM SET ssl_key_file = '{keyFile}'");
        await SqlAsync("postgres", $"ALTER SYSTEM SET ssl_ca_file = '{clients}'");
        await SqlAsync("postgres", "ALTER SYSTEM SET ssl = on");
        await SqlAsync("postgres", "SELECT pg_reload_conf()");
        return file;

        static CertificateRequest Authority(string name, RSA key) =>
            new($"CN={name}", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            {
                CertificateExtensions = { new X509BasicConstraintsExtension(true, false, 0, true) },
            };
    }

    public async Task SqlAsync(string database, string sql)
    {
        await using var connection = new NpgsqlConnection(ConnectionString(database));
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand(sql, connection);
        await command.ExecuteNonQueryAsync();
    }

    public async Task<T> ScalarAsync<T>(string database, string sql)
    {
        await using var connection = new NpgsqlConnection(ConnectionString(database));
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand(sql, connection);
        return (T)(await command.ExecuteScalarAsync())!;
    }

    /// <summary>A session that keeps what its statements have begun or locked until it is disposed.</summary>
    public async Task<NpgsqlConnection> HoldAsync(string database, string sql)
    {
        var connection = new NpgsqlConnection(ConnectionString(database));
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand(sql, connection);
        await command.ExecuteNonQueryAsync();
        return connection;
    }

    /// <summary>A psql session that reads the script given to it and goes on after errors.</summary>
    public Process Psql(string database)
    {
        var start = new ProcessStartInfo(Client("psql"),
            ["-X", "-q", "-h", "127.0.0.1", "-p", $"{Port}", "-U", "postgres", "-d", database])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        return Process.Start(start)!;
    }

    /// <summary>Waits until the slot's reader has confirmed all that is committed by now, or a position.</summary>
    public async Task ConfirmedAsync(string slot, Func<string> state, string? end = null, TimeSpan? waitTimeout = null)
    {
        await using var connection = new NpgsqlConnection(ConnectionString());
        await connection.OpenAsync();
        end ??= await EndAsync();
        await using var command = new NpgsqlCommand("SELECT coalesce(bool_and(confirmed_flush_lsn >= "
            + $"'{end}'::pg_lsn), false) FROM pg_replication_slots WHERE slot_name = '{slot}'", connection);
        await Poll.Until(async () => await command.ExecuteScalarAsync() is true, state, waitTimeout);
    }

    /// <summary>The position behind all that is committed.</summary>
    public Task<string> EndAsync() => ScalarAsync<string>(
        "postgres", "SELECT pg_current_wal_insert_lsn()::text FROM pg_logical_emit_message(true, 'caught-up', '')");

    /// <summary>Reads a slot up to a position and throws away what comes.</summary>
    public Task DrainAsync(string slot, string end, string publication) => OutputAsync(
        Client("pg_recvlogical"),
        ["-h", "127.0.0.1", "-p", $"{Port}", "-U", "postgres", "-d", "postgres", "-S", slot, "--start",
            $"--endpos={end}", "-f", "/dev/null", "-n", "-o", "proto_version=1",
            "-o", $"publication_names={publication}"]);

    /// <summary>Reads a table as fast as it comes and throws it away.</summary>
    public Task CopyAsync(string table) => OutputAsync(Path.Combine(_binaries, "psql"),
        ["-X", "-q", "-h", "127.0.0.1", "-p", $"{Port}", "-U", "postgres", "-o", "/dev/null",
            "-c", $"COPY {table} TO STDOUT"]);

    public async Task PsqlAsync(string database, string script)
    {
        using var psql = Psql(database);
        var output = psql.StandardOutput.ReadToEndAsync();
        var errors = psql.StandardError.ReadToEndAsync();
        await psql.StandardInput.WriteAsync(script);
        psql.StandardInput.Close();
        await Task.WhenAll(output, errors, psql.WaitForExitAsync());
    }

    public async Task DestroyAsync()
    {
        if (_postmaster is { HasExited: false })
        {
            await AsOwnerAsync("pg_ctl", "-D", Data, "-m", "immediate", "stop");
            await _postmaster.WaitForExitAsync();
        }
        _postmaster?.Dispose();
        _directory.Delete(recursive: true);
    }

    private Task AsOwnerAsync(string program, params string[] arguments)
    {
        var start = Owner(Path.Combine(_binaries, program), arguments);
        return RunAsync(start.FileName, [.. start.ArgumentList]);
    }

    /// <summary>PostgreSQL refuses to run as root; setpriv keeps the process itself ours to kill.</summary>
    private static ProcessStartInfo Owner(string program, string[] arguments) => Environment.IsPrivilegedProcess
        ? new ProcessStartInfo("setpriv",
            ["--reuid=postgres", "--regid=postgres", "--clear-groups", program, .. arguments])
        : new ProcessStartInfo(program, arguments);

    /// <summary>Of another version if the server came without it.</summary>
    private string Client(string program) => Path.Combine(
        File.Exists(Path.Combine(_binaries, program)) ? _binaries : Installed(program) ?? "", program);

    /// <summary>The directory that has the program.</summary>
    private static string? Installed(string program)
    {
        const string Debian = "/usr/lib/postgresql";
        var candidates = Directory.Exists(Debian)
            ? Directory.GetDirectories(Debian).OrderByDescending(d => d).Select(d => Path.Combine(d, "bin"))
            : [];
        return candidates.Concat((Environment.GetEnvironmentVariable("PATH") ?? "").Split(':'))
            .FirstOrDefault(d => File.Exists(Path.Combine(d, program)));
    }

    private static Task RunAsync(string program, string[] arguments) => OutputAsync(program, arguments);

    private static async Task<string> OutputAsync(string program, string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        var output = process.StandardOutput.ReadToEndAsync();
        var errors = process.StandardError.ReadToEndAsync();
        await Task.WhenAll(output, errors, process.WaitForExitAsync());
        if (process.ExitCode != 0)
            throw new InvalidOperationException($"{program} failed: {await errors}{await output}");
        return await output;
    }
}
