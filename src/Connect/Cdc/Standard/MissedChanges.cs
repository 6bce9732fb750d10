using Millrace.Connect.Cdc.Model;

namespace Millrace.Connect.Cdc.Standard;

/// <summary>The findings during which topics miss changes, and so stay wrong after the cause is removed.</summary>
internal static class MissedChanges
{
    /// <summary>Reports their faults, if the connector stores faults.</summary>
    public static void Remember(SourceContext context, IEnumerable<Finding> found, IEnumerable<SourceTable> captured)
    {
        if (!context.Findings.StoresFaults)
            return;
        var names = captured.Select(table => table.FullName).ToList();
        foreach (var same in found.Where(it => it.IsWrong || it.Name != "foreign_key_cascade").GroupBy(it => it.Name))
        {
            if (RepairOf(same.Key) is not { } repair)
                continue;
            var named = same.Select(finding => finding.Table).ToHashSet();
            context.Findings.Remember(new TopicFault(same.Key,
                $"the topic may lack changes that were made while the connector reported {same.Key}",
                names.FindAll(name => named.Contains(null) || named.Contains(name)))
            { Repair = repair }, context.Log);
        }
    }

    private static FaultRepair? RepairOf(string code) => code switch
    {
        "log_bin" or "binlog_filter" or "log_replica_updates" or "foreign_key_cascade" => FaultRepair.Sweep,
        "columns_not_captured" or "enum_label" => FaultRepair.Read,
        _ => null,
    };
}
