using System.Formats.Tar;
using System.IO.Compression;
using System.Text;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>
/// A temporary folder with what a release has stored, and with its databases as they were then. Format 3 is of release
/// 0.3.0 (commit fb93baf1), format 4 of 0.5.0 (commit b40c0958), and format 5 of 0.6.0 (commit 27000118e).
/// The archives never change. To record another release, add tests that open its format, and run them with
/// <c>MILLRACE_RECORD_WITH=$(tools/build-release COMMIT)</c>.
/// </summary>
internal sealed class Recording : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-");
    private readonly string _program;

    private Recording(string program) => _program = program;

    public static string Archives => Checkout.File("tests", "Integration", "Upgrade", "Recorded");

    /// <summary>More variables for the server, each as NAME=value.</summary>
    public List<string> Variables { get; } = [];

    /// <summary>Unpacks an archive for this build's program.</summary>
    /// <param name="name">The archive's subject.</param>
    /// <param name="record">Fills a folder for an archive that is missing, if MILLRACE_RECORD_WITH is set.</param>
    public static async Task<Recording> OpenAsync(int format, string name, Func<Recording, Task> record)
    {
        var archive = Path.Combine(Archives, $"format-{format}-{name}.tar.br");
        if (Environment.GetEnvironmentVariable("MILLRACE_RECORD_WITH") is { } release && !File.Exists(archive))
        {
            using var written = new Recording(release);
            await record(written);
            await written.PackAsync(archive);
        }

        var recording = new Recording(MillraceServer.Program);
        await using var tar = new BrotliStream(File.OpenRead(archive), CompressionMode.Decompress);
        await TarFile.ExtractToDirectoryAsync(tar, recording._folder.FullName, overwriteFiles: false);
        return recording;
    }

    public string PathOf(string name) => Path.Combine(_folder.FullName, name);

    /// <summary>Gives the server this setting, unless it is null. A free port replaces any default SQL port.</summary>
    public void SetCompatibility(string? value)
    {
        if (value is null)
            return;
        Variables.Add($"MILLRACE_COMPATIBILITY={value}");
        Variables.Add($"MILLRACE_SQL_LISTENERS=127.0.0.1:{FreePort.Next()}");
    }

    public async Task<MillraceServer> StartServerAsync(params string[] arguments)
    {
        var server = MillraceServer.In(PathOf("data"), arguments);
        server.Executable = _program;

        // The archive gets older, and its records and offsets may not expire or be compacted for that reason.
        server.Environment =
        [
            "KAFKA_LOG_RETENTION_MS=-1", $"KAFKA_OFFSETS_RETENTION_MINUTES={int.MaxValue}",
            $"KAFKA_LOG_ROLL_HOURS={int.MaxValue}", .. Variables,
        ];
        await server.StartAgain();
        return server;
    }

    /// <summary>
    /// Starts a server that refuses Kafka transactions. A capture needs none, so its journal gets ahead of the tables'
    /// topics and of SQL, as when a busy server is stopped. The setting is not stored.
    /// </summary>
    public Task<MillraceServer> StartWithoutTransactionsAsync() =>
        StartServerAsync("--set", "transaction.max.timeout.ms=1");

    public void Dispose() => _folder.Delete(recursive: true);

    /// <summary>Brotli's largest window spans a PostgreSQL database, so each further one takes little space.</summary>
    private async Task PackAsync(string archive)
    {
        string[] localPaths = [Checkout.Root, _folder.FullName, Path.GetDirectoryName(_program)!];
        foreach (var file in _folder.GetFiles("*", SearchOption.AllDirectories))
        {
            var contents = await File.ReadAllTextAsync(file.FullName, Encoding.Latin1);
            Assert.False(localPaths.Any(contents.Contains), $"{file} has a path of this machine");
        }

        // TarFile would leave out hidden files, such as the mark of a clean shutdown.
        var names = _folder.GetFileSystemInfos().Select(entry => entry.Name);
        await ChildProcess.Run("", "tar",
            ["-cf", PathOf("tar"), "-C", _folder.FullName, "--sort=name", "--owner=0", "--group=0", .. names]);
        var tar = await File.ReadAllBytesAsync(PathOf("tar"));
        var packed = new byte[tar.Length];
        Assert.True(BrotliEncoder.TryCompress(tar, packed, out var length, quality: 9, window: 24));
        await File.WriteAllBytesAsync(archive, packed[..length]);
    }
}
