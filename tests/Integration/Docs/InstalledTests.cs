namespace Millrace.Integration.Docs;

/// <summary>
/// Each package, installed in a system without a network, runs the README's demo and first steps on the default ports.
/// <c>./test packages</c> and <c>./dev installed</c> build the packages and run these tests.
/// </summary>
public sealed class InstalledTests
{
    [Fact(Explicit = true)]
    public Task TheTool() => FollowReadme("Millrace.*.nupkg", """
        dotnet tool install --global Millrace --prerelease --source /opt
        export PATH=$HOME/.dotnet/tools:$PATH DOTNET_ROOT=$(dirname $(readlink -f $(command -v dotnet)))
        """);

    [Fact(Explicit = true)]
    public Task TheDebianPackage() => FollowReadme("millrace_*.deb", """
        dpkg --install /opt/millrace_*_$(dpkg --print-architecture).deb
        systemctl stop millrace
        """);

    internal static string[] Packages(string pattern)
    {
        var folder = Environment.GetEnvironmentVariable("MILLRACE_PACKAGES") ?? "";
        Assert.SkipWhen(folder == "", "MILLRACE_PACKAGES is not set");
        var version = Millrace.Commands.VersionCommand.Version.Split('+')[0];
        var packages = Array.FindAll(
            Directory.GetFiles(folder, pattern),
            file => Path.GetFileName(file).Contains(version, StringComparison.Ordinal));
        Assert.True(packages.Length > 0, $"{folder} has no {pattern} of version {version}");
        return packages;
    }

    private static async Task FollowReadme(string pattern, string install)
    {
        var packages = Packages(pattern);
        await using var system = await BootedSystem.StartAsync();
        foreach (var package in packages)
            system.Upload(package);
        await using var reader = new Reader(new()
        {
            ["./test "] = "true ",
            ["./millrace demo "] = "millrace demo --seconds 10 ",
            ["./millrace "] = "millrace ",
        }, system.Shell());
        await reader.Run($"unset TMPDIR XDG_STATE_HOME NUGET_PACKAGES; export HOME=$(mktemp -d); cd\n{install}");
        await reader.Follow("README");
    }
}
