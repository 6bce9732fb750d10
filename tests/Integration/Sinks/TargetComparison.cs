namespace Millrace.Integration.Sinks;

/// <summary>Compares what a target holds with what its <see cref="Delivery"/> promises.</summary>
internal static class TargetComparison
{
    public static List<string> Differences(ChangeTopic topic, SinkTarget target, IReadOnlyList<TargetRow> stored)
    {
        var rows = stored.Select(row => (Row: ContractRow.Of(row, target.OddField), row.Mark)).ToList();
        if (target.Delivery == Delivery.Keyed)
            return Compare(topic.Table.Values, rows.Select(r => r.Row), row => row.Id);

        // A log cannot keep a column: it has null or nothing for an unchanged TOAST value.
        var expected = topic.Upserts.Concat(target.KeepsDeletes ? topic.Deletes : []).ToList();
        var unchanged = expected.Where(row => row.Body == ContractRow.Unavailable).Select(row => row.Seq).ToHashSet();
        rows = [.. rows.Select(r => r.Row.Body is null && unchanged.Contains(r.Row.Seq)
            ? (r.Row with { Body = ContractRow.Unavailable }, r.Mark) : r)];
        if (target.Delivery == Delivery.AppendOnly)
            return Compare(expected, rows.Select(r => r.Row), row => row.Seq);

        var distinct = rows.Distinct().ToList();
        return
        [
            .. Compare(expected, distinct.Select(r => r.Row), row => row.Seq),
            .. distinct.GroupBy(r => (r.Mark, IsOfFormerTopic: r.Row.Seq <= topic.LastOfFormerTopic))
                .Where(same => same.Key.Mark is null || same.Count() > 1)
                .Select(same => $"the mark '{same.Key.Mark}' does not identify one event: {same.First().Row}"),
        ];
    }

    private static List<string> Compare<TKey>(
        IEnumerable<ContractRow> expected, IEnumerable<ContractRow> stored, Func<ContractRow, TKey> keyOf)
        where TKey : notnull
    {
        var wanted = expected.ToDictionary(keyOf);
        var differences = new List<string>();
        foreach (var same in stored.GroupBy(keyOf))
        {
            if (!wanted.Remove(same.Key, out var row))
                differences.Add($"unexpected: {same.First()}");
            else if (same.Count() > 1)
                differences.Add($"{same.Count()} times: {row}");
            else if (same.First() != row)
                differences.Add($"wrong: {same.First()} instead of {row}");
        }
        differences.AddRange(wanted.Values.Select(row => $"missing: {row}"));
        return [.. differences.Select(text => text.Length <= 600 ? text : text[..600])];
    }
}
