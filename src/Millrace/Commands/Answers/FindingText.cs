using Millrace.Connect.Checks;

namespace Millrace.Commands.Answers;

/// <summary>Findings for people, each with its cure.</summary>
internal static class FindingText
{
    public static void Write(TextWriter output, IEnumerable<Finding> findings)
    {
        foreach (var finding in findings.OrderBy(finding => finding.Severity))
        {
            output.WriteLine($"{finding.Severity,-5} {finding.Name}: {finding.Problem}");
            output.WriteLine($"      Cure: {finding.Cure}");
            output.WriteLine();
        }
    }
}
