using System.Text.RegularExpressions;
using Millrace.Broker.Metrics;
using Millrace.Web.Metrics;

namespace Millrace.Unit.Web;

/// <summary>The catalogue of metrics, and what is written about it.</summary>
public sealed partial class MetricCatalogueTests
{
    private static readonly List<Metric> All = [.. MetricCatalogue.Tables.SelectMany(table => table)];

    /// <summary><c>./dev metrics</c> writes it anew.</summary>
    [Fact]
    public void The_page_is_that_of_the_catalogue()
    {
        if (Environment.GetEnvironmentVariable("MILLRACE_WRITE_METRICS") is { Length: > 0 })
            MetricsPage.Write();
        Assert.Equal(MetricsPage.Generate(), MetricsPage.Written);
    }

    [Fact]
    public void A_name_stands_for_one_metric_and_says_whether_it_counts()
    {
        Assert.Equal(All.Select(metric => metric.Name).Distinct(), All.Select(metric => metric.Name));
        Assert.All(All, metric => Assert.Matches("^[a-z][a-z0-9_]*$", metric.Name));
        Assert.All(All, metric => Assert.Equal(
            metric.Type == MetricType.Counter, metric.Name.EndsWith("_total", StringComparison.Ordinal)));
        Assert.All(All, metric => Assert.EndsWith(".", metric.Help, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("prometheus", "alerts.yml")]
    [InlineData("grafana", "millrace.json")]
    public void What_is_deployed_asks_for_metrics_that_there_are(string folder, string file)
    {
        var named = Names().Matches(File.ReadAllText(Checkout.File("deploy", folder, file)))
            .Select(name => name.Value).Distinct().ToList();
        Assert.True(named.Count > 10);
        Assert.Empty(Unknown(named));
    }

    [Fact]
    public void What_the_page_names_in_the_places_of_others_is_there()
    {
        var rows = File.ReadLines(Checkout.File("docs", "operate", "metrics.md")).TakeWhile(line => line != "## Health")
            .Select(line => line.Split(" | ")).Where(cells => cells.Length == 2).ToList();
        var same = rows.Where(cells => cells[1].StartsWith("the same", StringComparison.Ordinal))
            .SelectMany(cells => cells[0].Split('`').Where((_, i) => i % 2 == 1), (_, name) => $"kafka_{name}")
            .ToList();
        var others = rows.SelectMany(cells => Names().Matches(cells[1]), (_, name) => name.Value);
        Assert.True(same.Count > 10);
        Assert.Empty(Unknown(same.Concat(others)));
    }

    private static IEnumerable<string> Unknown(IEnumerable<string> named) => named
        .Except(All.Select(metric => metric.Name))
        .Except(All.Where(it => it.Type == MetricType.Histogram).Select(metric => metric.Name + "_bucket"));

    [GeneratedRegex(@"\b(kafka|millrace|process|dotnet)_[a-z_]+")]
    private static partial Regex Names();
}
