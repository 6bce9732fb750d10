using System.Collections.Immutable;

namespace Millrace.Core.Telemetry;

/// <summary>One data point of a client metric.</summary>
/// <param name="Name">The metric's name.</param>
/// <param name="Unit">The unit that the client reports; often empty.</param>
/// <param name="Attributes">The labels that distinguish data points of the same metric.</param>
/// <param name="Value">The measured value.</param>
/// <param name="TimeMs">When the value was measured, in Unix milliseconds.</param>
/// <param name="IsDelta">True if the value counts from the last push rather than from the client's start.</param>
internal sealed record MetricSample(
    string Name, string Unit, ImmutableArray<(string Key, string Value)> Attributes, double Value, long TimeMs,
    bool IsDelta)
{
    private const int Overhead = 64;

    /// <summary>The sample's approximate memory use: the length of its strings plus a fixed overhead.</summary>
    public int Weight =>
        Overhead + Name.Length + Unit.Length
        + Attributes.Sum(attribute => Overhead + attribute.Key.Length + attribute.Value.Length);
}
