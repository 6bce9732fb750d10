using Millrace.Streams.Sources;

namespace Millrace.Unit.Streams;

/// <summary>What a source fills, cancels and stops. A fingerprint is a view's letter and a version.</summary>
public sealed class FillPlanTests
{
    [Fact]
    public void ViewsThatReadEachOtherOrShareAReplacementAreFilledTogether()
    {
        var plan = Plan(
            [View("a1"), View("b1"), View("c1", "ab"), Replaced("d2"), Replaced("e2"), View("f1")], "d1 e1");

        Assert.Equal(["abc", "de", "f"], Started(plan));
        Assert.Empty(plan.Stop);
    }

    [Fact]
    public void ANewViewWaitsForTheFillOfItsInput()
    {
        var plan = Plan([View("a1"), View("b1", "a"), View("c1")], "", "a1");

        Assert.Equal(["c"], Started(plan));
        Assert.Empty(plan.Cancel);
    }

    [Fact]
    public void AFillWhoseInputHasStoppedBeginsAgainWithIt()
    {
        var plan = Plan([View("a1"), View("b1", "a")], "", "b1");

        Assert.Single(plan.Cancel);
        Assert.Equal(["ab"], Started(plan));
    }

    [Fact]
    public void AFailureBlocksOnlyTheDependents()
    {
        var plan = Plan([View("a1"), View("b2", "a") with { Obstacle = Obstacle.Failed }, View("c1", "b")], "b1");

        Assert.Equal(["a"], Started(plan));
        Assert.Equal(["b"], plan.Stop);
        Assert.Equal(["b", "c"], plan.Blocked.Order(StringComparer.Ordinal));
    }

    [Fact]
    public void AFailedReplacementSwapsAndStopsNothing()
    {
        var plan = Plan([Replaced("a2"), Replaced("b2") with { Obstacle = Obstacle.Failed }], "a1 b1");

        Assert.Empty(plan.Start);
        Assert.Empty(plan.Stop);
    }

    private static WantedView View(string fingerprint, string inputs = "") =>
        new(fingerprint[..1], fingerprint, [.. inputs.Select(id => $"{id}")]);

    private static WantedView Replaced(string fingerprint) => View(fingerprint) with { Replacements = ["r"] };

    private static FillPlan Plan(WantedView[] wanted, string live, params string[] fills) => new(wanted,
        live.Split(' ', StringSplitOptions.RemoveEmptyEntries).ToDictionary(it => it[..1]),
        [.. fills.Select(fill => fill.Split(' ').ToHashSet())]);

    private static IEnumerable<string> Started(FillPlan plan) =>
        plan.Start.Select(group => string.Concat(group.Select(view => view.Id)));
}
