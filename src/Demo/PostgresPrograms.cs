namespace Millrace.Demo;

/// <summary>Finds or installs the PostgreSQL server programs.</summary>
internal static class PostgresPrograms
{
    private const string Remedy = "Install a PostgreSQL server (Debian, Ubuntu: apt-get install postgresql), "
        + "or give the directory of its programs with --postgres DIR.";

    private static readonly (string Parent, string Pattern)[] Installations =
    [
        ("/usr/lib/postgresql", "*"), ("/usr", "pgsql-*"), ("/opt/homebrew/opt", "postgresql@*"),
        (@"C:\Program Files\PostgreSQL", "*"),
    ];

    /// <returns>The directory that holds initdb and postgres.</returns>
    public static async Task<string> FindAsync(
        string? chosen, string directory, Action<string> report, CancellationToken cancelled)
    {
        if (chosen is not null)
            return Path.GetFullPath(chosen);
        if (Installed() is { } found)
            return found;
        if (Environment.IsPrivilegedProcess && ChildProcess.IsOnPath("apt-get"))
        {
            report("no PostgreSQL server here: installing one with apt-get");
            await Packages.FromDebianAsync("postgresql", report, cancelled);
            if (Installed() is { } installed)
                return installed;
        }

        if (Packages.Conda is { } conda)
        {
            report($"no PostgreSQL server here: {conda} gets one from conda-forge");
            return await Packages.FromCondaForgeAsync(conda, "postgresql", directory, cancelled);
        }

        throw new DemoException($"This command needs a PostgreSQL server and found none. {Remedy}");
    }

    /// <summary>The directory holds the programs of a server.</summary>
    public static bool IsServer(string directory) =>
        IsThere(ChildProcess.FileOf(directory, "initdb")) && IsThere(ChildProcess.FileOf(directory, "postgres"));

    /// <summary>The directory of the distribution's newest PostgreSQL; null if there is none.</summary>
    private static string? Installed() => Installations.Where(it => Directory.Exists(it.Parent))
        .SelectMany(it => Directory.GetDirectories(it.Parent, it.Pattern))
        .OrderByDescending(VersionOf).Select(d => Path.Combine(d, "bin"))
        .Concat(["/usr/local/pgsql/bin", "/usr/local/bin", "/usr/bin", "/opt/homebrew/bin"])
        .FirstOrDefault(IsServer);

    private static int VersionOf(string directory) =>
        int.TryParse(Path.GetFileName(directory).Split('-', '@')[^1], out var version) ? version : 0;

    /// <summary>Whether the file exists; a dangling symbolic link does not count.</summary>
    private static bool IsThere(string file) =>
        File.Exists(file) && (File.ResolveLinkTarget(file, returnFinalTarget: true)?.Exists ?? true);
}
