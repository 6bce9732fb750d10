using System.IO.Enumeration;

namespace Millrace.TestRunner;

/// <summary>A section of a list of tests: an area, or a guarantee of a set. tests/areas.txt has the format.</summary>
internal sealed class TestGroup(string name)
{
    public string Name => name;

    public List<string> Entries { get; } = [];

    public List<string> Folders { get; } = [];

    public List<string> Servers { get; } = [];

    public List<string> Variables { get; } = [];

    public bool IsSequential { get; private set; }

    public static List<TestGroup> Parse(string file, IEnumerable<string> lines)
    {
        var groups = new List<TestGroup>();
        foreach (var (index, line) in lines.Select(line => line.Trim()).Index())
        {
            if (line is "" or ['#', ..])
                continue;
            if (line is ['[', .. var name, ']'])
            {
                groups.Add(new TestGroup(name));
            }
            else if (groups.Count == 0 || !groups[^1].TryAdd(line))
            {
                throw new RunnerException(
                    $"{file}:{index + 1}: expected a [heading], or below one a test's name or a setting "
                    + "that the top of tests/areas.txt describes");
            }
        }
        return groups;
    }

    public static bool Matches(string entry, Test test) => entry.Contains('*')
        ? FileSystemName.MatchesSimpleExpression(entry + "*", test.Name, ignoreCase: false)
        : test.Name.StartsWith(entry, StringComparison.Ordinal);

    public bool Has(Test test) => Entries.Exists(entry => Matches(entry, test));

    private bool TryAdd(string line)
    {
        switch (line.Split((char[])[' ', '\t'], StringSplitOptions.RemoveEmptyEntries))
        {
            case ["folders:", .. var folders]:
                Folders.AddRange(folders);
                return true;
            case ["servers:", .. var servers]:
                Servers.AddRange(servers);
                return true;
            case ["variable:", .. var assignment]:
                Variables.Add(string.Join(' ', assignment));
                return true;
            case ["sequential"]:
                IsSequential = true;
                return true;
            case [var entry] when char.IsUpper(entry[0]):
                Entries.Add(entry);
                return true;
            default:
                return false;
        }
    }
}
