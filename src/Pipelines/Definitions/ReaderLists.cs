using System.Text.Json;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Definitions;

/// <summary>
/// The tables and masks of a shared capture's readers. The capture has what any of them wants, and names those that
/// want less in its property journal.readers. Pure.
/// </summary>
internal static class ReaderLists
{
    /// <summary>The reader that stands for each source in SQL that has no lists of its own.</summary>
    public const string Sql = SqlSource.ReaderPrefix;

    /// <summary>The capture's properties as they would be if it had only this reader.</summary>
    /// <param name="reader">A pipeline's name, or a <see cref="SqlSource.Reader"/>.</param>
    public static IReadOnlyDictionary<string, string> PropertiesFor(
        IReadOnlyDictionary<string, string> capture, string reader)
    {
        var all = Parse(capture);
        var isOfSql = reader.StartsWith(SqlSource.ReaderPrefix, StringComparison.Ordinal);
        return (all.GetValueOrDefault(reader) ?? (isOfSql ? all.GetValueOrDefault(Sql) : null)) is { } own
            ? capture.With(own)
            : capture;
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
