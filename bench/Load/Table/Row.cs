using Millrace.Bench.Compare;

namespace Millrace.Load.Table;

/// <summary>A line of the table.</summary>
/// <param name="Theirs">The peer's or the baseline's values; null if Millrace was measured alone.</param>
internal sealed record Row(string Workload, Spread Ours, Spread? Theirs)
{
    public const string Header = "| Workload | Millrace | Peer | Ratio (range) | Goal | CPU s/GB, Millrace / peer "
        + "| Millrace's limit |\n|---|---|---|---|---|---|---|";

    /// <summary>The goal for the ratio.</summary>
    public double? AtLeast { get; init; }

    public double? AtMost { get; init; }

    /// <summary>The goal for Millrace's own value, in a row without a peer.</summary>
    public double? ValueAtMost { get; init; }

    public string Cpu { get; init; } = "";

    public string Limit { get; init; } = "";

    /// <summary>One figure of Millrace, which is the first side, and of the second side if there is one.</summary>
    public static Row Of(string workload, IReadOnlyList<Results> sides, string figure) =>
        new(workload, sides[0][figure], sides.ElementAtOrDefault(1)?[figure]);

    /// <summary>A throughput with its CPU time and its limit.</summary>
    public static Row Throughput(string workload, IReadOnlyList<Results> sides, double? nullRate = null) =>
        Of($"{workload}, MB/s", sides, Results.Rate) with
        {
            Cpu = string.Join(" / ", sides.Select(side => Number(side[Results.Cpu].Median))),
            Limit = sides[0].Limit(nullRate, Environment.ProcessorCount),
        };

    public override string ToString()
    {
        var figure = new ComparedFigure(Workload, Ours, Theirs);
        var (ratio, goal) = ("", "");
        if (ValueAtMost is { } limit)
        {
            goal = FormattableString.Invariant($"a value of at most {limit}: {Verdict(Ours.Median > limit)}");
        }
        else if (figure.Ratio is { } value)
        {
            ratio = Number(value)
                + (figure is { RatioMin: { } min, RatioMax: { } max } && min < max
                    ? $" ({Number(min)} to {Number(max)})" : "");
            var verdict = Verdict(value < AtLeast || value > AtMost);
            if ((AtLeast ?? AtMost) is { } bound)
                goal = FormattableString.Invariant($"at {(AtMost is null ? "least" : "most")} {bound}: {verdict}");
        }

        return $"| {Workload} | {Number(Ours.Median)} | {(Theirs is null ? "" : Number(Theirs.Median))} | {ratio} "
            + $"| {goal} | {Cpu} | {Limit} |";
    }

    private static string Verdict(bool isMissed) => isMissed ? "**not met**" : "met";

    private static string Number(double value) => CompareMarkdown.Number(value);
}
