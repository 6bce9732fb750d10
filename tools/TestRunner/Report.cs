namespace Millrace.TestRunner;

/// <summary>The end of a run's output: what it left out, what it could not test, what failed, and the counts.</summary>
internal static class Report
{
    private const int MaxColumns = 240;
    private const int LinesOfAFailure = 4;
    private const int MaxDetailedFailures = 24;

    /// <param name="doneBefore">The tests that a resumed run did not repeat.</param>
    public static IEnumerable<string> Lines(
        Catalog catalog, IReadOnlyList<PartResults> parts, IEnumerable<Test> doneBefore)
    {
        var results = parts.SelectMany(part => part.Results).ToList();
        var covered = results.Select(result => result.Test).OfType<Test>().Concat(doneBefore).ToHashSet();
        return
        [
            .. Section("Times:", parts.Count > 1 ? parts.Select(part => $"  {part}") : []),
            .. Section("Left out; './test AREA' or './test all' runs them:", LeftOut(catalog, covered))
                .DefaultIfEmpty("No test was left out."),
            .. Section("Skipped as expected:", Reasons(results, Outcome.Skipped).Select(reason => $"  {reason}")),
            .. Section("This machine could not test:", parts.SelectMany(Untested)),
            .. Section("Failed:", Failures([.. results.Where(result => result.Outcome == Outcome.Failed)])),
            Counts(results),
        ];
    }

    public static string Counts(IReadOnlyList<Result> results)
    {
        var passed = results.Count(result => result.Outcome == Outcome.Passed);
        var failed = results.Count(result => result.Outcome == Outcome.Failed);
        return $"{passed} passed, {failed} failed, {results.Count - passed - failed} skipped";
    }

    public static string Indent(string text) => "    " + text.TrimEnd().ReplaceLineEndings("\n    ");

    private static IEnumerable<string> Section(string heading, IEnumerable<string> lines) =>
        lines.Any() ? lines.Prepend(heading) : [];

    private static IEnumerable<string> LeftOut(Catalog catalog, HashSet<Test> covered) =>
        from area in catalog.Areas
        let count = area.Tests.Count(test => !covered.Contains(test))
        where count > 0
        select $"  {area.Name}: {count} of {area.Tests.Count} test methods";

    private static IEnumerable<string> Reasons(IEnumerable<Result> results, Outcome outcome) =>
        results.Where(result => result.Outcome == outcome).CountBy(result => result.Detail.Trim().Split('\n')[0])
            .Select(reason => $"{reason.Key} ({reason.Value})");

    private static IEnumerable<string> Untested(PartResults part)
    {
        foreach (var group in part.Part.Groups)
        {
            var results = part.Results.Where(result => result.Test is { } test && group.Has(test)).ToList();
            var count = results.Count(result => result.Outcome == Outcome.Unavailable);
            if (count == 0)
                continue;
            yield return $"  {group.Name}: {count} of {results.Count} tests";
            foreach (var reason in Reasons(results, Outcome.Unavailable))
                yield return Indent(reason);
        }
    }

    /// <summary>CI keeps only the end of a log, so the end repeats the beginning of each failure.</summary>
    private static IEnumerable<string> Failures(List<Result> failures) =>
        from failure in failures
        let detail = Indent(failure.Detail).Split('\n').Take(failures.Count > MaxDetailedFailures ? 0 : LinesOfAFailure)
        from line in detail.Prepend($"  {failure.DisplayName}")
        select line[..Math.Min(line.Length, MaxColumns)];
}
