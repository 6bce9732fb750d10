using Millrace.Streams.Catalogs;

namespace Millrace.Streams.Sessions;

/// <summary>The topics that one continuous query reads and writes.</summary>
/// <param name="OwnsOutput">False if the query inserts into a topic that others may write too.</param>
public sealed record ViewTopics(IReadOnlyList<string> Inputs, string Output, string Changelog, bool OwnsOutput);

public static class ViewTopicListing
{
    /// <summary>Whether a source's view has published its first result; null if none writes the topic.</summary>
    public static async Task<bool?> IsFilledAsync(this SqlEngine engine, string topic, CancellationToken cancellation)
    {
        var catalog = await engine.CatalogAsync(cancellation);
        if (catalog.Entries.Values.FirstOrDefault(Writes) is not { Source: { } source } view)
            return null;
        using var moment = engine.Sources.TryMoment(catalog.Entries[source]);
        return moment?.Relations.ContainsKey(view.StoreId) == true;

        bool Writes(CatalogEntry entry)
        {
            try
            {
                return entry.IsContinuous && catalog.RelationOf(entry).OutputTopic == topic;
            }
            catch (Values.SqlException)
            {
                return false;
            }
        }
    }

    /// <summary>Lists the queries of the latest catalog, with the definitions that they replace.</summary>
    public static async Task<List<ViewTopics>> ViewTopicsAsync(this SqlEngine engine, CancellationToken cancellation)
    {
        var catalog = await engine.CatalogAsync(cancellation);
        var views = new List<ViewTopics>();
        foreach (var entry in catalog.Entries.Values.Where(entry => entry.IsContinuous))
        {
            try
            {
                var view = catalog.RelationOf(entry);
                List<string> inputs = [.. view.Plan!.Inputs.Select(input => input.Topic!)];
                views.Add(new(inputs, view.OutputTopic!, ChangelogOf(entry), OwnsOutput: view.Insertion is null));
                if (entry.Previous is { } previous)
                    views.Add(views[^1] with { Changelog = ChangelogOf(previous) });
            }
            catch (Values.SqlException)
            {
                // A query that cannot be planned does not run, and its status says why.
            }
        }

        return views;

        string ChangelogOf(CatalogEntry view) => (view.Source is { } source ? catalog.Entries[source] : view).Changelog;
    }
}
