namespace Millrace.TestRunner;

/// <summary>
/// All tests, in their sets and areas. It does no I/O.
/// Every test is in exactly one area, and in at most one set.
/// No explicit test is in a set.
/// Every entry of a list matches a test, so a renamed test cannot leave its set unnoticed.
/// </summary>
internal sealed class Catalog
{
    public const string ShortFile = "tests/short.txt";
    public const string MoreFile = "tests/more.txt";
    public const string AreasFile = "tests/areas.txt";

    private const string AnyFolder = "*";

    public Catalog(IReadOnlyList<Test> tests, Func<string, IEnumerable<string>> readLines)
    {
        Tests = tests;
        var ordinary = tests.Where(test => !test.IsExplicit).ToList();
        Short = Set("short", Read(ShortFile, ordinary), ordinary);
        More = Set("more", Read(MoreFile, ordinary), ordinary.Except(Short.Tests));

        var areas = Read(AreasFile, tests);
        var byArea = tests.ToLookup(test => areas.FindLast(area => area.Has(test))
            ?? throw new RunnerException($"{test.Name} belongs to no area. Add it to {AreasFile}."));
        Areas = [.. areas.Select(area => new Part(area.Name, [area], [.. byArea[area]]))];

        List<TestGroup> Read(string file, IReadOnlyList<Test> candidates)
        {
            var groups = TestGroup.Parse(file, readLines(file));
            var unmatched = groups.SelectMany(group => group.Entries)
                .Where(entry => !candidates.Any(test => TestGroup.Matches(entry, test))).ToList();
            return unmatched.Count == 0 ? groups : throw new RunnerException(
                $"{file}: no test matches {string.Join(", ", unmatched)}. Correct or remove the entry. "
                + "Only areas can have explicit tests.");
        }
    }

    public IReadOnlyList<Test> Tests { get; }

    public Part Short { get; }

    public Part More { get; }

    public IReadOnlyList<Part> Areas { get; }

    /// <summary>Selects by the names of areas, and by the beginnings of tests' names.</summary>
    public List<Part> Named(IEnumerable<string> names)
    {
        var wanted = new HashSet<Test>();
        foreach (var name in names)
        {
            var tests = Areas.FirstOrDefault(area => area.Name == name)?.Tests
                ?? [.. Tests.Where(test => TestGroup.Matches(name, test))];
            if (tests.Count == 0)
                throw new RunnerException($"'{name}' is no area, and no test's name begins so. See ./test --help.");
            wanted.UnionWith(tests);
        }
        return [.. Areas.Select(area => area.Only(wanted.Contains)).Where(area => area.Tests.Count > 0)];
    }

    /// <summary>Selects the areas that changes of these files can break.</summary>
    public List<Part> AffectedBy(IEnumerable<string> files) => [.. Areas.Intersect(files.SelectMany(AreasOf))];

    private static Part Set(string name, List<TestGroup> groups, IEnumerable<Test> candidates) =>
        new(name, groups, [.. candidates.Where(test => groups.Exists(group => group.Has(test)))]);

    private static IEnumerable<string> FoldersOf(Part area) => area.Groups.SelectMany(group => group.Folders);

    private IEnumerable<Part> AreasOf(string file)
    {
        bool IsIn(string folder) => file.StartsWith(folder, StringComparison.Ordinal);

        var testFolder = Tests.Select(test => test.Folder).Where(IsIn).MaxBy(folder => folder.Length);
        var owners = Areas
            .Where(area => FoldersOf(area).Any(IsIn) || area.Tests.Any(test => test.Folder == testFolder)).ToList();

        // A file without an owner, such as a build setting or a part that all tests share, can break any area.
        return owners.Count == 0 ? Areas : owners.Concat(Areas.Where(area => FoldersOf(area).Contains(AnyFolder)));
    }
}
