using Millrace.Pipelines.Rules;
using Millrace.Pipelines.Rules.Plans;
using Millrace.Pipelines.Targets;

namespace Millrace.Unit.Connect.Pipelines.Rules;

public sealed class RuleStageTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(typeof(RuleStage), typeof(ITarget))]
    [InlineData(typeof(PlannedCopy), typeof(ITableCopy))]
    public void NoDefaultTakesThePlaceOfTheTargetsOwnMember(Type wrapper, Type contract) =>
        Assert.Empty(wrapper.GetInterfaceMap(contract).TargetMethods
            .Where(it => it.DeclaringType != wrapper).Select(it => it.Name));

    [Fact]
    public async Task ARulesTablesCommitBesideThePipelinesState()
    {
        await using var notes = new MemoryTable("");
        var first = new RuleState(notes);
        first.Add<bool>("row_ids").Set("public.t", true);
        var stored = first.Save("""{"own":1}""")!;
        Assert.Null(first.Save(given: null));

        var second = new RuleState(notes);
        var tables = second.Add<bool>("row_ids");
        Assert.Equal("""{"own":1}""", await second.LoadAsync(stored, Token));
        Assert.Equal("public.t", Assert.Single(tables.All).Key);

        // A rule that forgets a table stores that, although the pipeline's own state stays.
        tables.Remove(["public.t"]);
        Assert.Equal("""{"own":1}""", second.Save(given: null));
    }
}
