using Millrace.Connect;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Verifying;

namespace Millrace.Unit.Connect.Pipelines;

/// <summary>Comparisons overlap each other and copies. Their times are small numbers here.</summary>
public sealed class VerdictsTests
{
    private readonly RunProgress _progress = new(TimeProvider.System, _ => { });
    private readonly TargetState _state =
        new TargetState().With("a", new(TablePhase.Following)).With("b", new(TablePhase.Following));

    private readonly Verdicts _verdicts;

    public VerdictsTests()
    {
        _verdicts = new Verdicts(_progress, "shop", () => ["target_has_extra_rows:b"]);
        _progress.Show(_state);
    }

    private IEnumerable<string> Wrong => _progress.Summary.Findings.Where(it => it.IsWrong).Select(it => it.Id);

    [Fact]
    public void APassThatBeganBeforeADifferenceWasSeenDoesNotEndIt()
    {
        _verdicts.Take(new("a", 0, BeganAtMs: 20, EndedAtMs: 30) { Differs = true });
        _verdicts.Take(Equal("a", beganAtMs: 10));
        Assert.Equal(["target_differs:a"], Wrong);
        Assert.Equal(0, _progress.Summary.CheckOf("a").EqualAtMs);

        _verdicts.Take(Equal("a", beganAtMs: 40));
        Assert.Empty(Wrong);
        Assert.Equal(40, _progress.Summary.CheckOf("a").EqualAtMs);
    }

    [Fact]
    public void ExtraRowsAreAWarningOnlyUntilTheirTableIsSuspected()
    {
        var verdicts = new Verdicts(_progress, "shop", () => []) { WarnsOfExtraRows = true };
        verdicts.Take(new("a", 0, 1, 2) { Differs = false, HasExtraRows = true });
        Assert.False(Assert.Single(_progress.Summary.Findings).IsWrong);
        Assert.Equal(0, _progress.Summary.CheckOf("a").EqualAtMs);

        _progress.Suspect(["a"]);
        verdicts.Take(new("a", 0, long.MaxValue, long.MaxValue) { Differs = false, HasExtraRows = true });
        verdicts.EndPass("a", long.MaxValue, notCompared: null);
        verdicts.Take(new("a", 0, long.MaxValue, long.MaxValue) { Differs = false, HasExtraRows = true });
        Assert.True(Assert.Single(_progress.Summary.Findings).IsWrong);
    }

    [Fact]
    public void ACopyEndsOnlyItsTablesFindingsAndVoidsEarlierComparisons()
    {
        _verdicts.Take(new("a", 0, 1, 2) { Differs = true, HasExtraRows = true });
        _verdicts.Take(new("b", 0, 1, 2) { Differs = true });

        _progress.Show(_state.Order(["a"], CopyReasons.Requested));
        Assert.Equal(3, Wrong.Count());
        _progress.Show(_state);
        _verdicts.Take(new("a", 0, 3, 4) { Differs = true });
        Assert.Equal(["target_differs:b"], Wrong);

        _progress.Show(_state.Deselect(["b"]));
        Assert.Empty(Wrong);
    }

    [Fact]
    public void ARewindOfTheTargetVoidsOnlyTheComparisonsThatBeganBeforeIt()
    {
        _progress.Update(report => report with { RewoundAtMs = 15 });
        var overlapping = new TableVerdict("a", 0, 10, 20) { Differs = true, HasExtraRows = true, RewoundAtMs = 0 };
        _verdicts.Take(StoredJson.Read<TableVerdict>(StoredJson.Write(overlapping)));
        Assert.Empty(Wrong);

        _verdicts.Take(new("a", 0, 30, 40) { Differs = true, RewoundAtMs = 15, Counts = "a: 2 differ" });
        Assert.Equal(["target_differs:a"], Wrong);
        Assert.Equal("compared a: 2 differ", _progress.Summary.History[^1].Text);
    }

    [Fact]
    public void ATableWithExtraRowsIsEqualOnlyIfThoseAreAccepted()
    {
        _verdicts.Take(Equal("a", beganAtMs: 10) with { HasExtraRows = true });
        _verdicts.Take(Equal("b", beganAtMs: 10) with { HasExtraRows = true });

        Assert.Equal(["a"], _verdicts.WrongTables());
        Assert.Equal((0, 10), (_progress.Summary.CheckOf("a").EqualAtMs, _progress.Summary.CheckOf("b").EqualAtMs));
    }

    [Fact]
    public void ASuspicionEndsByALaterComparisonAndIsWrongIfNoneCanRun()
    {
        _progress.Find(Finding.Wrong("rows_missing", "a", "an update found no row", "resync"));
        _progress.Find(TableCaveats.OfOverlap("shop", "b"));
        _verdicts.Take(Equal("a", beganAtMs: 10));
        _verdicts.GiveUp("b");
        Assert.Equal(["keyless_overlap:b", "rows_missing:a"], Wrong.Order(StringComparer.Ordinal));

        _verdicts.Take(Equal("a", _progress.NowMs));
        _verdicts.Take(Equal("b", _progress.NowMs));
        Assert.Empty(_progress.Summary.Findings);
        Assert.All(_progress.Summary.Checks.Values, check => Assert.Equal(0, check.SuspectedAtMs));
    }

    private static TableVerdict Equal(string table, long beganAtMs) =>
        new(table, 0, beganAtMs, beganAtMs + 100) { Differs = false, HasExtraRows = false };
}
