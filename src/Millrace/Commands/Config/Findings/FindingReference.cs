namespace Millrace.Commands.Config.Findings;

/// <summary>Prints the findings as docs/reference/findings.md has them.</summary>
internal static class FindingReference
{
    /// <param name="text">Only findings whose codes contain it.</param>
    public static void Write(TextWriter output, string text = "")
    {
        var separator = "";
        foreach (var section in FindingCatalogue.Sections)
        {
            var entries = section.Entries
                .Where(entry => entry.Codes.Any(code => code.Contains(text, StringComparison.Ordinal))).ToList();
            if (entries.Count == 0)
                continue;
            output.Write($"{separator}## {section.Title}\n{section.About}\n\n");
            output.Write("| Code | Meaning | Fix |\n|---|---|---|\n");
            foreach (var entry in entries)
                output.Write($"| `{string.Join("`, `", entry.Codes)}` | {entry.Meaning} | {entry.Fix} |\n");
            separator = "\n";
        }
    }
}
