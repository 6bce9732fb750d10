namespace Millrace.Pipelines.Cutover;

/// <summary>A line of a cutover's report, with the lines that belong to it.</summary>
/// <param name="Kind">Equal for the entries that one example can stand for; null if the entry is always shown.</param>
internal sealed record ReportEntry(string Line, string? Kind = null)
{
    public const int MaxOfKindInFull = 5;
    private const int MaxLinesInFull = 100;

    public IReadOnlyList<string> Details { get; init; } = [];

    public IEnumerable<string> Lines => Details.Prepend(Line);

    /// <summary>Gives each frequent kind one line. Returns null if the report is short, or has no such kind.</summary>
    public static List<string>? Summarize(IReadOnlyList<ReportEntry> entries)
    {
        var frequent = entries.Select(it => it.Kind).OfType<string>().CountBy(kind => kind)
            .Where(it => it.Value > MaxOfKindInFull).ToDictionary();
        if (frequent.Count == 0 || entries.Sum(it => 1 + it.Details.Count) <= MaxLinesInFull)
            return null;
        var lines = new List<string>();
        var shown = new HashSet<string>();
        foreach (var entry in entries)
        {
            if (entry.Kind is null || !frequent.TryGetValue(entry.Kind, out var count))
                lines.AddRange(entry.Lines);
            else if (shown.Add(entry.Kind))
                lines.Add($"{entry.Line} (and {count - 1} more of this kind)");
        }
        return lines;
    }
}
