using System.Collections.Concurrent;
using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Millrace.Connect.Jdbc.Postgres.Objects;

/// <summary>An installed pg_dump. It gets no address, login or TLS setting: see <see cref="DumpRelay"/>.</summary>
internal sealed partial record DumpProgram(string File, int Major)
{
    /// <summary>The environment variable that names the only program to consider.</summary>
    public const string Variable = "MILLRACE_PG_DUMP";

    private static readonly (string Parent, string Pattern)[] Installations =
    [
        ("/usr/lib/postgresql", "*"), ("/usr", "pgsql-*"), ("/usr/local", "pgsql*"),
        ("/opt/homebrew/opt", "postgresql*"), ("/opt/homebrew/opt", "libpq*"),
        (@"C:\Program Files\PostgreSQL", "*"),
    ];

    /// <summary>Windows' sockets need SystemRoot.</summary>
    private static readonly string[] KeptVariables = ["PATH", "LD_LIBRARY_PATH", "SystemRoot"];

    private static readonly ConcurrentDictionary<(string File, DateTime Written), int> Majors = [];

    /// <summary>Returns the newest; null if there is none.</summary>
    public static async Task<DumpProgram?> FindAsync(CancellationToken cancellation)
    {
        var found = new List<DumpProgram>();
        foreach (var file in Candidates().Where(System.IO.File.Exists))
        {
            var key = (file, System.IO.File.GetLastWriteTimeUtc(file));
            if (!Majors.TryGetValue(key, out var major))
                Majors[key] = major = await MajorOfAsync(file, cancellation);
            found.Add(new(file, major));
        }
        return found.MaxBy(program => program.Major);
    }

    /// <summary>Dumps the schema. Only this user can reach the socket in the temporary folder.</summary>
    public async Task<List<DumpEntry>> RunAsync(DumpRelay relay, CancellationToken cancellation)
    {
        var folder = Directory.CreateTempSubdirectory("millrace-");
        try
        {
            using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            listener.Bind(new UnixDomainSocketEndPoint(Path.Combine(folder.FullName, ".s.PGSQL.5432")));
            listener.Listen();
            var output = Path.Combine(folder.FullName, "schema");
            using var process = Start(File, "--schema-only", "--format=custom", "--compress=0", "--no-sync",
                "--no-subscriptions", "--no-password", "--username=millrace", "--port=5432",
                $"--host={folder.FullName}", $"--file={output}");
            await ServeAsync(process, listener, relay, cancellation);
            return new DumpArchive(await System.IO.File.ReadAllBytesAsync(output, cancellation)).Read();
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task ServeAsync(
        Process process, Socket listener, DumpRelay relay, CancellationToken cancellation)
    {
        try
        {
            var errors = process.StandardError.ReadToEndAsync(cancellation);
            var accepting = listener.AcceptAsync(cancellation).AsTask();
            if (await Task.WhenAny(accepting, errors) == accepting)
            {
                await using var stream = new NetworkStream(await accepting, ownsSocket: true);
                await relay.ServeAsync(stream, cancellation);
            }
            await process.WaitForExitAsync(cancellation);
            if (process.ExitCode != 0)
                throw new IOException($"pg_dump has failed: {(await errors).Trim().ReplaceLineEndings(" ")}");
        }
        finally
        {
            process.Kill();
        }
    }

    /// <summary>PATH comes last, because Debian has only a slow script there.</summary>
    private static IEnumerable<string> Candidates()
    {
        if (Environment.GetEnvironmentVariable(Variable) is { Length: > 0 } chosen)
            return [chosen];
        return Installations.Where(it => Directory.Exists(it.Parent))
            .SelectMany(it => Directory.GetDirectories(it.Parent, it.Pattern, new EnumerationOptions()))
            .Select(folder => Path.Combine(folder, "bin"))
            .Concat((Environment.GetEnvironmentVariable("PATH") ?? "").Split(Path.PathSeparator))
            .Where(Path.IsPathFullyQualified)
            .Select(folder => Path.Combine(folder, OperatingSystem.IsWindows() ? "pg_dump.exe" : "pg_dump"));
    }

    /// <summary>Returns 0 for a file that does not run.</summary>
    private static async Task<int> MajorOfAsync(string file, CancellationToken cancellation)
    {
        try
        {
            using var process = Start(file, "--version");
            var digits = Version().Match(await process.StandardOutput.ReadToEndAsync(cancellation)).Value;
            return int.TryParse(digits, CultureInfo.InvariantCulture, out var major) ? major : 0;
        }
        catch (Win32Exception)
        {
            return 0;
        }
    }

    /// <summary>libpq's variables could lead it to another server, and others may be secrets.</summary>
    private static Process Start(string file, params string[] arguments)
    {
        var start = new ProcessStartInfo(file, arguments) { RedirectStandardOutput = true };
        start.RedirectStandardError = true;
        foreach (var name in start.Environment.Keys.Except(KeptVariables, StringComparer.OrdinalIgnoreCase).ToList())
            start.Environment.Remove(name);
        return Process.Start(start) ?? throw new IOException($"cannot start {file}");
    }

    [GeneratedRegex(@"(?<=\) )\d+")]
    private static partial Regex Version();
}
