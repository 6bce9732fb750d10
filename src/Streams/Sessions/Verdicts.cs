using Millrace.Streams.Catalogs;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>Keeps the results of VERIFY in the catalog, so that they last and every node shows them.</summary>
internal static class Verdicts
{
    /// <summary>The wrong result that the last comparison has found; null if it has found none.</summary>
    public static SqlFinding? FindingOf(CatalogEntry entry)
    {
        if (entry.Verdict is not { Differs: true })
            return null;
        var source = SqlType.Quote(entry.Source ?? entry.Name);
        var subject = entry.Capture is null ? $"VIEW {CatalogScript.NameOf(entry)}" : $"SOURCE {source}";
        return new(SqlFinding.RowsDiffer, "a comparison has found that its rows differ from the database's",
            $"run ALTER SOURCE {source} RESYNC; and then VERIFY {subject}; which ends this finding if all is equal");
    }

    /// <summary>Does nothing if the object has been replaced, or a later comparison has ended first.</summary>
    public static async Task StoreAsync(SessionContext session, CatalogEntry verified, DateTimeOffset beganAt,
        bool isEqual, CancellationToken cancellation)
    {
        try
        {
            await session.Engine.ChangeAsync(catalog => Task.FromResult(With(catalog)), cancellation);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested) // The verdict stands in any case.
        {
            session.Notice($"the status may not show this result: {e.Message}");
        }

        Catalog With(Catalog catalog) =>
            catalog.Find(verified.Name) is not { } entry || entry.Id != verified.Id || entry.Verdict?.At > beganAt
                ? catalog
                : catalog.With(entry.Name, entry with
                {
                    Verdict = new StoredVerdict(beganAt, isEqual ? beganAt : entry.Verdict?.EqualAt),
                });
    }
}
