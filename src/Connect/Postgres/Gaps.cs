using Millrace.Connect.Postgres.Io;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Postgres;

/// <summary>
/// Finds what is missing between the position in the log and what the server can still give. Pure. The server is told
/// no position before the log has it; so a slot beyond the stored position was moved by somebody else.
/// </summary>
internal static class Gaps
{
    /// <param name="stored">The position in the log.</param>
    /// <param name="slot">The slot; null if there is none.</param>
    /// <param name="server">Which server this is.</param>
    /// <param name="slotName">For the texts.</param>
    public static Gap? OfSlot(SourceOffset stored, ReplicationSlot? slot, ServerIdentity server, string slotName)
    {
        var missing = $"changes after {stored.End} can no longer be read";
        if (stored.SystemId.Length > 0 && stored.SystemId != server.SystemId)
            return Lost("other_system", $"this is another PostgreSQL cluster (system {server.SystemId}) than "
                + $"the one the stored position is of ({stored.SystemId})");
        if (slot is null)
            return Lost("slot_dropped", $"replication slot {slotName} is gone: {missing}");
        if (slot.WalStatus == "lost")
            return Lost("slot_invalidated", $"replication slot {slotName} is invalidated (wal_status lost): {missing}");
        if (slot.ConfirmedFlush > stored.End)
            return slot.RestartLsn >= stored.End
                ? Lost("slot_recreated", $"replication slot {slotName} was dropped and created again at "
                    + $"{slot.ConfirmedFlush}, or advanced by somebody else: {missing}")
                : Lost("slot_advanced", $"replication slot {slotName} was advanced by somebody else to "
                    + $"{slot.ConfirmedFlush}: {missing}");
        var left = server.SwitchPoint(stored.Timeline);
        var read = stored.LastCommit == default ? stored.End : stored.LastCommit;
        if (left >= read)
            return null;
        if (stored.End > server.WalEnd)
            return Lost("server_behind", $"the server's log ends at {server.WalEnd}, before the stored position "
                + $"{stored.End}: it has lost transactions (failover to a standby that was behind?)");
        return left is null ? null : Lost("timeline_changed", $"the server left timeline {stored.Timeline} at {left}, "
            + $"before {read}, up to which transactions were read: some in the topics are not in the database, and "
            + "others are missing");
    }

    /// <param name="before">The publication as it was while the connector last ran.</param>
    /// <param name="now">As it is, before the connector adapts it; null if there is none.</param>
    /// <param name="tables">What is to be captured now. What was dropped has no gap.</param>
    /// <param name="operations">Those that are wanted: of others nothing is missing.</param>
    /// <param name="name">For the texts.</param>
    public static List<Gap> OfPublication(
        PublicationState before, PublicationState? now, IReadOnlyList<TableDescription> tables,
        IReadOnlyList<string> operations, string name)
    {
        if (now is null)
            return [Lost("publication_dropped", $"publication {name} is gone: changes since are not recorded for it")];
        List<Gap> gaps = [.. OfOperations(before, now, operations, name), .. OfMembers(before, now, tables, name)];
        if (now.Oid != before.Oid)
            return [Recreated(name) with { Risk = RiskOfRecreation(before, now, gaps) }];
        if (now.Row == before.Row && now.Xmin != before.Xmin)
            gaps.Add(new Gap("publication_altered", $"publication {name} was altered and is as before: changes are "
                + "missing only if it left out operations in between") { Risk = GapRisk.Unlikely });
        return gaps;
    }

    public static Gap Recreated(string name) => Lost("publication_recreated",
        $"publication {name} was dropped and created again: changes in between, if any, were not recorded for it");

    /// <summary>Where the stream fails at any change made without the publication, its going on proves that none is
    /// missing, provided that the new publication had its members from the start.</summary>
    private static GapRisk RiskOfRecreation(PublicationState before, PublicationState now, List<Gap> differences)
    {
        if (differences.Exists(gap => gap.Risk == GapRisk.Certain) || (before.AllTables && !now.AllTables)
            || before.ViaRoot != now.ViaRoot)
            return GapRisk.Certain;
        return now.IsRequiredByStream && now.Members.All(m => m.Xmin == now.Xmin) ? GapRisk.Unlikely : GapRisk.Possible;
    }

    private static IEnumerable<Gap> OfOperations(
        PublicationState before, PublicationState now, IReadOnlyList<string> operations, string name)
    {
        var lost = before.OperationList.Except(now.OperationList).Intersect(operations).ToList();
        if (lost.Count > 0)
            yield return new Gap("operations_removed",
                $"publication {name} no longer has {string.Join(", ", lost)}: such changes are missing since");
        var late = now.OperationList.Except(before.OperationList)
            .Intersect(before.Wanted.Split(", ")).Intersect(operations).ToList();
        if (late.Count > 0)
            yield return new Gap("operations_added",
                $"publication {name} has {string.Join(", ", late)} only now: such changes are missing until then");
    }

    private static IEnumerable<Gap> OfMembers(
        PublicationState before, PublicationState now, IReadOnlyList<TableDescription> tables, string name)
    {
        var (byOid, byKey) = (now.Members.ToLookup(m => m.Oid), now.Members.ToLookup(m => m.Key));
        var published = new PublishedTables(now);
        var captured = before.Coverage is null ? tables : tables.IntersectBy(before.Coverage.Tables, t => t.Oid);
        var brought = captured.SelectMany(t => MemberKey.Above(t).Distinct(), (table, key) => (table, key))
            .ToLookup(pair => pair.key, pair => pair.table);
        foreach (var was in before.Members.Where(m => brought.Contains(m.Key)))
        {
            var member = byOid[was.Oid].FirstOrDefault() ?? byKey[was.Key].FirstOrDefault();
            if (OfMember(was, member, member is not null || brought[was.Key].All(published.Names), name) is { } gap)
                yield return gap with { Tables = [.. brought[was.Key].Select(t => t.Oid)] };
        }
        var named = before.Members.ToLookup(m => m.Table);
        foreach (var table in tables.Where(t => named[t.FullName].Any(m => m.Relation != t.Oid)))
            yield return new Gap("table_replaced",
                $"{table.FullName} is another table than the one that was captured: its topic has the former's rows")
            {
                Tables = [table.Oid],
            };
    }

    private static Gap? OfMember(PublicationMember was, PublicationMember? member, bool isPublished, string name)
    {
        if (!isPublished)
            return Of("table_removed", $"was taken out of publication {name}: its changes are missing since");
        if ((member?.Filter ?? "") is var filter && filter != was.Filter)
            return Of("row_filter_changed", $"has another row filter in publication {name} ({Printed(filter)}, "
                + $"was {Printed(was.Filter)}): rows of before are missing or too many");
        if ((member?.Columns ?? "") != was.Columns)
            return Of("column_list_changed",
                $"has another column list in publication {name}: values of before are missing");
        return member?.Oid == was.Oid ? null : Of("table_readded",
            $"was taken out of publication {name} and put back: its changes in between, if any, are missing") with
        {
            Risk = GapRisk.Possible,
        };

        Gap Of(string gap, string missing) => new(gap, $"{was.Table} {missing}");
    }

    private static Gap Lost(string name, string missing) => new(name, missing) { NeedsSlot = true };

    private static string Printed(string filter) => filter.Length == 0 ? "none" : filter;
}
