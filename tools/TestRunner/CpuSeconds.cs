using System.Globalization;

namespace Millrace.TestRunner;

/// <summary>The CPU seconds of tests, by which the sets and areas are chosen.</summary>
internal static class CpuSeconds
{
    public const string RecordedFile = "tests/cpu-seconds.txt";

    private const string MeasuredFile = "tests/obj/cpu-seconds.txt";

    /// <summary>Cheaper tests are not recorded. There are thousands, and together they take little time.</summary>
    private const double MinSeconds = 0.5;

    public static void Remember(IEnumerable<KeyValuePair<Test, double>> measured) =>
        File.AppendAllLines(MeasuredFile, measured.Select(entry => Line(entry.Key, entry.Value)));

    /// <summary>Moves what the runs in this checkout have measured into the committed file.</summary>
    public static void Record(Catalog catalog)
    {
        var recorded = File.ReadAllLines(RecordedFile);
        var seconds = Parse([.. recorded, .. File.Exists(MeasuredFile) ? File.ReadLines(MeasuredFile) : []]);
        var lines = catalog.Tests.Where(test => seconds.GetValueOrDefault(test) >= MinSeconds)
            .OrderBy(test => test.ToString(), StringComparer.Ordinal).Select(test => Line(test, seconds[test]));
        File.WriteAllLines(RecordedFile, [.. recorded.Where(IsComment), .. lines]);
        File.Delete(MeasuredFile);
    }

    public static IEnumerable<string> Table(Catalog catalog)
    {
        var seconds = Parse(File.ReadLines(RecordedFile));
        yield return $"{"",-20} {"Methods",7} {"CPU seconds",12}";
        foreach (var part in (Part[])[catalog.Short, catalog.More, .. catalog.Areas])
            yield return $"{part.Name,-20} {part.Tests.Count,7} {part.Tests.Sum(seconds.GetValueOrDefault),12:F0}";
    }

    private static bool IsComment(string line) => line.StartsWith('#');

    private static string Line(Test test, double seconds) => $"{seconds,6:F1} {test}";

    private static Dictionary<Test, double> Parse(IEnumerable<string> lines)
    {
        var latest = new Dictionary<Test, double>();
        foreach (var line in lines.Where(line => !IsComment(line)))
        {
            if (line.Trim().Split(' ', 2) is [var seconds, var test])
                latest[Test.Parse(test)] = double.Parse(seconds, CultureInfo.InvariantCulture);
        }
        return latest;
    }
}
