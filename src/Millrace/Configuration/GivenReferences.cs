using Millrace.Connect.Config;

namespace Millrace.Configuration;

/// <summary>Resolves the <see cref="ConfigReferences"/> of a given value, and reports what goes wrong.</summary>
internal static class GivenReferences
{
    /// <summary>The values, whose references may name the providers that they or the host's settings declare.</summary>
    public static List<GivenValue> WithProviders(
        this IReadOnlyCollection<GivenValue> values, IEnumerable<GivenValue>? host = null)
    {
        var references = new ConfigReferences((host ?? []).Concat(values).Select(value => (value.Key, value.Text)));
        return [.. values.Select(value => value with { References = references })];
    }

    /// <summary>The text with its references resolved; null, and a problem, if one cannot be resolved.</summary>
    public static string? Resolve(this GivenValue value, SettingsReport report)
    {
        try
        {
            var text = value.References.Resolve(value.Key, value.Text);
            ReportReferencedLines(value, report);
            return text;
        }
        catch (ConfigException wrong)
        {
            var cause = wrong.Key == value.Key ? wrong.Remedy : wrong.Message;
            report.Problems.Add($"{value.Origin}: {value.ShownKey}: {cause}");
            return null;
        }
    }

    /// <summary>Adds the warnings about each line that a <c>${file:PATH:KEY}</c> names, such as a repeated key.
    /// </summary>
    private static void ReportReferencedLines(GivenValue value, SettingsReport report)
    {
        foreach (var (_, _, path, key) in ConfigReferences.In(value.Text).Where(value.References.NamesLine))
        {
            var file = new SettingsReport();
            SettingsFile.OfProperties(path, PropertiesFile.Read(path), file);
            report.Warnings.AddRange(
                file.Warnings.Where(line => line.Contains($": {key}: ", StringComparison.Ordinal)));
        }
    }
}
