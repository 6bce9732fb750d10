namespace Millrace.Broker.Metrics;

public enum MetricType
{
    Counter,
    Gauge,
    Histogram,
}

/// <summary>The definition of a metric in the catalogue.</summary>
/// <param name="Type">The metric's type.</param>
/// <param name="Name">The name by Prometheus conventions: snake case, unit last, then _total for a counter.</param>
/// <param name="Help">A one-sentence description.</param>
public sealed record Metric(MetricType Type, string Name, string Help)
{
    private static readonly string[] Units = ["bytes", "seconds"];

    /// <summary>The unit: bytes, seconds, or empty for a count.</summary>
    public string Unit => Units.FirstOrDefault(unit => Name.EndsWith($"_{unit}", StringComparison.Ordinal)
        || Name.EndsWith($"_{unit}_total", StringComparison.Ordinal), "");
}

/// <summary>A metric with its samples, which are read on enumeration.</summary>
public sealed record MetricFamily(Metric Metric, IEnumerable<Sample> Samples);

/// <param name="Labels">The labels that distinguish the sample within its family.</param>
/// <param name="Value">The value in the metric's unit; a histogram uses <paramref name="Histogram"/> instead.</param>
/// <param name="Histogram">Null for other types.</param>
public readonly record struct Sample(Labels Labels, double Value, Histogram? Histogram);

/// <summary>The labels of a row, which all metrics of a table share.</summary>
public sealed class Labels(string[] names, string[] values)
{
    public static readonly Labels None = new([], []);

    /// <summary>The name and value of each label.</summary>
    public IEnumerable<KeyValuePair<string, object?>> Pairs =>
        names.Zip(values, (name, value) => KeyValuePair.Create(name, (object?)value));

    /// <summary>The labels in Prometheus format, without braces: <c>topic="orders",partition="0"</c>.</summary>
    public string Text => field ??= string.Join(',', names.Zip(values, (name, value) => $"{name}=\"{Escape(value)}\""));

    private static string Escape(string value) => value.AsSpan().IndexOfAny('\\', '"', '\n') < 0 ? value : value
        .Replace("\\", "\\\\", StringComparison.Ordinal)
        .Replace("\"", "\\\"", StringComparison.Ordinal)
        .Replace("\n", "\\n", StringComparison.Ordinal);
}
