using System.Text.Json;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Definitions;

/// <summary>
/// The tables and masks of a shared capture's readers. The capture has what any of them wants. Once their wishes have
/// differed, its property journal.readers has the lists of each, even of a last one: the journal may still have what
/// the others have wanted. The capture's own name stands for its topics, once a reader does without them. Pure.
/// </summary>
internal static class ReaderLists
{
    /// <summary>The reader that stands for each source in SQL that has no lists of its own.</summary>
    public const string Sql = SqlSource.ReaderPrefix;

    /// <summary>The capture's properties as they would be if it had only this reader.</summary>
    /// <param name="reader">A pipeline's name, or a <see cref="SqlSource.Reader"/>.</param>
    public static IReadOnlyDictionary<string, string> PropertiesFor(
        IReadOnlyDictionary<string, string> capture, string reader) =>
        Of(capture, reader) is { } own ? capture.With(own) : capture;

    /// <summary>The properties of a reader's own lists; null if it has the capture's.</summary>
    public static Dictionary<string, string>? Of(IReadOnlyDictionary<string, string> capture, string reader)
    {
        var all = Parse(capture);
        var isOfSql = reader.StartsWith(SqlSource.ReaderPrefix, StringComparison.Ordinal);
        return all.GetValueOrDefault(reader) ?? (isOfSql ? all.GetValueOrDefault(Sql) : null);
    }

    /// <summary>The columns that a reader masks or excludes, and that the capture does not treat so.</summary>
    public static IEnumerable<string> HiddenOnlyBy(IReadOnlyDictionary<string, string> capture, string reader)
    {
        var own = PropertiesFor(capture, reader);
        var (masked, excluded) = (TableSelection.MaskProperty, TableSelection.ColumnsProperty);
        return ColumnsIn(own, masked).Except(ColumnsIn(capture, masked, excluded), StringComparer.OrdinalIgnoreCase)
            .Union(ColumnsIn(own, excluded).Except(ColumnsIn(capture, excluded), StringComparer.OrdinalIgnoreCase));
    }

    /// <summary>The columns that the tables' topics show although a reader hides them.</summary>
    public static IEnumerable<string> ShownAgainst(IReadOnlyDictionary<string, string> capture, string reader) =>
        HiddenOnlyBy(capture, reader)
            .Except(ColumnsIn(capture, TableSelection.MaskProperty), StringComparer.OrdinalIgnoreCase);

    /// <summary>A capture's findings without those about tables that only its other readers take.</summary>
    public static IReadOnlyList<Finding> FindingsFor(
        IReadOnlyDictionary<string, string> capture, string reader, IReadOnlyList<Finding> findings)
    {
        if (Of(capture, reader) is not { } lists)
            return findings;
        var (own, shared) = (new TableSelection(lists), new TableSelection(capture));
        return [.. findings.Where(it => it.Table is not { } table || Has(own, table) || !Has(shared, table))];
    }

    /// <summary>Returns the test of whether a reader takes a table that its capture has, by its full name.</summary>
    public static Func<string, bool> SelectionOf(IReadOnlyDictionary<string, string> capture, string reader)
    {
        var own = Of(capture, reader) is { } lists ? new TableSelection(lists) : null;
        return table => own is null || Has(own, table);
    }

    public static IEnumerable<string> ReadersIn(IReadOnlyDictionary<string, string> capture) => Parse(capture).Keys;

    /// <param name="readers">The properties of each reader's lists.</param>
    public static string Encode(SortedDictionary<string, Dictionary<string, string>> readers) =>
        readers.Count == 0 ? "" : PropertyLists.JsonOf(readers);

    /// <summary>The masks of a capture: the columns that every reader of their table hides.</summary>
    public static List<string> MasksOf(IReadOnlyList<PipelineOptions> readers) =>
    [
        .. readers.SelectMany(reader => reader.Mask).Distinct(StringComparer.OrdinalIgnoreCase)
            .Where(column => readers.All(it => Lacks(it, column, it.Mask.Concat(it.ExcludeColumns)))),
    ];

    /// <summary>The columns that every reader of their table leaves out.</summary>
    public static List<string> ExcludedColumnsOf(IReadOnlyList<PipelineOptions> readers) =>
    [
        .. readers.SelectMany(reader => reader.ExcludeColumns).Distinct(StringComparer.OrdinalIgnoreCase)
            .Where(column => readers.All(it => Lacks(it, column, it.ExcludeColumns))),
    ];

    /// <summary>A full name may begin with its database, which lists do not have.</summary>
    private static bool Has(TableSelection selection, string table) =>
        selection.Includes(table) || selection.Includes(table.Split('.', 2)[^1]);

    private static IEnumerable<string> ColumnsIn(IReadOnlyDictionary<string, string> capture, params string[] lists) =>
        lists.SelectMany(list => SourceProperties.ColumnsIn(capture, list)).OfType<string>();

    /// <summary>Whether a reader certainly does not get a column. In doubt it does, and the others hide it.</summary>
    private static bool Lacks(PipelineOptions reader, string column, IEnumerable<string> hidden)
    {
        if (hidden.Contains(column, StringComparer.OrdinalIgnoreCase))
            return true;
        var table = column[..Math.Max(0, column.LastIndexOf('.'))];
        if (table.Length == 0 || table.Contains('*'))
            return false;
        var hasSchema = table.Contains('.');
        var isExcluded = reader.Exclude.Any(name => (hasSchema || !name.Contains('.')) && MayMatch(name));
        return isExcluded || (reader.Tables.Count > 0 && !reader.Tables.Any(MayMatch));

        // Without a schema, the column's table may be in any.
        bool MayMatch(string name) => hasSchema
            ? TableSelection.PatternOf(name, TableSelection.TableParts).IsMatch(table)
            : TableSelection.PatternOf(name.Split('.')[^1], parts: 1).IsMatch(table);
    }

    private static Dictionary<string, Dictionary<string, string>> Parse(IReadOnlyDictionary<string, string> capture)
    {
        try
        {
            return capture.GetValueOrDefault(JournalProperties.Readers.Name) is { Length: > 0 } json
                ? JsonSerializer.Deserialize<Dictionary<string, Dictionary<string, string>>>(json) ?? []
                : [];
        }
        catch (JsonException wrong)
        {
            throw new ConnectorException($"{JournalProperties.Readers.Name} of a capture cannot be read",
                "remove the property, and give each pipeline its tables and masks again with pipeline alter", wrong);
        }
    }
}
