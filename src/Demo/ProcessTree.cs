using System.ComponentModel;
using System.Diagnostics;
using System.Globalization;

namespace Millrace.Demo;

/// <summary>Finds a process's descendants in /proc.</summary>
internal static class ProcessTree
{
    public static List<int> ChildrenOf(int parent)
    {
        var children = new List<int>();
        if (!Directory.Exists("/proc"))
            return children;
        foreach (var directory in Directory.EnumerateDirectories("/proc"))
        {
            if (int.TryParse(Path.GetFileName(directory), out var pid) && ParentOf(pid) == parent)
                children.Add(pid);
        }

        return children;
    }

    public static void Kill(IEnumerable<int> pids)
    {
        foreach (var pid in pids)
        {
            try
            {
                using var process = Process.GetProcessById(pid);
                process.Kill();
            }
            catch (Exception gone) when (gone is ArgumentException or InvalidOperationException or Win32Exception)
            {
                // The process exited with its parent.
            }
        }
    }

    /// <summary>
    /// The fields of a process's stat file after its name, which is in parentheses and may contain any character. Null
    /// if there is no such process.
    /// </summary>
    public static string[]? StatusOf(int pid)
    {
        try
        {
            var stat = File.ReadAllText($"/proc/{pid}/stat");
            return stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        }
        catch (IOException)
        {
            return null;
        }
    }

    private static int ParentOf(int pid) =>
        StatusOf(pid) is { } status ? int.Parse(status[1], CultureInfo.InvariantCulture) : 0;
}
