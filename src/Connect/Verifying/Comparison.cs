namespace Millrace.Connect.Verifying;

/// <summary>
/// Judges the keys in which a copy differs from its original, while both change. The readers of topics, targets and
/// checksums only find suspects and read them again. Owned by one task.
/// 1. A suspect that is equal in any recheck was a change on its way, and is forgotten.
/// 2. It is a difference only if neither side has changed through <see cref="SteadyRounds"/> rechecks in a row.
/// 3. Any other suspect is counted as changing, and is neither right nor wrong.
/// </summary>
/// <param name="recheck">Waits until the copy has caught up, and updates each suspect.</param>
internal sealed class Comparison(Func<IReadOnlyList<Suspect>, CancellationToken, Task> recheck)
{
    public const string Missing = "is missing in the target";
    public const string Extra = "is not in the source, but the target has it";

    private const int MaxRounds = 6;

    private readonly Dictionary<(TableResult, string), Suspect> _suspects = [];

    public int SteadyRounds { get; init; } = 1;

    /// <summary>How many keys of each table the report names.</summary>
    public int MaxShown { get; init; } = 100;

    public int Count => _suspects.Count;

    /// <summary>Null if no column differs.</summary>
    public static string? DifferenceIn(IEnumerable<string> columns) =>
        columns.ToList() is [_, ..] names ? $"differs in {string.Join(", ", names)}" : null;

    public void Add(Suspect suspect) => _suspects[(suspect.Table, suspect.Id)] = suspect;

    public Suspect? Find(TableResult table, string id) => _suspects.GetValueOrDefault((table, id));

    /// <summary>Judges the suspects so far, and adds them to their tables' results.</summary>
    public async Task SettleAsync(CancellationToken cancellation)
    {
        List<Suspect> open = [.. _suspects.Values];
        for (var round = 1; open.Count > 0; round++)
        {
            await recheck(open, cancellation);
            open.RemoveAll(suspect => TrySettle(suspect, isLastRound: round == MaxRounds));
        }
        _suspects.Clear();
    }

    private bool TrySettle(Suspect suspect, bool isLastRound)
    {
        if (suspect.Difference is null)
            return true;
        suspect.SteadyRounds = suspect.HasChanged ? 0 : suspect.SteadyRounds + 1;
        if (suspect.SteadyRounds < SteadyRounds)
        {
            suspect.Table.Changing += isLastRound ? 1 : 0;
            return isLastRound;
        }
        if (suspect.Table.Different++ < MaxShown)
            suspect.Table.Lines.Add($"{suspect.Subject} {suspect.Difference}");
        return true;
    }
}

/// <summary>A key whose rows differed when they were read.</summary>
/// <param name="subject">Names the key and its table in the report.</param>
internal class Suspect(TableResult table, string id, string subject)
{
    public TableResult Table => table;

    public string Id => id;

    public string Subject => subject;

    /// <summary>How the rows differed at the last read, without their values; null if they were equal.</summary>
    public string? Difference { get; set; }

    /// <summary>Whether a side has changed before the last recheck, which therefore proves nothing.</summary>
    public bool HasChanged { get; set; }

    public int SteadyRounds { get; set; }
}
