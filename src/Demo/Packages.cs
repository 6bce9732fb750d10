namespace Millrace.Demo;

/// <summary>Installs the servers that the demo does not find.</summary>
internal static class Packages
{
    private static readonly string[] CondaPrograms = ["micromamba", "mamba", "conda"];

    /// <summary>The program that installs from conda-forge; null if there is none.</summary>
    public static string? Conda => CondaPrograms.FirstOrDefault(ChildProcess.IsOnPath);

    /// <summary>Installs a package, or reports why that failed.</summary>
    public static async Task FromDebianAsync(string package, Action<string> report, CancellationToken cancelled)
    {
        try
        {
            await ChildProcess.RunAsync(["apt-get", "update", "-qq"], cancelled);
            await ChildProcess.RunAsync(["env", "DEBIAN_FRONTEND=noninteractive", "apt-get", "install", "-y", "-qq",
                "--no-install-recommends", package], cancelled);
        }
        catch (DemoException failure)
        {
            report(failure.Message);
        }
    }

    /// <summary>Installs a package below a directory, and returns the directory of its programs.</summary>
    public static async Task<string> FromCondaForgeAsync(
        string conda, string package, string directory, CancellationToken cancelled)
    {
        var home = Path.Combine(directory, "packages", package);
        await ChildProcess.RunAsync(
            [conda, "create", "-yq", "-p", home, "-c", "conda-forge", "--override-channels", package], cancelled);
        return Path.Combine(home, OperatingSystem.IsWindows() ? @"Library\bin" : "bin");
    }
}
