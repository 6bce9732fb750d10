using System.Globalization;

namespace Millrace.TestRunner;

/// <summary>The CPU time of a running process, from /proc.</summary>
/// <param name="ReapedSeconds">The time of the children that have ended.</param>
/// <param name="Owner">The test class that has started the process or one of its ancestors, if that is known.</param>
internal sealed record ProcessTime(int Id, int Parent, double OwnSeconds, double ReapedSeconds, string? Owner = null)
{
    private const double TicksPerSecond = 100;
    private const string OwnerVariable = "STARTED_BY_TEST_CLASS=" + Test.Prefix;

    /// <summary>The fields of /proc/PID/stat that follow the command's name.</summary>
    private enum Field { Parent = 1, User = 11, System, ChildrenUser, ChildrenSystem }

    /// <summary>Returns a process and all its descendants.</summary>
    public static List<ProcessTime> OfTree(int root)
    {
        var all = Directory.GetDirectories("/proc").Select(Read).OfType<ProcessTime>().ToList();
        var children = all.ToLookup(process => process.Parent);
        var tree = all.FindAll(process => process.Id == root);
        for (var next = 0; next < tree.Count; next++)
        {
            var parent = tree[next];
            tree.AddRange(children[parent.Id].Select(
                child => child with { Owner = parent.Id == root ? OwnerOf(child.Id) : parent.Owner }));
        }
        return tree;
    }

    private static ProcessTime? Read(string folder)
    {
        if (!int.TryParse(Path.GetFileName(folder), out var id) || ReadFile(id, "stat") is not { Length: > 0 } stat)
            return null;
        var fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        int Number(Field field) => int.Parse(fields[(int)field], CultureInfo.InvariantCulture);
        double Seconds(Field field) => double.Parse(fields[(int)field], CultureInfo.InvariantCulture) / TicksPerSecond;
        return new(id, Number(Field.Parent),
            OwnSeconds: Seconds(Field.User) + Seconds(Field.System),
            ReapedSeconds: Seconds(Field.ChildrenUser) + Seconds(Field.ChildrenSystem));
    }

    private static string? OwnerOf(int id) => ReadFile(id, "environ").Split('\0')
        .FirstOrDefault(entry => entry.StartsWith(OwnerVariable, StringComparison.Ordinal))?[OwnerVariable.Length..];

    private static string ReadFile(int id, string name)
    {
        try
        {
            return File.ReadAllText($"/proc/{id}/{name}");
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return ""; // the process has ended, or belongs to another user
        }
    }
}
