using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Replication.Io;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Tables;

namespace Millrace.Connect.Postgres.Publications;

/// <summary>
/// Finds changes that are missing between the stored offset and what the server can still send. Pure. The connector
/// confirms an LSN only after Kafka has it, so a slot beyond the stored offset was advanced by another client.
/// </summary>
internal static class Gaps
{
    private const string Restored = " (a cluster that was restored from a backup finds this too)";

    /// <param name="stored">The offset stored in Kafka.</param>
    /// <param name="slot">The slot; null if there is none.</param>
    /// <param name="server">The server's identity.</param>
    /// <param name="slotName">The slot's name, for messages.</param>
    public static Gap? OfSlot(LsnPosition stored, ReplicationSlot? slot, ServerIdentity server, string slotName)
    {
        var missing = $"changes after {stored.End} can no longer be read";
        if (stored.SystemId.Length > 0 && stored.SystemId != server.SystemId)
            return Lost("other_system", $"this is another PostgreSQL cluster (system {server.SystemId}); "
                + $"the stored position belongs to system {stored.SystemId}");
        if (slot is null)
            return Lost("slot_dropped", $"replication slot {slotName} no longer exists: {missing}");
        if (slot.WalStatus == "lost")
            return Lost("slot_invalidated", $"replication slot {slotName} is invalidated ({CauseOf(slot)}): {missing}");
        if (slot.ConfirmedFlush > stored.End)
            return slot.RestartLsn >= stored.End
                ? Lost("slot_recreated", $"replication slot {slotName} was dropped and created again at "
                    + $"{slot.ConfirmedFlush}, or advanced by another client: {missing}{Restored}")
                : Lost("slot_advanced", $"replication slot {slotName} was advanced by another client to "
                    + $"{slot.ConfirmedFlush}: {missing}{Restored}");
        var left = stored.SwitchPointOn(server);
        var read = stored.LastCommit == default ? stored.End : stored.LastCommit;
        if (left >= read)
            return null;
        if (stored.End > server.WalEnd)
            return Lost("server_behind", $"the server's WAL ends at {server.WalEnd}, before the stored position "
                + $"{stored.End}: it has lost transactions (failover to a lagging standby?)");
        return left is null ? null : Lost("timeline_changed", $"the server left timeline {stored.Timeline} at {left}, "
            + $"before {read}, up to which transactions were read: some in the topics are not in the database, and "
            + "others are missing");
    }

    /// <param name="before">The publication as it was while the connector last ran.</param>
    /// <param name="now">The publication now, before the connector changes it; null if there is none.</param>
    /// <param name="tables">The tables to capture now. A dropped table has no gap.</param>
    /// <param name="operations">The operations to capture. Others cannot have gaps.</param>
    /// <param name="name">The publication's name, for messages.</param>
    public static List<Gap> OfPublication(
        PublicationState before, PublicationState? now, IReadOnlyList<TableDescription> tables,
        IReadOnlyList<string> operations, string name)
    {
        if (now is null)
            return [Lost("publication_dropped", $"publication {name} no longer exists: later changes are missing")];
        List<Gap> gaps = [.. OfOperations(before, now, operations, name), .. OfMembers(before, now, tables, name)];
        if (now.Oid != before.Oid)
            return [Recreated(name) with { Risk = RiskOfRecreation(before, now, gaps) }];
        if (now.Row == before.Row && now.Xmin != before.Xmin)
            gaps.Add(new Gap("publication_altered", $"publication {name} was altered and restored: changes are "
                + "missing only if it left out operations in between")
            { Risk = GapRisk.Unlikely });
        return gaps;
    }

    public static Gap HistoryChanged(string evidence) => Lost("history_changed",
        $"{evidence}: the server was restored from a disk snapshot or a backup, so the topics differ from its tables");

    public static Gap Recreated(string name) => Lost("publication_recreated",
        $"publication {name} was dropped and created again: changes in between, if any, were not published");

    /// <summary>
    /// Rates a recreated publication. If the server fails the stream at any change made without the publication, then
    /// continued streaming proves that none is missing, provided that the new publication had its members from the
    /// start.
    /// </summary>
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
                $"publication {name} no longer publishes {string.Join(", ", lost)}: such changes are now missing");
        var late = now.OperationList.Except(before.OperationList)
            .Intersect(before.Wanted.Split(", ")).Intersect(operations).ToList();
        if (late.Count > 0)
            yield return new Gap("operations_added",
                $"publication {name} now publishes {string.Join(", ", late)}: earlier ones are missing");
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
                $"{table.FullName} was replaced by a new table of the same name: its topic has the old table's rows")
            {
                Tables = [table.Oid],
            };
    }

    private static Gap? OfMember(PublicationMember was, PublicationMember? member, bool isPublished, string name)
    {
        if (!isPublished)
            return Of("table_removed", $"was removed from publication {name}: its later changes are missing");
        if ((member?.Filter ?? "") is var filter && filter != was.Filter)
            return Of("row_filter_changed", $"has a different row filter in publication {name} ({Printed(filter)}, "
                + $"was {Printed(was.Filter)}): its topic may lack rows or have extra ones");
        if ((member?.Columns ?? "") != was.Columns)
            return Of("column_list_changed",
                $"has a different column list in publication {name}: earlier records may lack values");
        return member?.Oid == was.Oid ? null : Of("table_readded",
            $"was removed from publication {name} and added again: its changes in between, if any, are missing") with
        {
            Risk = GapRisk.Possible,
        };

        Gap Of(string gap, string missing) => new(gap, $"{was.Table} {missing}");
    }

    private static string CauseOf(ReplicationSlot slot) => slot.InvalidationReason switch
    {
        null => "wal_status lost",
        "idle_timeout" => "invalidation_reason idle_timeout, after idle_replication_slot_timeout without a stream",
        var reason => $"invalidation_reason {reason}",
    };

    private static Gap Lost(string name, string missing) => new(name, missing) { NeedsSlot = true };

    private static string Printed(string filter) => filter.Length == 0 ? "none" : filter;
}
