using Millrace.Admin.Groups;
using Millrace.Connect;
using Millrace.Connect.Runtime;

namespace Millrace.Admin.Checks;

/// <summary>Finds consumer groups that are stuck or have missed records. A pipeline's reads none.</summary>
internal static class GroupChecks
{
    public static IEnumerable<Finding> Run(ClusterFacts facts) => facts.Groups
        .Where(group => !group.Offsets.Any(offset => offset.Metadata == IPipelineHost.OffsetMetadata))
        .SelectMany(group => Positions(group.Group, group.Offsets)
            .Concat(Members(group.Group, group.Offsets))
            .Concat(StuckMembers.Run(group.Group.Id, group.Offsets, facts.Standstills[group.Group.Id])));

    private static IEnumerable<Finding> Positions(GroupDescription group, IReadOnlyList<GroupOffset> offsets)
    {
        foreach (var offset in offsets)
        {
            if (offset.Committed < offset.LogStart)
                yield return new Finding("group_missed_records",
                    $"{group.Id} is at offset {offset.Committed} of {offset.Partition}, which begins at "
                        + $"{offset.LogStart}: {offset.LogStart - offset.Committed} records were deleted unread.",
                    $"Retain records longer than the group can be stopped: 'millrace config set topic/"
                    + $"{offset.Partition.Topic} retention.ms=...'. The deleted records cannot be recovered.");
            else if (offset.Committed > offset.LogEnd)
                yield return new Finding("group_beyond_end",
                    $"{group.Id} is at offset {offset.Committed} of {offset.Partition}, which ends at {offset.LogEnd}: "
                    + "the topic was recreated, and auto.offset.reset decides where the group resumes.",
                    $"millrace group reset-offsets {ShellWord.Of(group.Id)} --to-earliest --execute");
        }
    }

    private static IEnumerable<Finding> Members(GroupDescription group, IReadOnlyList<GroupOffset> offsets)
    {
        var lag = offsets.Sum(offset => offset.Lag ?? 0);
        var idle = group.Members.Count(member => member.Assignment.Count == 0);
        if (group.Members.Count == 0 && lag > 0)
            yield return Hint("group_stopped",
                $"{group.Id} has no members and is {lag} records behind.",
                StoppedFix(group.Id));
        else if (idle > 0 && group is { State: "Stable", ProtocolType: "consumer" })
            yield return Hint("group_idle_members",
                $"{group.Id} has {idle} members without a partition: there are fewer partitions than members.",
                "Stop the idle members, or add partitions: 'millrace topic alter NAME --partitions N'.");
    }

    /// <summary>A sink's group holds its offsets, so deleting it would make the sink write everything again.</summary>
    internal static string StoppedFix(string group) => group.StartsWith("connect-", StringComparison.Ordinal)
        ? "It is the group of a sink that has failed or is not running. 'millrace connector list' shows which."
        : $"Start its consumers; if it is no longer needed: millrace group delete {ShellWord.Of(group)}";

    private static Finding Hint(string name, string problem, string fix) =>
        new(name, problem, fix) { Severity = Severity.Hint };
}
