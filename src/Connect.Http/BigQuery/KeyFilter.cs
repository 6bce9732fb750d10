using System.Globalization;
using System.Text.Json;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>
/// The conditions that let a join by key skip the blocks of a clustered table. The key's RECORD cannot cluster, so they
/// are on the columns that repeat its fields. They have constants, which BigQuery compares with each block's range.
/// </summary>
internal static class KeyFilter
{
    /// <summary>The description of a column that always equals the key's field of its name.</summary>
    public const string Description = "Part of the source's key";

    /// <summary>A script has 20 tables and 1 MB.</summary>
    private const int MaxLength = 24_000;
    private const int MaxRanges = 200;

    /// <param name="key">The place of the key's column.</param>
    /// <param name="rows">As <see cref="RowEncoder"/> writes them.</param>
    public static IEnumerable<string> Of(Column table, int key, IEnumerable<byte[]> rows)
    {
        var room = MaxLength;
        foreach (var (part, field) in table.Fields[key].Fields.Index())
        {
            if (table.Fields.ElementAtOrDefault(table.IndexOf(field.Name)) is not { RepeatsKey: true } column
                || column.Type != field.Type)
                continue;
            var name = $"_t.{Script.Quote(column.Name)}";
            yield return $"{name} = _s.c{key}.{Script.Quote(field.Name)}";
            var values = rows.Select(row => CellOf(row, key, part)).Distinct().ToList();
            var filter = column.Type == "INT64" ? RangesOf(name, values)
                : $"{name} IN ({string.Join(", ", values.Select(value => LiteralOf(column, value)))})";
            if (values.Count > 0 && (room -= filter.Length) >= 0)
                yield return filter;
        }
    }

    private static string CellOf(byte[] row, int key, int part)
    {
        using var json = JsonDocument.Parse(row);
        return $"{json.RootElement[2][key][part]}";
    }

    /// <summary>Leaves out the widest gaps between the numbers.</summary>
    private static string RangesOf(string name, List<string> values)
    {
        var sorted = values.Select(value => Int128.Parse(value, CultureInfo.InvariantCulture)).Order().ToList();
        var starts = Enumerable.Range(0, sorted.Count).Where(at => GapBefore(at) > 1).OrderByDescending(GapBefore)
            .Take(MaxRanges).Order().Append(sorted.Count).ToList();
        var ranges = starts.Zip(starts.Skip(1), (from, to) => $"{name} BETWEEN {sorted[from]} AND {sorted[to - 1]}");
        return $"({string.Join(" OR ", ranges)})";

        Int128 GapBefore(int at) => at == 0 ? Int128.MaxValue : sorted[at] - sorted[at - 1];
    }

    private static string LiteralOf(Column column, string value) => (column.Type == "STRING" ? "'" : $"{column.Type} '")
        + string.Concat(value.EnumerateRunes().Select(
            rune => rune.Value is >= ' ' and <= '~' and not ('\'' or '\\') ? $"{rune}" : $"\\U{rune.Value:x8}")) + "'";
}
