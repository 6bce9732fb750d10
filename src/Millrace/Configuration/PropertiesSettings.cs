using Millrace.Base.Config;

namespace Millrace.Configuration;

/// <summary>
/// Reads a .properties file, and reports lines that Java's rules parse in a surprising way. No message contains a
/// value.
/// </summary>
internal static class PropertiesSettings
{
    public static List<GivenValue> Read(string path, string text, SettingsReport report)
    {
        var values = new List<GivenValue>();
        var lines = new Dictionary<string, int>();
        foreach (var line in JavaProperties.Read(text))
        {
            var value = new GivenValue(line.Key, line.Value, $"{path}:{line.Line}") { Trimmed = line.Trimmed };
            if (!line.HasSeparator && !line.Key.Contains('.') && line.Value.Length == 0
                && values is [.., { IsSecret: true } secret])
            {
                report.Problems.Add($"{value.Origin}: the line has no '='; if it is a part of {secret.Key}, join the "
                    + "two lines");
                continue;
            }

            if (line.Error is { } error)
                report.Problems.Add($"{value.Origin}: {value.ShownKey}: {error}");
            else
                Check(line, value, report);
            if (lines.TryGetValue(line.Key, out var earlier))
                report.Warn(value, $"is given twice, also in line {earlier}; the last value counts");
            lines[line.Key] = line.Line;
            values.Add(value);
        }

        return values;
    }

    private static void Check(PropertyLine line, GivenValue value, SettingsReport report)
    {
        if (line.UncontinuedLine is { } number)
            report.Warn(value, $"line {number} has white space after its backslash, so it is not continued");
        if (line.HasDroppedBackslash || line.Value.AsSpan().ContainsAny("\t\r\f"))
            report.Warn(value, @"a single backslash starts an escape and is dropped; write \\ for a backslash");
        if (line.Trimmed.Length > 0 && value.IsSecret)
            report.Warn(value, @"the white space after the value is ignored; write \u0020 for a space that belongs");
        if (line.Value.Contains(" #", StringComparison.Ordinal) || line.Value.Contains("\t#", StringComparison.Ordinal))
            report.Warn(value, "# and the text after it are part of the value; put a comment on a line of its own");
    }
}
