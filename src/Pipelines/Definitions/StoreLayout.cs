using System.Text.RegularExpressions;
using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Definitions;

/// <summary>A column of an order or of partitions.</summary>
/// <param name="Period">The part of its time that counts: year, month or day; null for its value.</param>
internal sealed record LayoutTerm(string Column, string? Period);

/// <summary>What --order-by and --partition-by say of one table. A wrong value is a ConnectorException.</summary>
internal sealed partial record StoreLayout(IReadOnlyList<LayoutTerm> Order, IReadOnlyList<LayoutTerm> Partitions)
{
    public const string NotApplied = "layout_not_applied";

    public const string Recreate =
        "to get the new ones, pause the pipeline, rename that table in the target, and resume";

    public IEnumerable<LayoutTerm> Terms => Order.Concat(Partitions);

    /// <summary>Returns null if neither option names the table.</summary>
    public static StoreLayout? Of(PipelineOptions options, JournalTable table)
    {
        var layout = new StoreLayout(TermsIn(options.OrderBy), TermsIn(options.PartitionBy));
        return layout.Terms.Any() ? layout : null;

        List<LayoutTerm> TermsIn(IReadOnlyList<string> items) =>
            items.LastOrDefault(it => Selects(it, table)) is { } item ? Parse(item).Terms : [];
    }

    public static string KeptIn(string table) =>
        $"the target has table {table} already, which keeps its order and partitions";

    public static bool Selects(string item, JournalTable table) => TableSelection.Selects(Parse(item).Table, table);

    /// <summary>A given item replaces the stored one of its table. One without columns removes that.</summary>
    public static List<string> Merge(IReadOnlyList<string> stored, IReadOnlyList<string> given) =>
    [
        .. stored.Concat(given).GroupBy(item => Parse(item).Table, StringComparer.OrdinalIgnoreCase)
            .Select(same => same.Last()).Where(item => Parse(item).Terms.Count > 0),
    ];

    /// <summary>The item that removes another.</summary>
    public static string RemovalOf(string item) => $"{Parse(item).Table}:";

    private static (string Table, List<LayoutTerm> Terms) Parse(string item)
    {
        if (item.Split(':', 2, StringSplitOptions.TrimEntries) is not [{ Length: > 0 } table, var list])
            throw Invalid(item);
        var terms = new List<LayoutTerm>();
        foreach (var text in list.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
        {
            if (Term().Match(text) is not { Success: true, Groups: var parts })
                throw Invalid(item);
            terms.Add(new LayoutTerm(parts["column"].Value, parts["period"].Success ? parts["period"].Value : null));
        }
        return terms.DistinctBy(term => term.Column).Count() == terms.Count ? (table, terms) : throw Invalid(item);
    }

    private static ConnectorException Invalid(string item) => new(
        $"'{item}' is not valid for --order-by or --partition-by",
        "give TABLE:COLUMN,... with each column once, alone or as year(COLUMN), month(COLUMN) or day(COLUMN)");

    [GeneratedRegex(@"\A((?<period>year|month|day)\((?<column>[^()]+)\)|(?<column>[^()]+))\z")]
    private static partial Regex Term();
}
