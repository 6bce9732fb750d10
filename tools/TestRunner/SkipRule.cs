namespace Millrace.TestRunner;

/// <summary>Decides what a skipped test counts as.</summary>
/// <param name="expected">The lines of tests/expected-skips.txt.</param>
/// <param name="requiresServers">Whether a skip for any other reason is a failure, as in CI.</param>
internal sealed class SkipRule(IReadOnlyList<string> expected, bool requiresServers)
{
    public Outcome Judge(string reason)
    {
        var reasons = expected.Select(line => line.Trim()).Where(line => line is not ("" or ['#', ..]));
        if (reasons.Any(line => reason.Contains(line, StringComparison.Ordinal)))
            return Outcome.Skipped;
        return requiresServers ? Outcome.Failed : Outcome.Unavailable;
    }
}
