using System.Text;
using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Pipelines;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Status;
using Millrace.Web.Tracing;

namespace Millrace.Unit.Web;

public sealed class TracingTests
{
    private static readonly JournalPosition Goal = new(Guid.Empty, 10, "{}") { Era = 1 };
    private static readonly Reader Target = new(ReaderState.Target, "shop") { Position = Goal };

    [Fact]
    public void OnlyAPositionOfTheSameHistoryPassesAGoal()
    {
        JournalPosition?[] behind =
            [null, Goal with { Offset = 9 }, Goal with { Journal = Guid.AllBitsSet }, Goal with { Era = 0 }];

        Assert.True(Target.ProgressTo(Goal).IsDone);
        Assert.All(behind, at => Assert.False((Target with { Position = at }).ProgressTo(Goal).IsDone));
    }

    [Theory]
    [InlineData(5, 0, 5, "done")]
    [InlineData(0, 0, 0, "done")]
    [InlineData(4, 0, 5, null)]
    [InlineData(1, 4, 5, "waiting")]
    [InlineData(1, 5, 5, "unknown")]
    public void DeletedRecordsDoNotCountAsRead(long offset, long start, long goal, string? state) =>
        Assert.Equal(state, Reader.Compare(offset, start, goal)?.State);

    [Theory]
    [InlineData("Following", "following", "done")]
    [InlineData("Following", "waiting", "waiting")]
    [InlineData("Following", "set_aside", "refused")]
    [InlineData("Following", "not_followed", "refused")]
    [InlineData("Copying", "following", "waiting")]
    [InlineData("Starting", "following", "waiting")]
    [InlineData("Retrying", "following", "waiting")]
    [InlineData("Failed", "following", "refused")]
    public void APositionCountsOnlyForAFollowedTable(string phase, string table, string state)
    {
        var run = new RunReport { Phase = Enum.Parse<RunPhase>(phase), HasCopied = true };
        var obstacle = JournalReaders.ObstacleOf(run, [new PipelineTable("t", null) { State = table }]);

        Assert.Equal(state, (Target with { Obstacle = obstacle }).Judge(Verdict.Done, isOfRow: true).State);
    }

    [Theory]
    [InlineData("paused", "done", "done")]
    [InlineData("wrong", "unknown", "unknown")]
    [InlineData("accepted", "unknown", "done")]
    [InlineData("filter", "filtered", "done")]
    public void AUsersChoiceEndsNoWaitButShowsInATrace(string fact, string ofTrace, string ofWait)
    {
        var wrong = Finding.Wrong("rows_missing", "t", "rows are missing", "copy them");
        var reader = fact switch
        {
            "paused" => Target with { Stop = Verdict.Waiting("it is paused") },
            "filter" => Target with { Exemption = new Verdict(ReaderState.Filtered, null) },
            _ => Target with { Findings = [wrong with { IsAccepted = fact == "accepted" }] },
        };

        Assert.Equal(ofTrace, reader.Judge(Verdict.Done, isOfRow: true).State);
        Assert.Equal(ofWait, reader.Judge(Verdict.Done, isOfRow: false).State);
        Assert.Equal("waiting", reader.Judge(Verdict.Waiting("it is behind"), isOfRow: false).State);
    }

    [Fact]
    public void AMigrationInPartsEndsNoWaitButAnotherWrongResultDoes()
    {
        var inParts = Millrace.Pipelines.Targets.HalfMigration.Of("t");
        var lasting = Finding.Wrong("rows_missing", "t", "rows are missing", "copy them");

        Assert.Equal("waiting", (Target with { Findings = [inParts] }).Judge(Verdict.Done, isOfRow: false).State);
        Assert.Equal(
            "unknown", (Target with { Findings = [inParts, lasting] }).Judge(Verdict.Done, isOfRow: false).State);
    }

    [Theory]
    [InlineData("""{"id":7}""", "7", true)]
    [InlineData("""{"id":70}""", "7", false)]
    [InlineData("""{"schema":{},"payload":{"a":7,"b":"x=1"}}""", "7 x=1", true)]
    [InlineData("""{"a":7,"b":2}""", "b=2 a=7", true)]
    [InlineData("""{"a":7,"b":2}""", "2 7", false)]
    [InlineData("""{"a":7,"b":2}""", "a=7", false)]
    [InlineData("ann", "ann", true)]
    [InlineData("null \t", "null", false)]
    public void AKeyMatchesOnlyAsAWhole(string stored, string given, bool matches) =>
        Assert.Equal(matches, new RowKey(given.Split(' ')).Matches(Encoding.UTF8.GetBytes(stored)));

    [Fact]
    public void ACopyShowsWhatHoldsIt()
    {
        var reader = (Target with { Obstacle = JournalReaders.CopyIsDue }).HeldBy(Verdict.Waiting("deliveries fail"));

        Assert.Equal(Verdict.Waiting("it needs a copy of rows from the source, and deliveries fail"),
            reader.Judge(Verdict.Waiting("it is behind"), isOfRow: false));
    }

    [Theory]
    [InlineData("a", "true", "True")]
    [InlineData("a", "false", "False")]
    [InlineData("NOT a", "null", "Null")]
    [InlineData("b IS NULL", "1", "Undecided")]
    [InlineData("a > 9", "\"10.50\"", "True")]
    [InlineData("a = 'x'", "\"X\"", "False")]
    [InlineData("a < '2024-02-01'", "\"2024-01-31T12:00:00\"", "True")]
    [InlineData("a = '2024-01-31'", "\"2024-01-31T00:00:00\"", "Undecided")]
    public void ACopiedRowDecidesAFilterOnlyIfItsTypeDoesNotMatter(string filter, string value, string truth)
    {
        var row = new ReadableRow(JsonElement.Parse($$"""{"a": {{value}} }"""));

        Assert.Equal(truth, row.Of(RuleOptions.Parse("t", filter)).ToString());
    }

    [Fact]
    public void TheGoalIsTheLastCommitThatMayHaveChangedTheRow()
    {
        var slice = new JournalSlice("public.t", new RowKey(["7"]));

        Assert.Equal(1, Commit(1, ChangeOf(7)));
        Assert.Equal(1, Commit(2, ChangeOf(8)));
        Assert.Equal(1, Commit(3, new CopyEntry(["public.other"], "a gap")));
        Assert.NotNull(slice.Last);
        Assert.Equal(4, Commit(4, new CopyEntry(null, "a gap")));
        Assert.Null(slice.Last);

        long Commit(long offset, JournalEntry entry)
        {
            slice.Take(entry);
            slice.Take(new CommitEntry(Goal with { Offset = offset }));
            return slice.OfRow?.Offset ?? 0;
        }

        static ChangeEntry ChangeOf(int id) => new(new JournalTable("public.t", "public", "t", "t"), "t",
            new ReadRecord(0, 0, DateTimeOffset.UnixEpoch, Encoding.UTF8.GetBytes($"{id}"), "{}"u8.ToArray(), []));
    }

    [Fact]
    public void AChangeInBothTheJournalAndTheTopicIsShownOnce()
    {
        var merged = Timeline.Merge(
            [At(2, "update", null), At(3, "delete", null), At(4, "insert", null)],
            [At(1, "copy", 0), At(3, "delete", 4), At(3, "tombstone", 5)]);

        Assert.Equal(["copy0", "update", "delete4", "insert"], merged.Select(it => $"{it.Operation}{it.Offset}"));

        var withSkewedClocks = Timeline.Merge(
            [At(5, "insert", null), At(4, "update", null)],
            [At(9, "copy", 0), At(5, "insert", 1), At(5, "copy", 2), At(4, "update", 3), At(1, "delete", 4)]);
        Assert.Equal("0 1 2 3 4", string.Join(' ', withSkewedClocks.Select(it => it.Offset)));

        static TracedChange At(int second, string operation, long? offset) =>
            new(DateTimeOffset.UnixEpoch.AddSeconds(second), operation) { Offset = offset };
    }

    [Theory]
    [InlineData("")]
    [InlineData("group")]
    [InlineData("group:")]
    [InlineData("groups:billing")]
    public void AMisspeltReaderIsRefused(string text) =>
        Assert.Throws<PipelineException>(() => ReaderChoice.Parse(text));
}
