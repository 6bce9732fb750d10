using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;

namespace Millrace.Streams.Queries;

/// <summary>Dropped records are whole records of a query's inputs, so reading them needs Read on those.</summary>
internal static class DroppedTopics
{
    public static IReadOnlyCollection<string> SourcesOf(Relation query) =>
        [.. query.Plan!.Inputs.Select(input => input.Topic).OfType<string>().Distinct()];

    /// <summary>Says which rows a view's result lacks or may have wrong; null if none.</summary>
    public static string? WarningOf(Relation view, StaleRows stale, LastingFailures failures)
    {
        if (failures.Warning is not { } failed)
            return stale.Warning;
        failed += $". Correct the rows, which topic {view.OutputTopic}{ViewWriter.DroppedSuffix} lists, or the query";
        return stale.IsEmpty ? failed : $"{stale.Warning}; {failed}";
    }

    /// <summary>Whether a query has ever dropped a record.</summary>
    public static async Task<bool> ExistsAsync(RequestRouter server, Relation query, CancellationToken cancellation) =>
        (await server.PartitionsAsync(query.OutputTopic + ViewWriter.DroppedSuffix, cancellation)).Count > 0;

    /// <summary>Covers the records that an earlier version dropped, also of queries that are paused.</summary>
    public static Task CoverExistingAsync(RequestRouter server, Catalog catalog, CancellationToken cancellation) =>
        Task.WhenAll(catalog.Entries.Values.Where(entry => entry.IsContinuous)
            .SelectMany(entry => new[] { entry, entry.Previous }).OfType<CatalogEntry>().Select(async entry =>
            {
                var query = catalog.RelationOf(entry);
                await new CopyMarker(server, query.OutputTopic + ViewWriter.DroppedSuffix)
                    .MarkExistingAsync(() => Task.FromResult(SourcesOf(query)), cancellation);
            }));
}
