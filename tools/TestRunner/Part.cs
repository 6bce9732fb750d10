namespace Millrace.TestRunner;

/// <summary>Tests that run together: a set, or some or all tests of an area.</summary>
/// <param name="Groups">The guarantees of a set, or the one area.</param>
internal sealed record Part(string Name, IReadOnlyList<TestGroup> Groups, IReadOnlyList<Test> Tests)
{
    public Part Only(Func<Test, bool> isWanted) => this with { Tests = [.. Tests.Where(isWanted)] };
}
