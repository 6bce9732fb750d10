namespace Millrace.Streams.Catalogs;

/// <param name="Id">That of an imported view or function.</param>
/// <param name="Version">The version of the database's object that is known to equal it; null if there is none.</param>
/// <param name="Problem">How the database's object differs; null if it does not.</param>
public sealed record ImportState(string Id, string? Version, string? Problem);

/// <summary>Finds the imported definitions that their database has since replaced or dropped.</summary>
internal static class OutdatedImports
{
    public const string Remedy =
        "Import the view again, or keep the definition by running CREATE OR REPLACE with it here";

    /// <summary>Returns null if the object is not imported, or is not known to differ.</summary>
    public static string? ProblemOf(CatalogEntry entry, Catalog catalog) => entry.ImportedFrom is not { } source ? null
        : catalog.Find(source)?.Capture?.Imports?.FirstOrDefault(it => it.Id == entry.Id)?.Problem;

    /// <summary>The first problem of some objects and of all that they use; null if there is none.</summary>
    public static string? ProblemIn(IEnumerable<string> names, Catalog catalog)
    {
        if (!catalog.HasOutdatedImports)
            return null;
        var seen = new HashSet<string>();
        for (var open = new Queue<string>(names); open.TryDequeue(out var name);)
        {
            if (!seen.Add(name) || catalog.Find(name) is not { HasQuery: true } entry)
                continue;
            if (ProblemOf(entry, catalog) is { } problem)
                return problem;
            foreach (var used in catalog.RelationOf(entry).Uses)
                open.Enqueue(used);
        }
        return null;
    }

    /// <summary>The same with its remedy.</summary>
    public static string? WarningOf(IEnumerable<string> names, Catalog catalog) =>
        ProblemIn(names, catalog) is { } problem ? $"{problem}, so the rows may differ from its own. {Remedy}" : null;
}
