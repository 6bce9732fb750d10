using Millrace.Connect.Config;

namespace Millrace.Connect.Sinks;

/// <summary>Some originals have a property of their own for skipping what the target refuses.</summary>
public static class OriginalTolerance
{
    /// <summary>Reads such a property as errors.tolerance=all, unless that is given.</summary>
    /// <param name="properties">The properties to change.</param>
    /// <param name="report">Receives the warning.</param>
    /// <param name="key">The original's property.</param>
    /// <param name="skipping">Its values that skip a record.</param>
    public static void Translate(
        Dictionary<string, string> properties, ConfigReport report, string key, params string[] skipping)
    {
        if (!skipping.Contains(properties.GetValueOrDefault(key, "").Trim(), StringComparer.OrdinalIgnoreCase)
            || !properties.TryAdd(SinkProperties.Tolerance, "all"))
            return;
        properties.Remove(key);
        report.Warn(key, "it is read as errors.tolerance=all, which also skips records that cannot be converted");
    }
}
