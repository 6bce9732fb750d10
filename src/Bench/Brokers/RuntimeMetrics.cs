using System.Globalization;
using Millrace.Credentials.Http;

namespace Millrace.Bench.Brokers;

/// <summary>The .NET runtime's metrics, read from a broker's <c>/metrics</c>.</summary>
internal sealed record RuntimeMetrics(double AllocatedBytes, double Collections)
{
    private static readonly HttpClient Http =
        HttpFactory.Unrestricted.Create(new HttpOptions { Timeout = TimeSpan.FromSeconds(10) });

    /// <exception cref="BenchException">The endpoint does not respond, or lacks the metrics.</exception>
    public static RuntimeMetrics Read(Uri metrics)
    {
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, metrics);
            using var response = Http.Send(request);
            using var reader = new StreamReader(response.EnsureSuccessStatusCode().Content.ReadAsStream());
            return Parse(reader.ReadToEnd());
        }
        catch (Exception silent) when (silent is HttpRequestException or TaskCanceledException or FormatException)
        {
            throw new BenchException($"Cannot read runtime metrics from {metrics}: {silent.Message}", silent);
        }
    }

    /// <exception cref="FormatException">A metric is missing.</exception>
    public static RuntimeMetrics Parse(string text) => new(
        Sum(text, "dotnet_gc_heap_total_allocated_bytes_total"), Sum(text, "dotnet_gc_collections_total"));

    /// <summary>The sum over all labels.</summary>
    private static double Sum(string text, string name)
    {
        var values = text.Split('\n')
            .Where(line => line.StartsWith(name, StringComparison.Ordinal)
                && line.Length > name.Length && line[name.Length] is ' ' or '{')
            .Select(line => double.Parse(line[line.LastIndexOf(' ')..], CultureInfo.InvariantCulture))
            .ToList();
        return values.Count > 0 ? values.Sum() : throw new FormatException($"there is no {name}");
    }
}
