using Millrace.Connect;

namespace Millrace.Pipelines.Status;

/// <summary>The findings by which a capture reports the selected tables whose changes it does not get.</summary>
internal static class UnfollowedTables
{
    private const string Name = "table_new";

    public static Finding Of(string table, string reason, Remedy fix) =>
        Finding.Wrong(Name, table, $"table {table} is not followed: {reason}", fix);

    /// <summary>Returns null for any other finding.</summary>
    public static PipelineTable? TableOf(Finding finding) => finding is not { Name: Name, Table: { } table } ? null
        : new PipelineTable(table, Topic: null)
        {
            State = PipelineTable.NotFollowed,
            Reason = finding.Problem,
            Fix = finding.Cure,
            Commands = finding.Commands,
        };
}
