using Millrace.Base.Config;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class StoreConsentTests
{
    /// <summary>The verdicts are for a column or table, a partition, kept data in the way, and a renamed table.
    /// </summary>
    [Theory]
    [InlineData("default", "", "Keep Ask Ask Delete")]
    [InlineData("false", "", "Ask Ask Ask Delete")]
    [InlineData("true", "", "Delete Delete Delete Delete")]
    [InlineData(null, "", "Keep Keep Keep Keep")]
    [InlineData("default", "0.3", "Keep Keep Keep Keep")]
    [InlineData("false", "0.3", "Ask Ask Ask Keep")]
    [InlineData("false", "keep", "Keep Keep Ask Delete")]
    [InlineData("true", "keep", "Keep Keep Ask Delete")]
    [InlineData("default", "archive", "Keep Ask Ask Keep")]
    public void OneRuleDecidesWhatIsDeleted(string? drops, string other, string verdicts)
    {
        var sink = new Dictionary<string, string>();
        if (drops is not null)
            sink["pipeline.drops"] = drops;
        var rule = new DeletionRule
        {
            AllowsDrops = new PipelineSettings(sink).AllowsDrops,
            PredatesDrops = new PipelineSettings(sink).PredatesDrops,
            KeepsDropped = other == "keep",
            SkipsDeletes = other == "archive",
            Defaults = Compatibility.Find(other) ?? Compatibility.Current,
        };
        Removal[] drop = [Removal.DroppedTable, Removal.DroppedPartition, Removal.KeptData, Removal.RenamedTable];

        Assert.Equal(verdicts, string.Join(' ', drop.Select(rule.Decide)));
        Assert.Equal(Verdict.Keep, rule.Decide(Removal.ForeignData));
        Assert.Equal(Verdict.Keep, (rule with { SkipsDeletes = true }).Decide(Removal.ExtraRows));
    }

    [Fact]
    public void APartitionCountsAsDroppedUnlessAMigrationAccountsForIt()
    {
        var table = new TableDefinition("s", "t", [], []);
        var known = KnownColumns.Of(With("PARTITION p0 VALUES IN (0), PARTITION `p 1` VALUES IN (1)"));
        var later = With("PARTITION p2 VALUES IN (1)");
        var split = new Migration("MySQL", table, table)
        {
            Statement = "ALTER TABLE t REORGANIZE PARTITION `p 1` INTO (PARTITION p2 VALUES IN (1))",
        };

        Assert.Equal(["p0", "p 1"], known.PartitionsDroppedIn(later, []));
        Assert.Equal(["p0"], known.PartitionsDroppedIn(later, [split]));
        Assert.Empty(known.PartitionsDroppedIn(table, []));
        Assert.NotNull(TablePartitions.DroppedBy(split with { RemovedRows = "rows of DROP PARTITION" }));
        Assert.Null(TablePartitions.DroppedBy(split with { RemovedRows = "rows of TRUNCATE PARTITION" }));

        TableDefinition With(string list) => table with { PartitionKey = $"PARTITION BY LIST (n) ({list})" };
    }

    [Fact]
    public void AColumnCountsAsDroppedUnlessItsIdOrAMigrationShowsARename()
    {
        var before = new TableDefinition("s", "t", [new(1, "a", "int"), new(2, "b", "int")], []) { Id = "7" };
        var after = before with { Columns = [new(1, "c", "int")] };
        var known = KnownColumns.Of(before);

        Assert.Equal(["b"], known.DroppedIn(after, []));
        Assert.Equal(["a", "b"], known.DroppedIn(after with { Id = null }, []));
        Assert.Equal(["b"], known.DroppedIn(after with { Id = null }, [new Migration("MySQL", before, after)]));
        Assert.Empty(known.DroppedIn(after, [new Migration("MySQL", null, after)]));
    }
}
