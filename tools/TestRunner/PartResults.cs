namespace Millrace.TestRunner;

internal sealed record PartResults(Part Part, IReadOnlyList<Result> Results, TimeSpan Elapsed, double CpuSeconds)
{
    public override string ToString() =>
        $"{Part.Name} took {Elapsed.TotalSeconds:F0} s and {CpuSeconds:F0} CPU seconds: {Report.Counts(Results)}";
}
