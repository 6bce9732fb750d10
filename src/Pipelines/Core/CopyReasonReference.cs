namespace Millrace.Pipelines.Core;

/// <summary>Prints the reasons for a copy as docs/reference/copy-reasons.md has them.</summary>
public static class CopyReasonReference
{
    /// <param name="text">Only reasons whose codes contain it.</param>
    public static void Write(TextWriter output, string text = "")
    {
        output.Write("## Codes\n| Code | Clause | To avoid such a copy |\n|---|---|---|\n");
        foreach (var reason in CopyReasons.All.Where(it => it.Code.Contains(text, StringComparison.Ordinal)))
            output.Write($"| `{reason.Code}` | {reason.Clause} | {reason.Advice} |\n");
    }
}
