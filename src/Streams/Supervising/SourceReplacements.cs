using Millrace.Streams.Catalogs;
using Millrace.Streams.Queries;
using Millrace.Streams.Values;

namespace Millrace.Streams.Supervising;

/// <summary>Decides how the replacements that change a source's views end. It does no I/O.</summary>
internal static class SourceReplacements
{
    /// <summary>
    /// Returns the new definition once its views serve, the old one if a view has failed before that, and null while
    /// neither is so. A dependent that is paused, or waits for another input, follows when it can.
    /// </summary>
    public static CatalogEntry? OutcomeOf(CatalogEntry entry, Catalog catalog, Func<CatalogEntry, QueryStatus> statusOf)
    {
        if (entry is not { Awaited: { } awaited, Previous: { } previous })
            return null;
        var statuses = catalog.Entries.Values.Where(it => it.IsContinuous && awaited.Contains(it.StoreId))
            .Select(statusOf).ToList();
        if (!statuses.Exists(it => it.IsLive) && statuses.Find(HasFailed) is { } failed)
        {
            // The error of another user's view may quote rows.
            var message = failed.Id == entry.Id ? failed.Message!
                : catalog.Entries[failed.Name].Owner == entry.Owner ? $"\"{failed.Name}\" would fail: {failed.Message}"
                : "another user's view would fail";
            return previous with { Failure = new FailedReplacement(entry.Id, failed.ErrorState!, message) };
        }
        return statuses.TrueForAll(it => it.IsLive || (it.Id != entry.Id && (IsHeld(it) || HasFailed(it))))
            ? entry with { Previous = null, Awaited = null, IsSwapping = false } : null;
    }

    private static bool HasFailed(QueryStatus view) =>
        view is { State: QueryState.Failed } or { ErrorState: SqlState.InsufficientPrivilege };

    private static bool IsHeld(QueryStatus view) =>
        view is { IsWaiting: true } or { State: QueryState.Paused or QueryState.External };
}
