using Millrace.Connect.Runtime;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Definitions;

/// <summary>Writes which pairs have each rule in Markdown, for docs/reference/guarantees.md.</summary>
public static class RuleReference
{
    public static void Write(TextWriter output, ConnectorPlugins plugins)
    {
        var pairs = PairsOf(plugins);
        output.WriteLine();
        output.WriteLine("## Rules of each pair");
        output.WriteLine("| Rule | Options | Sources | Targets |");
        output.WriteLine("|---|---|---|---|");
        foreach (var rule in RuleNeeds.All)
        {
            var rows = pairs.Where(rule.Fits).GroupBy(pair => pair.Source.Name)
                .GroupBy(same => ListOf(same, pairs, pair => pair.Target.Limits.Product));
            foreach (var row in rows)
            {
                var sources = ListOf(row.SelectMany(same => same), pairs, pair => $"`{pair.Source.Name}://`");
                var options = string.Join(", ", rule.Options.Select(option => $"`{option}`"));
                output.WriteLine($"| {rule.Name} | {options} | {sources} | {row.Key} |");
            }
        }

        output.WriteLine();
        output.WriteLine("## What each rule needs");
        output.WriteLine("| Rule | The source must have | The target must be able to | A table must have | "
            + "Further needs |");
        output.WriteLine("|---|---|---|---|---|");
        foreach (var rule in RuleNeeds.All)
            output.WriteLine($"| {rule.Name} | {WordsOf<Need.OfSource>(rule)} | {WordsOf<Need.OfTarget>(rule)} | "
                + $"{WordsOf<Need.OfTable>(rule)} | {WordsOf<Need.OfSettings>(rule)} |");
    }

    /// <summary>Every source with every target, and with the topics of a stream.</summary>
    internal static List<TargetProperties> PairsOf(ConnectorPlugins plugins)
    {
        return
        [
            .. from source in UrlsOf(ConnectorType.Source).Select(plugins.SourceOf).DistinctBy(it => it.Name)
               from target in UrlsOf(ConnectorType.Sink).Append(StreamScheme.Address).Select(plugins.TargetOf)
               select new TargetProperties(source, target),
        ];

        IEnumerable<string> UrlsOf(ConnectorType type) => plugins.Installed.Where(it => it.Type == type)
            .SelectMany(it => it.Urls?.Schemes ?? []).Select(scheme => $"{scheme}://");
    }

    private static string WordsOf<T>(RuleNeeds rule)
        where T : Need => string.Join("; ", rule.Needs.OfType<T>().Select(need => need.Words));

    private static string ListOf(
        IEnumerable<TargetProperties> some, List<TargetProperties> all, Func<TargetProperties, string> nameOf)
    {
        var names = some.Select(nameOf).Distinct().ToList();
        return all.Select(nameOf).Except(names).ToList() switch
        {
            [] => "all",
            [var only] => $"all but {only}",
            _ => string.Join(", ", names),
        };
    }
}
