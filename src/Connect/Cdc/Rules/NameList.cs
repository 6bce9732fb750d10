namespace Millrace.Connect.Cdc.Rules;

/// <summary>Lists names in a message, and counts those beyond the first few.</summary>
internal static class NameList
{
    private const int MaxNames = 20;

    public static string Of(IEnumerable<string> names)
    {
        var all = names.ToList();
        return string.Join(", ", all.Take(MaxNames))
            + (all.Count > MaxNames ? $" and {all.Count - MaxNames} more" : "");
    }

    /// <summary>A name in a command. It has * in the place of what a shell or a list would split.</summary>
    public static string Argument(string name) =>
        CommandOption.PatternOf(name) is var pattern && pattern.Contains('*') ? $"\"{pattern}\"" : name;
}
