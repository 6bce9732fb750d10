using System.Diagnostics;

namespace Millrace.Shared;

/// <summary>Programs that only root can install. Each method skips the test if its program is missing.</summary>
internal static class SystemPrograms
{
    private const string Python = "/usr/bin/python3";

    /// <summary>Returns the name of a program that is on the PATH.</summary>
    public static string Require(string program)
    {
        var folders = (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':');
        Assert.SkipUnless(
            folders.Any(folder => File.Exists(Path.Combine(folder, program))), $"{program} is not installed");
        return program;
    }

    /// <summary>Returns the system's Python, which has the modules that the distribution installs.</summary>
    public static string RequirePython(string module)
    {
        using var python = Process.Start(
            Require(Python), ["-c", $"import importlib.util; exit(importlib.util.find_spec('{module}') is None)"]);
        python.WaitForExit();
        Assert.SkipUnless(python.ExitCode == 0, $"Python's module {module} is not installed");
        return Python;
    }

    /// <summary>Returns Node.js, for the programs in tests/Clients/js.</summary>
    public static string RequireNode()
    {
        Assert.SkipUnless(
            File.Exists(Checkout.File("tests", "Clients", "js", "node_modules", ".package-lock.json")),
            "the clients for Node.js are not installed: ./test installs them with npm");
        return Require("node");
    }
}
