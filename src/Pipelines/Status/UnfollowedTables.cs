using Millrace.Connect;

namespace Millrace.Pipelines.Status;

/// <summary>The findings by which a capture reports the selected tables whose changes it does not get.</summary>
internal static class UnfollowedTables
{
    private const string Name = "table_new";
    private const string Opening = "table ", Verdict = " is not followed: ";

    public static Finding Of(string table, string reason, string fix) =>
        new(Name, Opening + table + Verdict + reason, fix) { Severity = Severity.Hint };

    /// <summary>Returns null for any other finding.</summary>
    public static PipelineTable? TableOf(Finding finding) =>
        finding.Name != Name || finding.Problem.Split(Verdict, 2) is not [var subject, _] ? null
            : new PipelineTable(subject[Opening.Length..], Topic: null)
            {
                State = PipelineTable.NotFollowed,
                Reason = finding.Problem,
                Fix = finding.Cure,
            };
}
