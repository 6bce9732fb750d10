using Millrace.Schemas.Changes;

namespace Millrace.Streams.Planning;

/// <summary>The settings of a CDC connector that decide how its records encode values, where no schema says so.
/// </summary>
/// <param name="Decimals">decimal.handling.mode.</param>
/// <param name="Times">time.precision.mode.</param>
/// <param name="Bytes">binary.handling.mode.</param>
/// <param name="Placeholder">unavailable.value.placeholder.</param>
public sealed record SourceModes(string Decimals, string Times, string Bytes, string Placeholder)
{
    public static SourceModes Of(IReadOnlyDictionary<string, string> properties)
    {
        var source = properties.GetValueOrDefault("connector.class", "").ToLowerInvariant();
        var isMySql = source.Contains("mysql", StringComparison.Ordinal)
            || source.Contains("mariadb", StringComparison.Ordinal);
        return new SourceModes(
            Mode("decimal.handling.mode") ?? "precise",
            Mode("time.precision.mode") ?? (isMySql ? "adaptive_time_microseconds" : "adaptive"),
            Mode("binary.handling.mode") ?? "bytes",
            properties.GetValueOrDefault("unavailable.value.placeholder") ?? ChangeReader.DefaultPlaceholder);

        string? Mode(string name) => ExactProfile.Effective(properties, name)?.ToLowerInvariant();
    }
}
