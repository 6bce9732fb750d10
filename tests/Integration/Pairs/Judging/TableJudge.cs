using Millrace.Integration.Pairs.Choices;
using Millrace.Integration.Pairs.Rules;
using Row = System.Collections.Generic.Dictionary<string, string?>;

namespace Millrace.Integration.Pairs.Judging;

/// <summary>Compares one table of the target with what its rules make of the source. Pure.</summary>
/// <param name="read">The rows as the target's client has read them.</param>
internal sealed class TableJudge(Combination combination, TableRules rules, List<Row> read)
{
    private const int MaxShownValue = 70, MaxShownRows = 4;
    private const string EndOfTime = "2200-01-01 00:00:00.000000";

    private readonly List<ExpectedRow> _expected = ExpectedRows.Of(rules);
    private readonly List<Row> _found = FoundRows.Of(rules, read);

    /// <summary>Returns the first kind of difference, or null.</summary>
    public string? Difference() => (OfColumns() ?? OfRows() ?? OfTimes() ?? OfRowIds()) is { } difference
        ? $"Table {rules.TargetName} ({rules.Mode}) {difference}"
        : null;

    /// <summary>The columns that the target may have, and whose values the source's rows do not decide.</summary>
    private List<string> Uncompared()
    {
        List<string> columns = rules switch
        {
            { Mode: Mode.History } => ["_valid_from", "_valid_to", "_change_id"],
            { Mode: Mode.SoftDelete } or { SourceName: not null } => ["_changed_at", "_uncertain", "_change_id"],
            { HasRowIds: true } => ["_row_hash", "_row_id"],
            _ => [],
        };

        // The parent is copied with its children when a key changes, and that copy's versions may be uncertain.
        if (combination.Has(Rule.FollowCascades) && rules.Table.Name == "people")
            columns.Add("_uncertain");
        if (combination.Source == Products.Mongo)
            columns.AddRange("_id", "id", "_document");

        // These tables keep a dropped column, and so do a topic's earlier events.
        if (rules.Mode != Mode.Mirror || rules.SourceName is not null || combination.Target == Products.Topics)
            columns.AddRange(rules.Table.FormerNames);
        return columns;
    }

    private string? OfColumns()
    {
        var known = _expected.SelectMany(row => row.Values.Keys).Concat(rules.Copied.Select(field => field.Name));
        var others = _found.SelectMany(row => row.Keys).Except(known).Except(Uncompared()).ToList();
        return others is [] ? null : $"has the columns {string.Join(", ", others)}, which it must lack.";
    }

    private string? OfRows()
    {
        var uncompared = Uncompared();
        var extra = _found.ConvertAll(Compared);
        var missing = new List<HashSet<string>>();
        foreach (var cells in _expected.Select(row => Compared(row.Values)))
        {
            if (extra.Find(cells.SetEquals) is not { } equal || !extra.Remove(equal))
                missing.Add(cells);
        }
        if (missing.Count + extra.Count == 0)
            return null;
        var lines = missing.Take(MaxShownRows).Select(row => $"missing: {Described(row, extra)}")
            .Concat(extra.Take(MaxShownRows).Select(row => $"found:   {Described(row, missing)}"));
        return $"lacks {missing.Count} of {_expected.Count} rows, and has {extra.Count} others:\n  "
            + string.Join("\n  ", lines);

        HashSet<string> Compared(Row row) => CellsOf(row.ExceptBy(uncompared, cell => cell.Key));
    }

    /// <summary>A key's versions follow each other without a gap, and the versions of one commit begin together.
    /// </summary>
    private string? OfTimes()
    {
        if (rules.Mode != Mode.History)
            return null;
        foreach (var versions in FoundRows.VersionsByKey(rules, _found))
        {
            var starts = versions.Skip(1).Select(row => row["_valid_from"]).Append(EndOfTime);
            if (!versions.Select(row => row["_valid_to"]).SequenceEqual(starts))
                return $"has versions of {FoundRows.KeyOf(rules, versions[0])} that do not follow each other.";
        }
        if (rules.HasCoarseTimes)
            return null;
        var startOf = _found.ToDictionary(VersionOf, row => row["_valid_from"]);
        var commits = _expected.Where(row => !row.Sample.IsCopied).OrderBy(row => row.Sample.Commit)
            .Select(row => new { row.Sample.Commit, Start = startOf[VersionOf(row.Values)] }).Distinct().ToList();
        return commits.Zip(commits.Skip(1))
            .Where(it => it.First.Commit == it.Second.Commit
                || string.CompareOrdinal(it.First.Start, it.Second.Start) >= 0)
            .Select(it => $"has versions whose times do not follow their commits: {it.First}, {it.Second}.")
            .FirstOrDefault();

        string VersionOf(Row row) => $"{FoundRows.KeyOf(rules, row)} {row[FoundRows.Ordinal]}";
    }

    /// <summary>Rows have the same digest exactly if they are equal, and the id tells those apart.</summary>
    private string? OfRowIds()
    {
        if (!rules.HasRowIds)
            return null;
        if (_found.Exists(it => it.GetValueOrDefault("_row_hash") is null || it.GetValueOrDefault("_row_id") is null))
            return "has a row without _row_hash or _row_id.";
        if (_found.DistinctBy(row => $"{row["_row_hash"]} {row["_row_id"]}").Count() < _found.Count)
            return "has two rows with the same _row_hash and _row_id.";
        var digests = _found.Select(row => new { Hash = row["_row_hash"], Values = ValuesOf(row) }).Distinct().ToList();
        var isOneToOne = digests.Count == digests.DistinctBy(it => it.Hash).Count()
            && digests.Count == digests.DistinctBy(it => it.Values).Count();
        return isOneToOne ? null : "has equal rows with different values of _row_hash, or different rows with one.";

        string ValuesOf(Row row) => string.Join('|', rules.Copied.Select(field => row.GetValueOrDefault(field.Name)));
    }

    /// <summary>Some stores do not tell NULL from a missing field.</summary>
    private static HashSet<string> CellsOf(IEnumerable<KeyValuePair<string, string?>> row) =>
        [.. row.Where(cell => cell.Value is not null).Select(cell => $"{cell.Key}={cell.Value}")];

    /// <summary>Names a row, and the values in which it differs from the most similar of the others.</summary>
    private static string Described(HashSet<string> row, List<HashSet<string>> others)
    {
        var nearest = others.MaxBy(other => other.Count(row.Contains));
        var naming = row.Where(cell => cell.Split('=')[0] is "n" or "amount" or "_deleted" or FoundRows.Ordinal);
        var isSimilar = nearest is not null && nearest.Count(row.Contains) > row.Count / 2;
        return string.Join(' ', naming.Union(isSimilar ? row.Except(nearest!) : [])
            .Select(cell => cell.Length > MaxShownValue ? $"{cell[..MaxShownValue]}..." : cell));
    }
}
