using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Postgres.Tables;

namespace Millrace.Connect.Postgres.Copying;

/// <summary>Decides whether the stream has every change of some tables after a view. Pure.</summary>
internal static class ViewCoverage
{
    /// <param name="stored">What the capture knew at the view's position.</param>
    /// <param name="earlier">The publication before the view began to wait for running transactions. The stream lacks
    /// what a transaction wrote to a table before that was published, even if it commits after the view.</param>
    /// <param name="seen">The publication in the view.</param>
    /// <param name="tables">Tables that the lists choose, published or not.</param>
    /// <param name="all">All tables of the view.</param>
    public static bool Agrees(PublicationState stored, PublicationState earlier, PublicationState seen,
        IReadOnlyList<TableDescription> tables, IReadOnlyList<TableDescription> all)
    {
        if (stored.Coverage is not { } coverage || stored.Oid != seen.Oid || earlier.Oid != seen.Oid)
            return false;
        var lasting = seen.Members.IntersectBy(earlier.Members.Select(member => member.Oid), member => member.Oid)
            .IntersectBy(stored.Members.Select(member => member.Oid), member => member.Oid);
        var throughout = new PublishedTables(seen with { Members = [.. lasting] });
        var published = new PublishedTables(seen);
        var covered = coverage.Tables.ToHashSet();
        var skipped = stored.Unchosen.ToHashSet();
        var partitions = Coverage.Of(tables.Where(table => covered.Contains(table.Oid)), all).Partitions;
        return tables.All(table => covered.Contains(table.Oid) ? throughout.Names(table) : IsPostponed(table))
            && partitions.All(partition => coverage.Partitions.GetValueOrDefault(partition.Key) == partition.Value);

        // The capture asks for a copy of such a table when it takes it.
        bool IsPostponed(TableDescription table) => !published.Names(table) || skipped.Contains(table.Oid);
    }
}
