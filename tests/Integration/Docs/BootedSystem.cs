using Millrace.Shared;

namespace Millrace.Integration.Docs;

/// <summary>
/// This machine's files with an init system of their own, in which packages can be installed and services run: what is
/// changed there is gone with it. It has no network but itself.
/// </summary>
internal sealed class BootedSystem : IAsyncDisposable
{
    private const string Boot = """
        set -e
        mount -t tmpfs none /mnt
        mkdir /mnt/changes /mnt/work /mnt/root
        mount -t overlay none -o lowerdir=/,upperdir=/mnt/changes,workdir=/mnt/work /mnt/root
        exec systemd-nspawn --register=no --keep-unit --directory=/mnt/root --private-network \
          --link-journal=no --console=pipe --boot systemd.unit=basic.target
        """;

    private readonly ChildProcess _machine;

    private BootedSystem(ChildProcess machine) => _machine = machine;

    /// <summary>Skips the test where it can't be had.</summary>
    public static async Task<BootedSystem> StartAsync()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess && File.Exists("/usr/bin/systemd-nspawn"),
            "a system is booted by root with systemd-nspawn, of Debian's package systemd-container");
        var system = new BootedSystem(ChildProcess.Start("unshare", "--mount", "bash", "-c", Boot));
        await Poll.Until(
            async () => !system.Exists || await system.IsUp(),
            () => $"systemd does not start: {system._machine.Errors}");
        Assert.SkipUnless(system.Exists, $"no system can be booted in this one: {system._machine.Errors}");
        return system;
    }

    /// <summary>A container that is itself one without rights ends at once.</summary>
    private bool Exists => Directory.Exists($"/proc/{_machine.Id}");

    /// <summary>A shell of root in it.</summary>
    public ChildProcess Shell() => ChildProcess.Start("nsenter", Enter("bash", "-o", "pipefail"));

    /// <summary>Copies a file in and returns its path there. The system sees neither this machine's temporary folder
    /// nor its other mounts, where the checkout may be.</summary>
    public string Upload(string file)
    {
        var path = $"/opt/{Path.GetFileName(file)}";
        File.Copy(file, $"/proc/{Init()}/root{path}");
        return path;
    }

    public ValueTask DisposeAsync() => _machine.DisposeAsync();

    private async Task<bool> IsUp()
    {
        if (Init() is null)
            return false;
        await using var asked = ChildProcess.Start("nsenter", Enter("systemctl", "is-active", "basic.target"));
        return await asked.Exit(TestContext.Current.CancellationToken) == 0;
    }

    /// <summary>nsenter's own --wd names a directory outside the system, which all tests would share.</summary>
    private string[] Enter(params string[] command) =>
        ["--target", Init()!, "--all", "--root", "env", "--chdir=/root", .. command];

    /// <summary>The process that is the first one there; null until it runs.</summary>
    private string? Init()
    {
        var children = File.ReadAllText($"/proc/{_machine.Id}/task/{_machine.Id}/children").Split(' ');
        return children[0].Length > 0 ? children[0] : null;
    }
}
