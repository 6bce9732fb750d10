using Millrace.Pipelines.Core;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Targets;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class CopyStrategyTests
{
    private const string ForReaders = "so that readers see whole transactions";

    private static readonly CopyStrategy Postgres =
        new(new TargetAbilities { CopiesAtomically = true, RollsBack = true, ComparesRows = true });
    private static readonly CopyStrategy MySql = new(new TargetAbilities { RollsBack = true, ComparesRows = true });
    private static readonly CopyStrategy Store = new(new TargetAbilities());
    private static readonly CopyStrategy History = new(new TargetAbilities { KeepsHistory = true });

    private static readonly BegunCopy Repair = new() { RunsBesideWrites = true, SparesOthers = true };
    private static readonly BegunCopy OfAddedTable = Repair with { AreOthersAtView = true };

    [Fact]
    public void TheOthersContinueBesideAnAddedTable()
    {
        Assert.Equal(OtherTables.Continue, Postgres.OthersDuring(OfAddedTable));
        Assert.Equal(OtherTables.Continue, Store.OthersDuring(OfAddedTable with { HasArchives = true }));
    }

    [Fact]
    public void TheOthersWaitWhereTheTargetTakesNoChangesBesideTheCopy()
    {
        Assert.Contains("takes no changes", History.OthersDuring(OfAddedTable).Standstill);
        var alone = OfAddedTable with { RunsBesideWrites = false };
        Assert.Contains("takes no changes", MySql.OthersDuring(alone).Standstill);
    }

    [Fact]
    public void TheOthersDoNotThwartACopyTwice() => Assert.Contains(
        "interrupted the previous attempt", (Store with { WasThwarted = true }).OthersDuring(OfAddedTable).Standstill);

    [Fact]
    public void TheOthersPassARepairOnlyOnRequest()
    {
        Assert.Equal($"{ForReaders}. With --flow-during-copy they continue", Store.OthersDuring(Repair).Standstill);
        Assert.Equal(OtherTables.CatchUp, Flowing(Store).OthersDuring(Repair));
    }

    [Fact]
    public void TheOptionIsNotAdvisedWhereItHasNoEffect()
    {
        foreach (var copy in new[] { Repair with { HasArchives = true }, Repair with { SparesOthers = false } })
        {
            Assert.Equal(ForReaders, Postgres.OthersDuring(copy).Standstill);
            Assert.Equal(ForReaders, Flowing(Postgres).OthersDuring(copy).Standstill);
        }
    }

    [Fact]
    public void ADatabaseWhoseDdlCommitsWaitsForACopyThatKeepsTheUsersRows()
    {
        var copy = Repair with { KeepsUsersRows = true };

        Assert.Equal(ForReaders, Flowing(MySql).OthersDuring(copy).Standstill);
        Assert.Equal(OtherTables.CatchUp, Flowing(Postgres).OthersDuring(copy));
        Assert.Equal(OtherTables.CatchUp, Flowing(Store).OthersDuring(copy));
    }

    [Fact]
    public void AnAtomicCopyIsNeitherDividedNorConcurrent()
    {
        var atomic = Flowing(Postgres) with { IsAtomic = true, LimitsSnapshotAge = true };

        Assert.False(atomic.MayDivide);
        Assert.Equal(ForReaders, atomic.OthersDuring(OfAddedTable).Standstill);
    }

    [Fact]
    public void AMigrationThatAwaitsItsRowsIsAtomicUnlessItsTableKeepsDeletedOnes()
    {
        var plan = new CopyPlan(new TargetState { HasCopied = true });

        Assert.True(CopyStrategy.NeedsAtomicCopy(plan, isAwaited: true));
        Assert.False(CopyStrategy.NeedsAtomicCopy(plan, isAwaited: false));
        Assert.True(CopyStrategy.MayFitOneTransaction(new DeletionRule(), hasKeptRows: false));
        Assert.False(CopyStrategy.MayFitOneTransaction(new DeletionRule(), hasKeptRows: true));
    }

    [Fact]
    public void AHistoryIsDividedOnlyOnRequest()
    {
        Assert.False(History.MayDivide);
        Assert.True((History with { LimitsSnapshotAge = true }).MayDivide);
    }

    [Theory]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    [InlineData(false, false, false)]
    public void ALoadThatWouldRestartIsDividedEarlyUnlessItSharesItsView(bool restarts, bool isShared, bool expected) =>
        Assert.Equal(expected, Store.DividesEarly(restarts, isShared));

    [Fact]
    public void ATargetWithChecksumsReadsWholeTablesOnlyIfItLacksThem()
    {
        var repair = new TargetState { HasCopied = true }.With("a", new(TablePhase.Stale) { WasComplete = true });

        Assert.False(Postgres.ReadsWholeTables(repair));
        Assert.True(Postgres.ReadsWholeTables(repair.Order(["b"], CopyReasons.NewTable)));
        Assert.True(Store.ReadsWholeTables(repair));
    }

    private static CopyStrategy Flowing(CopyStrategy strategy) => strategy with { FlowsDuringCopy = true };
}
