using Millrace.Connect.Io;

namespace Millrace.Connect.Verifying;

/// <summary>
/// Judges the keys in which a copy differs from its original, while both change. The readers of topics, sinks and
/// databases only say which keys differ and which have changed. Its memory is bounded. Owned by one task.
/// 1. A suspect that a recheck does not find again was a change on its way, and is forgotten.
/// 2. It is a difference only if it has not changed through <see cref="SteadyRounds"/> rechecks in a row.
/// 3. Any other suspect is counted as changing, and is neither right nor wrong.
/// </summary>
/// <param name="recheck">Waits until the copy has caught up, and calls <see cref="Differs"/> for the suspects that
/// still differ. Null if a log gives all changes to <see cref="Changed"/>, so that one reading is enough.</param>
internal sealed class Comparison(Func<CancellationToken, Task>? recheck) : IDisposable
{
    public const string Missing = "is missing in the target";
    public const string Extra = "is not in the source, but the target has it";

    /// <summary>How many suspects keep their text. Beyond that, only the first few of each table do.</summary>
    public const int MaxNamed = 100_000;

    public const int DefaultShown = 100;

    private const int MaxRounds = 6;

    private readonly Dictionary<TableResult, TableKeys> _tables = [];
    private int _round;
    private long _named;

    /// <summary>Has the keys of the comparison and of its readers.</summary>
    public DigestStore Store { get; } = new();

    public int SteadyRounds { get; init; } = recheck is null ? 0 : 1;

    /// <summary>How many keys of each table the report names.</summary>
    public int MaxShown { get; init; } = DefaultShown;

    public bool IsRechecking => _round > 0;

    /// <summary>How the rows of one key differ, without their values; null if they are equal.</summary>
    /// <param name="columns">Returns the columns that differ.</param>
    public static string? DifferenceOf<TOwn, TCopy>(
        TOwn? own, TCopy? copy, Func<TOwn, TCopy, IEnumerable<string>> columns) where TOwn : class where TCopy : class
    {
        if (own is null)
            return copy is null ? null : Extra;
        if (copy is null)
            return Missing;
        return columns(own, copy).ToList() is [_, ..] names ? $"differs in {string.Join(", ", names)}" : null;
    }

    /// <summary>Notes a key whose rows differ. A recheck only confirms the suspects so far.</summary>
    /// <param name="line">Names the key and the difference in the report.</param>
    /// <param name="hasChanged">Whether a side has changed since the last reading.</param>
    /// <param name="isSurplus">Whether only the copy has the row.</param>
    public void Differs(TableResult table, string id, string line, bool hasChanged = false, bool isSurplus = false)
    {
        var (keys, key) = (KeysOf(table), DigestStore.DigestOf(id));
        var suspect = IsRechecking ? keys.Suspects.Find(key) : default(Suspect);
        if (suspect is not { IsSettled: false } open)
            return;
        var steadySince = hasChanged ? _round : open.SteadySince;
        keys.Suspects.Set(key, new Suspect(_round, steadySince, isSurplus, IsSettled: false));
        if (keys.Lines.ContainsKey(key) || keys.Lines.Count < DefaultShown || _named++ < MaxNamed)
            keys.Lines[key] = line;
    }

    /// <summary>Whether a key has differed, and is not judged yet.</summary>
    public bool IsSuspect(TableResult table, string id) =>
        KeysOf(table).Suspects.Find(DigestStore.DigestOf(id)) is { IsSettled: false };

    /// <summary>Notes a change from a log that is newer than the start of the comparison.</summary>
    /// <param name="id">Null for all of the table's keys.</param>
    public void Changed(TableResult table, string? id)
    {
        if (id is null)
            KeysOf(table).HaveAllChanged = true;
        else
            KeysOf(table).Changed.Set(DigestStore.DigestOf(id));
    }

    /// <summary>The keys of <see cref="Changed"/>; null for all.</summary>
    public DigestMap<bool>? ChangesOf(TableResult table) =>
        KeysOf(table) is { HaveAllChanged: false } keys ? keys.Changed : null;

    /// <summary>Judges the suspects so far, and adds them to their tables' results.</summary>
    public async Task SettleAsync(CancellationToken cancellation)
    {
        try
        {
            while (_tables.Sum(it => Judge(it.Key, it.Value)) > 0 && recheck is not null)
            {
                _round++;
                await recheck(cancellation);
            }
        }
        finally
        {
            foreach (var keys in _tables.Values)
            {
                keys.Suspects.Clear();
                keys.Lines = [];
            }
            (_round, _named) = (0, 0);
        }
    }

    public void Dispose() => Store.Dispose();

    private TableKeys KeysOf(TableResult table) =>
        _tables.TryGetValue(table, out var keys) ? keys : _tables[table] = new TableKeys(Store);

    /// <summary>Returns the number of suspects that need another recheck.</summary>
    private long Judge(TableResult table, TableKeys keys)
    {
        var open = 0L;
        foreach (var (key, suspect) in keys.Suspects.Entries().Where(it => !it.Value.IsSettled))
        {
            if (suspect.FoundIn < _round || TryCount(table, keys, key, suspect))
                keys.Suspects.Set(key, suspect with { IsSettled = true });
            else
                open++;
        }
        return open;
    }

    private bool TryCount(TableResult table, TableKeys keys, UInt128 key, Suspect suspect)
    {
        var isSteady = _round - suspect.SteadySince >= SteadyRounds;
        if (!isSteady && _round < MaxRounds)
            return false;
        if (!isSteady || keys.HaveAllChanged || keys.Changed.Contains(key))
        {
            table.Changing++;
            return true;
        }
        table.Different++;
        table.Surplus += suspect.IsSurplus ? 1 : 0;
        if (keys.Lines.TryGetValue(key, out var line) && keys.Shown++ < MaxShown)
            table.Lines.Add(line);
        return true;
    }

    /// <param name="FoundIn">The last round in which the key differed. The first reading is round 0.</param>
    /// <param name="SteadySince">The last round that found a side changed.</param>
    private readonly record struct Suspect(int FoundIn, int SteadySince, bool IsSurplus, bool IsSettled);

    private sealed class TableKeys(DigestStore store)
    {
        public DigestMap<Suspect> Suspects { get; } = store.NewMap<Suspect>();

        public DigestMap<bool> Changed { get; } = store.NewMap<bool>();

        public Dictionary<UInt128, string> Lines { get; set; } = [];

        public bool HaveAllChanged { get; set; }

        public long Shown { get; set; }
    }
}
