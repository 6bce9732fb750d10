using Millrace.Base;

namespace Millrace.Unit;

/// <summary>Lets a list of lines stand where somebody tells the operator something.</summary>
internal static class ToldLines
{
    public static void Add(this List<string> lines, Notice notice) => lines.Add(notice.Text);
}
