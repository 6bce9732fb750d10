namespace Millrace.Commands.Config.Defaults;

/// <summary>Prints the changed defaults as docs/operate/upgrade.md has them.</summary>
internal static class DefaultReference
{
    /// <param name="text">Only changes whose rows contain it.</param>
    public static void Write(TextWriter output, string text = "")
    {
        output.Write("## Changed defaults\n| Release | Subject | Before | Since | To get the former behaviour |\n");
        output.Write("|---|---|---|---|---|\n");
        var rows = DefaultChanges.All
            .Select(it => $"| {it.Release} | {it.Subject} | {it.Before} | {it.Since} | {it.Former} |\n");
        foreach (var row in rows.Where(it => it.Contains(text, StringComparison.Ordinal)))
            output.Write(row);
    }
}
