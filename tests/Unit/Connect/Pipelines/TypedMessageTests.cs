using Millrace.Commands.Pipelines;
using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Definitions;

namespace Millrace.Unit.Connect.Pipelines;

/// <summary>The typed parts of messages decide, and the texts of release 0.5.0 are read only without them.</summary>
public sealed class TypedMessageTests
{
    [Fact]
    public void TheDataDirectoryIsAddedToTheTypedCommands()
    {
        var fix = "run " + Remedy.Alter("shop", "--where", "a:b = 'c'") + ", not 'millrace pipeline resume x'";

        Assert.Equal(
            "run 'millrace pipeline alter shop --where \"a:b = 'c'\" --data \"my dir\"', "
            + "not 'millrace pipeline resume x'",
            PipelineCall.Runnable(fix.Text, fix.Commands, "my dir"));
    }

    [Fact]
    public void TheDataDirectoryIsAddedToTheCommandsOfAReleasedText() => Assert.Equal(
        "run 'millrace pipeline resume x --data d'",
        PipelineCall.Runnable("run 'millrace pipeline resume x'", [], "d"));

    [Fact]
    public void AStoredOrderToCopyKeepsItsCauseWhateverItsReason()
    {
        var worded = new CopyEntry(null, "any words") { Cause = CopyCause.NewTables };
        var other = new CopyEntry(null, ReleasedTexts.NewTablesReason);

        Assert.Equal<JournalEntry>(worded, StoredNote.Decode(StoredNote.Encode(worded)));
        Assert.Equal<JournalEntry>(other, StoredNote.Decode(StoredNote.Encode(other)));
    }

    [Fact]
    public void AReleasedOrderToCopyHasTheCauseOfItsReason()
    {
        var added = """{"tables":["a"],"reason":"the pipeline's selection has new tables"}"""u8.ToArray();
        var changed = """{"tables":["a"],"reason":"the masked or excluded columns have changed"}"""u8.ToArray();

        Assert.Equal(CopyCause.NewTables, Assert.IsType<CopyEntry>(StoredNote.Decode(added)).Cause);
        Assert.Equal(CopyCause.ChangedColumns, Assert.IsType<CopyEntry>(StoredNote.Decode(changed)).Cause);
    }

    [Fact]
    public void ACommandThatTurnsAFlagOffDoesNotTurnItOn()
    {
        var off = CommandOption.Off("--allow-source-code");
        var option = PipelineOption.Find(off.Name)!;

        Assert.Equal("--allow-source-code=false", off.ToString());
        Assert.False(option.ValueIn(option.AddTo(new PipelineRequest(), off.Value)) as bool?);
    }
}
