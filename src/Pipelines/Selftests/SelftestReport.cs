namespace Millrace.Pipelines.Selftests;

public enum StepOutcome
{
    Passed,
    Failed,
    Skipped,
}

/// <param name="Detail">Why it has not passed, or how it has; null if there is nothing to say.</param>
public sealed record StepResult(string Name, StepOutcome Outcome, double Seconds, string? Detail);

/// <summary>The result of a selftest, without secrets.</summary>
/// <param name="Target">The URL without its login and parameters.</param>
/// <param name="Scratch">The name of the schema, or the prefix of the tables.</param>
public sealed record SelftestReport(
    string Target, string Scratch, IReadOnlyList<StepResult> Steps, IReadOnlyList<string> Warnings)
{
    public bool Passed => Steps.All(step => step.Outcome != StepOutcome.Failed);
}
