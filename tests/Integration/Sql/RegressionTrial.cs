using System.Text.RegularExpressions;

namespace Millrace.Integration.Sql;

/// <summary>Counts how the engine's results for some expressions compare with PostgreSQL's.</summary>
internal sealed partial class RegressionTrial
{
    private readonly List<Case> _cases = [];

    public double EqualShare => (double)_cases.Count(it => it.IsEqual) / _cases.Count;

    public IEnumerable<string> Unlisted =>
        _cases.Where(it => it.Differs && KnownDifferences.Of(it.Expression) is null).Select(it => $"{it}");

    public async Task RunAsync(ExpressionOracle oracle, string folder, CancellationToken cancellation)
    {
        var expressions = Directory.GetFiles(folder, "*.sql").Order(StringComparer.Ordinal)
            .SelectMany(file => RegressionScripts.ExpressionsOf(File.ReadAllText(file))).Distinct();
        foreach (var expression in expressions)
        {
            // Other errors than those of data are about objects that the scripts would have created.
            if (await oracle.IsInScopeAsync(expression, cancellation)
                && await oracle.TheirsAsync(expression, cancellation) is { State: null or ['2', '2', ..] } theirs)
                _cases.Add(new(expression, ExpressionOracle.Ours(expression), theirs));
        }
    }

    public IEnumerable<string> Report(int examples)
    {
        yield return $"{_cases.Count} expressions: {_cases.Count(it => it.IsEqual)} equal ({EqualShare:P1}), "
            + $"{_cases.Count(it => it.IsRefused)} refused, {_cases.Count(it => it.Differs)} differ";
        yield return $"{_cases.Count(it => it.IsEqual && it.Theirs.State is not null)} of the equal ones are errors, "
            + $"and {_cases.Count(it => it.IsRefused && it.Theirs.State is not null)} of the refused ones have "
            + "another error in PostgreSQL";
        var groups = _cases.Where(it => !it.IsEqual).GroupBy(it => it.IsRefused
            ? $"refused: {Particulars().Replace(it.Ours.Message!, "")}"
            : $"differ: {KnownDifferences.Of(it.Expression) ?? "UNLISTED"}");
        foreach (var group in groups.OrderBy(it => it.Key[0]).ThenByDescending(it => it.Count()))
        {
            yield return $"{group.Count(),4} {group.Key}";
            foreach (var example in group.Take(examples))
                yield return $"       {example}";
        }
    }

    /// <summary>What a message says about one value, and not about the cause.</summary>
    [GeneratedRegex(@": .*|\(.*\)", RegexOptions.Singleline)]
    private static partial Regex Particulars();

    private sealed record Case(string Expression, Outcome Ours, Outcome Theirs)
    {
        /// <summary>Both have the same text and type, or the same SQLSTATE.</summary>
        public bool IsEqual => Theirs.State is null ? Ours == Theirs : Ours.State == Theirs.State;

        public bool IsRefused => !IsEqual && Ours.State is not null;

        public bool Differs => !IsEqual && Ours.State is null;

        public override string ToString() =>
            $"{Expression} is {Ours}, and in PostgreSQL {Theirs}".ReplaceLineEndings(@"\n");
    }
}
