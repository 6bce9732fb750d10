using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;
using Millrace.Pipelines.Topics;
using Millrace.Schemas.Tables;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class CheapestStepTests
{
    private const Alterations Warehouse = Alterations.OfColumns | Alterations.FillColumn;

    private static readonly ColumnDefinition Id = new(1, "id", "integer");
    private static readonly ColumnDefinition Note = new(2, "note", "character varying(5)") { NotNull = true };
    private static readonly ColumnDefinition Added = new(3, "n", "integer");
    private static readonly ColumnDefinition Constant = Added with { IsFilled = true, Fill = "7", FillJson = "7" };
    private static readonly TableDefinition Table = new("s", "t", [Id, Note], ["id"]);
    private static readonly ColumnDefinition Pin = Note with { Name = "pin", IsMasked = true };
    private static readonly TableDefinition Masked = Table with { Columns = [Id, Pin] };

    private static readonly Dictionary<string, Migration> Migrations = new()
    {
        ["set default"] = To(Id, Note with { Default = "'a'" }),
        ["add partition"] = To(Table with { PartitionKey = "PARTITION BY HASH (id) PARTITIONS 2" }),
        ["add column"] = To(Id, Note, Added),
        ["add constant"] = To(Id, Note, Constant),
        ["add unknown"] = To(Id, Note, Constant with { FillJson = null }),
        ["add volatile"] = To(Id, Note, Added with { IsRewritten = true }),
        ["add masked"] = To(Id, Note, Added with { IsMasked = true }),
        ["add cascade"] = To(Id, Note, Constant) with { Product = "MySQL", Statement = "... ON DELETE SET NULL" },
        ["rename to mask"] = To(Id, Pin),
        ["rename to show"] = To(Table) with { Before = Masked },
        ["rename masked"] = To(Id, Pin with { Name = "hashed" }) with { Before = Masked },
        ["remask by name"] = To(Masked with { Name = "u" }) with { Before = Masked },
        ["add by a mask"] = To(Id, Pin, Added) with { Before = Masked },
        ["add key"] = To(Table with { Columns = [Id, Note, Constant], Key = ["id", "n"] }),
        ["allow null"] = To(Id, Note with { NotNull = false }),
        ["widen"] = To(Id, Note with { Type = "text" }),
        ["retype"] = To(Id, Note with { Type = "citext" }),
        ["rename column"] = To(Id, Note with { Name = "remark" }),
        ["rename key"] = To(Table with { Columns = [Id with { Name = "nr" }, Note], Key = ["nr"] }),
        ["rename table"] = To(Table with { Name = "u" }),
        ["mask by name"] = To(Table with { Name = "u", Columns = [Id, Note with { IsMasked = true }] }),
        ["unmask by name"] =
            new("PostgreSQL", Table with { Name = "u", Columns = [Id, Note with { IsMasked = true }] }, Table),
        ["show by name"] = new("MySQL", Table with { Name = "u", Columns = [Id] }, Table),
        ["create table"] = new("PostgreSQL", null, Table),
        ["drop column"] = To(Id),
        ["drop and add"] = To(Id, Constant),
        ["drop partition"] = To(Table) with { RemovedRows = "partition p" },
        ["empty partition"] = To(Table) with { RemovedRows = "rows of TRUNCATE PARTITION" },
        ["drop table"] = new("PostgreSQL", Table, null),
    };

    [Theory]
    //                              same    other   events  history SQL     warehouse cache
    [InlineData("set default", "    Nothing Nothing Nothing Nothing Nothing Nothing   Nothing")]
    [InlineData("add partition", "  Nothing Nothing Nothing Nothing Nothing Nothing   Nothing")]
    [InlineData("add column", "     Alter   Alter   Alter   Alter   Alter   Alter     Alter")]
    [InlineData("add constant", "   Fill    Copy    Copy    Copy    Fill    Fill      Copy")]
    [InlineData("add unknown", "    Fill    Copy    Copy    Copy    Copy    Copy      Copy")]
    [InlineData("add volatile", "   Copy    Copy    Copy    Copy    Copy    Copy      Copy")]
    [InlineData("add key", "        Copy    Copy    Copy    Copy    Copy    Copy      Copy")]
    [InlineData("allow null", "     Alter   Alter   Alter   Alter   Alter   Alter     Alter")]
    [InlineData("widen", "          Alter   Alter   Copy    Alter   Alter   Alter     Alter")]
    [InlineData("retype", "         Alter   Alter   Copy    Alter   Copy    Copy      Copy")]
    [InlineData("rename column", "  Alter   Alter   Copy    Alter   Alter   Alter     Copy")]
    [InlineData("rename key", "     Alter   Alter   Copy    Alter   Alter   Copy      Copy")]
    [InlineData("rename table", "   Alter   Alter   Alter   Copy    Alter   Copy      Copy")]
    [InlineData("mask by name", "   Copy    Copy    Copy    Copy    Copy    Copy      Copy")]
    [InlineData("unmask by name", " Copy    Copy    Copy    Copy    Copy    Copy      Copy")]
    [InlineData("remask by name", " Copy    Copy    Copy    Copy    Copy    Copy      Copy")]
    [InlineData("rename to mask", " Copy    Copy    Copy    Copy    Copy    Copy      Copy")]
    [InlineData("rename to show", " Copy    Copy    Copy    Copy    Copy    Copy      Copy")]
    [InlineData("rename masked", "  Copy    Copy    Copy    Copy    Copy    Copy      Copy")]
    [InlineData("add by a mask", "  Alter   Alter   Alter   Alter   Alter   Alter     Alter")]
    [InlineData("show by name", "   Copy    Copy    Copy    Copy    Copy    Copy      Copy")]
    [InlineData("create table", "   Alter   Copy    Alter   Alter   Copy    Copy      Copy")]
    [InlineData("drop column", "    Alter   Alter   Copy    Alter   Alter   Alter     Copy")]
    [InlineData("drop partition", " Alter   Copy    Copy    Copy    Copy    Copy      Copy")]
    public void ATargetCopiesOnlyWhatItCannotDerive(string migration, string steps)
    {
        Alterations[] targets =
        [
            FollowedAlterations.OfSameProduct, FollowedAlterations.OfOtherProduct, FollowedAlterations.OfEventTables,
            FollowedAlterations.OfHistory,
            FollowedAlterations.OfSql, Warehouse, Alterations.Extensions,
        ];

        Assert.Equal(Parse(steps), targets.Select(it => CheapestStep.For(Migrations[migration].Changes, it).Step));
    }

    [Theory]
    //                               default allow keep    job     guarded archive
    [InlineData("drop column", "     Nothing Alter Nothing Stop    Alter   Nothing")]
    [InlineData("drop and add", "    Fill    Fill  Fill    Stop    Fill    Copy")]
    [InlineData("drop partition", "  Stop    Copy  Nothing Copy    Nothing Stop")]
    [InlineData("empty partition", " Copy    Copy  Copy    Copy    Copy    Copy")]
    [InlineData("drop table", "      Nothing Alter Nothing Nothing Stop    Nothing")]
    public void EachKindOfDropHasItsPolicy(string migration, string steps)
    {
        DeletionRule[] rules =
        [
            new(),
            new() { AllowsDrops = true },
            new() { KeepsDropped = true },
            new() { KeepsDropped = true, Policies = new(Column: Verdict.Ask, Partition: Verdict.Delete) },
            new() { AllowsDrops = true, Policies = new(Table: Verdict.Ask, Partition: Verdict.Keep) },
            new() { SkipsDeletes = true },
        ];

        Assert.Equal(
            Parse(steps), rules.Select(it => CheapestStep.For(Migrations[migration].Changes, Warehouse, it).Step));
    }

    /// <summary>A copy comes "after" the target's own statements, or "instead" of them.</summary>
    [Theory]
    //                             same    other   events
    [InlineData("add column", "    -       -       -")]
    [InlineData("add constant", "  -       after   after")]
    [InlineData("add volatile", "  after   after   after")]
    [InlineData("set default", "   -       after   -")]
    [InlineData("widen", "         -       instead after")]
    [InlineData("add key", "       instead instead after")]
    [InlineData("rename column", " -       -       after")]
    [InlineData("rename to mask", "after   after   after")]
    [InlineData("rename table", "  -       -       -")]
    [InlineData("create table", "  -       instead -")]
    [InlineData("drop table", "    -       -       -")]
    public void ARelationalTargetCopiesWhatItsStatementsLack(string name, string copies)
    {
        var found =
            from origin in Enum.GetValues<DefinitionOrigin>()
            let target = new RelationalFacts(origin)
            select CheapestStep.ObstacleOf(Migrations[name], target) is not null ? "instead"
                : CheapestStep.CopyReasonAfter(Migrations[name], target) is not null ? "after" : "-";

        Assert.Equal(copies.Split(' ', StringSplitOptions.RemoveEmptyEntries), found.ToArray());
    }

    [Theory]
    [InlineData("add constant", false)]
    [InlineData("set default", false)]
    [InlineData("rename key", false)]
    [InlineData("rename column", true)]
    [InlineData("widen", true)]
    [InlineData("drop column", true)]
    [InlineData("rename table", true)]
    public void AFilterNeedsACopyOnlyForItsColumnsAndItsTablesName(string name, bool expected) =>
        Assert.Equal(expected, CheapestStep.ConcernsRules(Migrations[name], hasRule: true, it => it == Note.Name));

    [Theory]
    [InlineData("Fill", "add constant, widen, rename column, rename table, drop column, drop and add")]
    [InlineData("Copy", "add unknown, add volatile, add masked, add cascade, add key, retype")]
    [InlineData("Copy", "rename key, rename to mask, drop partition")]
    public void ATopicIsRefilledFromItsOwnEventsWhereTheyGiveTheRows(string step, string names)
    {
        foreach (var migration in names.Split(", ").Select(name => Migrations[name]))
        {
            Assert.Equal(step, $"{CheapestStep.ForTopic(migration with { IsBackfilled = true }).Step}");
            Assert.Equal(TargetStep.Nothing, CheapestStep.ForTopic(migration).Step);
        }
    }

    [Theory]
    [InlineData("create table, add column, set default", 0)]
    [InlineData("create table, add constant, rename column", 2)]
    [InlineData("add constant", null)]
    [InlineData("create table, drop partition, add constant", null)]
    [InlineData("create table, drop table, create table, add constant", null)]
    public void ATopicStaysWholeWhileItsRowsCanBeDerived(string history, int? reshapes)
    {
        var topics = new WholeTopics();
        foreach (var name in history.Split(", "))
            topics.Follow(Migrations[name], new JournalTable("s.t", "s", "t", "topic"), isNewTopic: true);

        Assert.Equal(reshapes, topics.Find("topic")?.Reshapes);
    }

    private static IEnumerable<TargetStep> Parse(string steps) =>
        steps.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Enum.Parse<TargetStep>);

    private static Migration To(params ColumnDefinition[] columns) => To(Table with { Columns = columns });

    private static Migration To(TableDefinition after) => new("PostgreSQL", Table, after);
}
