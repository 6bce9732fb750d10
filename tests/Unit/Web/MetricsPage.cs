using System.Text;
using Millrace.Broker.Metrics;
using Millrace.Web.Metrics;

namespace Millrace.Unit.Web;

/// <summary>The part of docs/operate/metrics.md that says what every metric is, from the catalogue.</summary>
internal static class MetricsPage
{
    private const string Heading = "## Every metric\n";

    private static string Document => Checkout.File("docs", "operate", "metrics.md");

    public static string Written =>
        File.ReadAllText(Document) is var text && text.IndexOf(Heading, StringComparison.Ordinal) is >= 0 and var begin
            ? text[begin..]
            : "";

    public static string Generate()
    {
        var page = new StringBuilder(Heading);
        foreach (var table in MetricCatalogue.Tables)
        {
            page.Append($"\n### {table.Title}\n");
            if (table.Labels.Count > 0)
                page.Append($"Labels: {string.Join(", ", table.Labels.Select(label => $"`{label}`"))}\n");
            page.Append("\n| Metric | Type | Unit | Meaning |\n|---|---|---|---|\n");
            foreach (var (type, name, help) in table)
                page.Append($"| `{name}` | {Lower(type)} | {new Metric(type, name, help).Unit} | {help} |\n");
        }

        return page.ToString();
    }

    public static void Write()
    {
        var text = File.ReadAllText(Document);
        File.WriteAllText(Document, text[..^Written.Length] + Generate());
    }

    private static string Lower(MetricType type) => type.ToString().ToLowerInvariant();
}
