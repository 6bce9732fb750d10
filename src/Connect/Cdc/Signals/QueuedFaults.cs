namespace Millrace.Connect.Cdc.Signals;

/// <summary>
/// Changes the faults that are stored with a <see cref="SnapshotQueue"/>. Pure. Invariants:
/// 1. A table has at most one fault of each code.
/// 2. No read repairs a fault that arose after the read began.
/// </summary>
internal static class QueuedFaults
{
    /// <summary>Every stored position has the faults, so beyond this number they lose their own sentences.</summary>
    public const int MaxFaults = 32;

    public static IEnumerable<TopicFault> FaultsOf(this SnapshotQueue queue, string table) =>
        queue.Faults?.Where(fault => fault.Tables.Contains(table)) ?? [];

    public static SnapshotQueue With(this SnapshotQueue queue, TopicFault fault)
    {
        var tables = fault.Tables.ToHashSet();
        if (tables.Count == 0)
            return queue;
        var others = queue.WithoutFaults((it, table) => it.Code == fault.Code && tables.Contains(table)).Faults ?? [];
        return queue with
        {
            Faults = Bounded(Merged([.. others, fault])),
            Tables = [.. queue.Tables.Select(read => !tables.Contains(read.Table) ? read
                : read with { Repairs = read is { IsWhole: true, IsRead: false, Chunks: 0 } })],
        };
    }

    /// <param name="ends">Whether a fault ends for one of its tables.</param>
    public static SnapshotQueue WithoutFaults(this SnapshotQueue queue, Func<TopicFault, string, bool> ends)
    {
        if (queue.Faults is not { } faults || !faults.Any(fault => fault.Tables.Any(table => ends(fault, table))))
            return queue;
        var left = faults.Select(fault => fault with { Tables = [.. fault.Tables.Where(table => !ends(fault, table))] })
            .Where(fault => fault.Tables.Count > 0).ToList();
        return queue with { Faults = left is [] ? null : left };
    }

    /// <summary>Ends the faults that need a read of a table which is no longer captured.</summary>
    public static SnapshotQueue WithoutFaultsOf(this SnapshotQueue queue, Predicate<string> isGone) =>
        queue.WithoutFaults((fault, table) =>
            fault.Repair is not (FaultRepair.Acceptance or FaultRepair.NotNeeded) && isGone(table));

    private static List<TopicFault> Merged(IEnumerable<TopicFault> faults) =>
    [
        .. faults.GroupBy(fault => (fault.Code, fault.Problem, fault.Repair, fault.Advice))
            .Select(same => same.First() with { Tables = [.. same.SelectMany(fault => fault.Tables)] }),
    ];

    /// <summary>Forgets the oldest hint, but no table with a wrong topic.</summary>
    private static List<TopicFault> Bounded(List<TopicFault> faults)
    {
        if (faults.Count <= MaxFaults)
            return faults;
        if (faults.Find(fault => fault.Repair == FaultRepair.NotNeeded) is { } hint)
            return faults.FindAll(fault => !ReferenceEquals(fault, hint));
        return Merged(faults.Select(fault => fault with
        {
            Problem = $"the topic may differ from its table ({fault.Code})",
            Advice = fault.Repair == FaultRepair.Emptying ? "empty the topic" : "see the log for the cause",
        }));
    }
}
