namespace Millrace.Commands.Config.Findings;

/// <summary>One row of the reference. Codes that differ only in a detail share a row.</summary>
internal sealed record FindingEntry(IReadOnlyList<string> Codes, string Meaning, string Fix);

/// <summary>The findings that arise in one place. A code can have another meaning in another section.</summary>
internal sealed record FindingSection(string Title, string About, IReadOnlyList<FindingEntry> Entries);

/// <summary>
/// Every code of a finding, a gap or a node's problem, in the order of docs/reference/findings.md, which is written
/// from it. The texts are Markdown, with links that are relative to that page.
/// </summary>
internal static partial class FindingCatalogue
{
    public static IReadOnlyList<FindingSection> Sections { get; } =
    [
        AllSources, Postgres, PostgresGaps, MySql, Mongo, SqlServer, Polling,
        Plans, Runs, Inventory,
        AllSinks, Relational, Warehouses, Stores, Webhooks,
        Links, Standbys, Mirrors,
        Views,
        Problems, Checks,
    ];
}
