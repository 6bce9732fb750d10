using Millrace.Connect.Postgres.Tables;

namespace Millrace.Connect.Postgres.Publications;

/// <summary>Finds topics whose rows have left their table without events, by comparing two coverages. Pure.</summary>
internal static class LeftRows
{
    /// <summary>Any number of tables may be created and dropped.</summary>
    private const int MaxFormerOwners = 1000;

    /// <summary>Returns the coverage with what <see cref="Find"/> needs.</summary>
    public static Coverage Tracked(Coverage coverage, Coverage? before, IReadOnlyList<TableDescription> all)
    {
        var covered = coverage.Tables.ToHashSet();
        var owners = all.Where(t => covered.Contains(t.Oid)).DistinctBy(t => t.FullName)
            .ToDictionary(t => t.FullName, t => t.Oid);
        var former = before?.Owners?.Where(owner => !owners.ContainsKey(owner.Key))
            .OrderByDescending(owner => owner.Value).Take(MaxFormerOwners) ?? [];
        return coverage with
        {
            Owners = owners.Concat(former).ToDictionary(),
            Roots = all.Where(t => coverage.Partitions.ContainsKey(t.Oid))
                .ToDictionary(t => t.Oid, t => t.Ancestors.First(covered.Contains)),
        };
    }

    public static IEnumerable<TopicFault> Find(Coverage? before, Coverage now)
    {
        if (before is not { Owners: { } owners, Roots: { } roots } || now.Owners is null || now.Roots is null)
            yield break;
        var covered = now.Tables.ToHashSet();
        var reduced = roots.Where(it => now.Roots.GetValueOrDefault(it.Key) != it.Value).Select(it => it.Value)
            .ToHashSet();
        foreach (var (name, oid) in now.Owners.Where(owner => covered.Contains(owner.Value)))
        {
            if (owners.GetValueOrDefault(name, oid) != oid)
                yield return Left(name, $"{name} was replaced by a table of the same name", FaultRepair.Sweep);
            else if (reduced.Contains(oid))
                // The topic may be the archive of old partitions, so no snapshot deletes their rows.
                yield return Left(name, $"a partition of {name} was dropped or detached", FaultRepair.Emptying) with
                {
                    Advice = "accept this finding to keep those rows. Otherwise empty the topic",
                };
        }
    }

    private static TopicFault Left(string table, string cause, FaultRepair repair) =>
        new(TopicFault.RowsLeftBehind, $"{cause}, and the topic keeps its rows", [table]) { Repair = repair };
}
