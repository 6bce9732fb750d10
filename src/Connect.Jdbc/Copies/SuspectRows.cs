using Millrace.Pipelines.Control;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>
/// Tells rows that differ from those whose change is on its way, and repairs them. A round reads the source, waits for
/// the pipeline, and reads the target and the source again. A row differs if two rounds find the same on each side
/// each time; one round could be misled by a value that has changed and changed back.
/// </summary>
internal sealed class SuspectRows(IPipelineFlow flow, bool repairs, Action<string> report)
{
    public const int KeysAtOnce = 500;
    private const int MaxHeld = 20_000;
    private const int MaxRounds = 5;
    private const int MaxShown = 100;

    /// <summary>The source stores the keys with its position. With more, it reads the whole table.</summary>
    private const int MaxRepairedKeys = 1_000;

    private readonly Dictionary<(TableCheck, string), Suspect> _held = [];

    public async Task AddAsync(TableCheck table, IEnumerable<CheckedRow> rows, CancellationToken cancellation)
    {
        foreach (var row in rows)
            _held.TryAdd((table, row.Id), new Suspect(table, row.Id, row.Key));
        if (_held.Count >= MaxHeld)
            await SettleAsync(cancellation);
    }

    /// <summary>Judges the suspects so far.</summary>
    public async Task SettleAsync(CancellationToken cancellation)
    {
        List<Suspect> held = [.. _held.Values];
        _held.Clear();
        var different = await JudgeAsync(held, cancellation);
        foreach (var row in different)
        {
            if (row.Table.Different++ + row.Table.Repaired < MaxShown)
                report($"key {string.Join(", ", row.Key)} of table {row.Table.Name} {row.Difference}");
        }
        if (!repairs || different.Count == 0 || !await flow.CatchUpAsync(cancellation))
            return;
        await RepairAsync(different, cancellation);
        var left = await JudgeAsync(different.ConvertAll(it => new Suspect(it.Table, it.Id, it.Key)), cancellation);
        foreach (var row in different.ExceptBy(left.Select(it => (it.Table, it.Id)), it => (it.Table, it.Id)))
            (row.Table.Different, row.Table.Repaired) = (row.Table.Different - 1, row.Table.Repaired + 1);
    }

    private static async Task ReadAsync(List<Suspect> rows, Func<TableCheck, CheckedTable> side,
        Action<Suspect, CheckedRow?> take, CancellationToken cancellation)
    {
        foreach (var some in rows.GroupBy(row => row.Table).SelectMany(same => same.Chunk(KeysAtOnce)))
        {
            var found = await side(some[0].Table).FindAsync(Array.ConvertAll(some, row => row.Key), cancellation);
            foreach (var row in some)
                take(row, found.GetValueOrDefault(row.Id));
        }
    }

    /// <summary>Returns the rows that differ.</summary>
    private async Task<List<Suspect>> JudgeAsync(List<Suspect> open, CancellationToken cancellation)
    {
        var different = new List<Suspect>();
        await ReadAsync(open, table => table.Source, (row, found) => row.Source = found, cancellation);
        for (var round = 0; round < MaxRounds && open.Count > 0; round++)
        {
            await flow.CatchUpAsync(cancellation);
            await ReadAsync(open, table => table.Target, (row, found) => row.TakeTarget(found), cancellation);
            open.RemoveAll(row => row.Difference is null);
            await ReadAsync(open, table => table.Source, (row, found) => row.TakeSource(found), cancellation);
            open.RemoveAll(row => row.Difference is null);
            different.AddRange(open.Where(row => row.IsSteady));
            open.RemoveAll(row => row.IsSteady);
        }
        open.ForEach(row => row.Table.Changing++);
        return different;
    }

    /// <summary>
    /// Rows are written only by the sink, so that a repair cannot overtake a change. The deletes come first, since such
    /// a row may hold a unique value. Their keys are read again too, in case the source has just got that very row.
    /// </summary>
    private async Task RepairAsync(List<Suspect> different, CancellationToken cancellation)
    {
        foreach (var rows in different.GroupBy(row => row.Table))
        {
            var table = rows.Key;
            foreach (var extra in rows.Where(row => row.Source is null).Select(row => row.Target!).Chunk(KeysAtOnce))
                await table.Target.DeleteAsync(extra, cancellation);
            await flow.CopyAgainAsync(
                table.Name, rows.Count() > MaxRepairedKeys ? null : table.Source.Among(rows.Select(row => row.Key)));
        }
    }

    /// <summary>A key with its rows as they were last read; null where there is none.</summary>
    private sealed class Suspect(TableCheck table, string id, string[] key)
    {
        private int _steadyRounds;

        public TableCheck Table => table;

        public string Id => id;

        public string[] Key => key;

        public CheckedRow? Source { get; set; }

        public CheckedRow? Target { get; private set; }

        public bool IsSteady => _steadyRounds >= 2;

        /// <summary>Null if the rows are equal.</summary>
        public string? Difference => (Source, Target) switch
        {
            (null, null) => null,
            (null, _) => "is not in the source, but the target has it",
            (_, null) => "is missing in the target",
            var (own, copy) => table.Source.Differences(own, copy).ToList() is [_, ..] columns
                ? $"differs in {string.Join(", ", columns)}" : null,
        };

        public void TakeTarget(CheckedRow? row) =>
            (_steadyRounds, Target) = (row?.Checksum == Target?.Checksum ? _steadyRounds : 0, row);

        public void TakeSource(CheckedRow? row) =>
            (_steadyRounds, Source) = (row?.Checksum == Source?.Checksum ? _steadyRounds + 1 : 0, row);
    }
}
