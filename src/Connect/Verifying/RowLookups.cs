namespace Millrace.Connect.Verifying;

/// <summary>What the original and the copy have for one key.</summary>
internal readonly record struct RowPair<TRow>(TRow Own, TRow Copy);

/// <summary>Reads the rows of one table by their keys, in the original and in the copy.</summary>
internal interface IRowLookup<TKey, TRow>
{
    TableResult Result { get; }

    string IdOf(TKey key);

    /// <summary>Names the key and its table in the report.</summary>
    string SubjectOf(TKey key);

    /// <summary>Null if the rows are equal.</summary>
    string? DifferenceOf(TRow own, TRow copy);

    /// <summary>Returns a pair for each key, in order. It reads the copy before the original.</summary>
    Task<List<RowPair<TRow>>> ReadAsync(IReadOnlyList<TKey> keys, CancellationToken cancellation);
}

/// <summary>Feeds a <see cref="Comparison"/> where both sides can be read again by key. Owned by one task.</summary>
internal sealed class RowLookups<TKey, TRow> : IDisposable
{
    private readonly List<Suspect> _suspects = [];
    private readonly Func<CancellationToken, Task> _catchUp;
    private readonly Comparison _comparison;

    /// <param name="catchUp">Waits until the copy has what the original has now.</param>
    public RowLookups(Func<CancellationToken, Task> catchUp, int maxShown = Comparison.DefaultShown)
    {
        _catchUp = catchUp;

        // One round could be misled by a value that has changed and changed back.
        _comparison = new Comparison(RecheckAsync) { SteadyRounds = 2, MaxShown = maxShown };
    }

    /// <summary>The rows that are in memory until they are settled.</summary>
    public int Count => _suspects.Count;

    public void Compare(IRowLookup<TKey, TRow> table, TKey key, RowPair<TRow> rows) =>
        Compare(new Suspect(table, key, rows), hasChanged: false);

    /// <summary>If it fails, no table with an open suspect counts as equal.</summary>
    public async Task SettleAsync(CancellationToken cancellation)
    {
        List<TableResult> tables = [.. _suspects.Select(suspect => suspect.Table.Result).Distinct()];
        try
        {
            await _comparison.SettleAsync(cancellation);
        }
        catch (ConnectorException refused)
        {
            tables.ForEach(table => table.AddProblem($"{table.Name}: not compared: {refused.Problem}"));
        }
        _suspects.Clear();
    }

    public void Dispose() => _comparison.Dispose();

    private void Compare(Suspect suspect, bool hasChanged)
    {
        var (table, key, rows) = suspect;
        if (table.DifferenceOf(rows.Own, rows.Copy) is not { } difference)
            return;
        _suspects.Add(suspect);
        _comparison.Differs(table.Result, table.IdOf(key), $"{table.SubjectOf(key)} {difference}", hasChanged,
            isSurplus: difference == Comparison.Extra);
    }

    /// <summary>The copy is right if it has the original's row from before the wait, or that from after it.</summary>
    private async Task RecheckAsync(CancellationToken cancellation)
    {
        await _catchUp(cancellation);
        var open = _suspects.FindAll(it => _comparison.IsSuspect(it.Table.Result, it.Table.IdOf(it.Key)));
        _suspects.Clear();
        foreach (var same in open.GroupBy(suspect => suspect.Table))
        {
            var table = same.Key;
            var rows = await table.ReadAsync([.. same.Select(it => it.Key)], cancellation);
            foreach (var (suspect, now) in same.Zip(rows))
            {
                if (AreEqual(suspect.Rows.Own, now.Copy))
                    continue;
                var isSteady = AreEqual(suspect.Rows.Own, now.Own) && AreEqual(suspect.Rows.Copy, now.Copy);
                Compare(suspect with { Rows = now }, hasChanged: !isSteady);
            }

            bool AreEqual(TRow one, TRow other) => table.DifferenceOf(one, other) is null;
        }
    }

    /// <param name="Rows">As they were last read.</param>
    private sealed record Suspect(IRowLookup<TKey, TRow> Table, TKey Key, RowPair<TRow> Rows);
}
