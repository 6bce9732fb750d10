using Millrace.Connect;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Status;
using Millrace.Web.Ui.Parts;
using MudBlazor;

namespace Millrace.Web.Ui.Pipelines;

/// <summary>A command of a finding's remedy, as a button.</summary>
/// <param name="Consequence">What the user confirms.</param>
/// <param name="Run">Gets the name of the page's pipeline.</param>
internal sealed record RemedyAction(string Label, string Consequence,
    Func<Offers, PipelineStatus, bool> IsOffered, Func<PipelineCalls, string, Task> Run)
{
    private const string Replaces = "The target's rows that differ from the source's are replaced or deleted.";

    public static RemedyAction Undo { get; } = new("Undo the cutover", "The target's triggers and the like are turned "
        + "off, and it follows the source again. Do this only if no application has moved to the target.",
        (may, pipeline) => may.Verify(pipeline), (calls, name) => calls.UndoAsync(name));

    public static IEnumerable<RemedyAction> Of(IReadOnlyList<RemedyCommand>? commands) =>
        (commands ?? []).Select(Of).OfType<RemedyAction>();

    /// <summary>A wrong result can also be accepted, which its fix may say already.</summary>
    public static IEnumerable<RemedyAction> Of(Finding finding) => Of(
        finding.IsUnhealthy ? (finding.Remedy + Remedy.Alter("", "--accept", finding.Id)).Commands : finding.Commands)
        .DistinctBy(action => (action.Label, action.Consequence));

    public static RemedyAction CopyAgain(string table) =>
        Resync("Copy again", $"Every row of {table} is compared again. {Replaces}", [table]);

    /// <summary>Returns whether the user has confirmed it, and it has succeeded.</summary>
    public Task<bool> AskAsync(IDialogService dialogs, PipelineCalls calls, string pipeline) =>
        Confirm.AskAsync(dialogs, $"{Label}?", Consequence, Label, () => Run(calls, pipeline));

    private static RemedyAction? Of(RemedyCommand command) => (command.Verb, command.Options) switch
    {
        (RemedyCommand.Alter, var options) => Alter(options),
        (RemedyCommand.Resync, []) => Resync("Copy all tables again", Replaces, tables: []),
        (RemedyCommand.Resync, [{ Name: "--tables", Value: { } table }]) => CopyAgain(table),
        (RemedyCommand.Resync, [{ Name: "--overwrite-target" }]) => Resync("Overwrite the target",
            "The target loses every change that the source lacks.", tables: [], overwritesTarget: true),
        (RemedyCommand.Verify, [{ Name: "--repair" }]) =>
            new("Repair", Replaces, (may, pipeline) => may.Verify(pipeline), RepairAsync),
        (RemedyCommand.Resume, _) => new("Try again", "The pipeline repeats what has failed. First remove the cause.",
            (may, it) => it.State != PipelineStatus.Failed && may.Resume(it), (calls, name) => calls.ResumeAsync(name)),
        (RemedyCommand.Cutover, [{ Name: "--undo" }]) => Undo,
        _ => null,
    };

    private static (string Label, string Consequence) WordsOf(IReadOnlyList<CommandOption> options) => options switch
    {
        [("--allow-drops", _), ..] or [("--on-drop-table" or "--on-drop-column" or "--on-drop-partition", "follow")] =>
            ("Approve the migration", "The target drops this data for good, and also follows "
                + "later drops without asking. The options under Edit turn that off."),
        [("--keep-dropped", _)] or [("--on-drop-table" or "--on-drop-column" or "--on-drop-partition", "keep")] =>
            ("Keep the data", "The pipeline continues, and the target keeps this data and that of later drops."),
        [("--skip-migration", var id)] => ("Skip the migration",
            $"The pipeline continues without migration {id}. First make that change in the target yourself."),
        [("--allow-source-code", "false")] =>
            ("Refuse the source's code", "The pipeline no longer copies the source's code with a superuser's rights."),
        [("--allow-source-code", _)] => ("Allow the source's code",
            "All who own tables in the source can then run code with the rights of the target's user."),
        [("--adopt", _)] => ("Replace the target's rows", Replaces),
        [("--set-replica-identity", _)] => ("Set replica identities",
            "The source's tables that lack a replica identity get one, also later tables."),
        [("--exclude", var table)] => ("Leave the table out", $"{table} gets no more changes."),
        [("--mask", var column)] => ("Mask the column", $"{column} arrives as ***."),
        [("--exclude-columns", var column)] => ("Leave the column out", $"{column} is not copied."),
        [("--move-rules", var names)] =>
            ("Keep the table's rules", $"The row filter and the name follow the renaming {names}."),
        [("--where", var filter)] => ("Change the filter", $"The filter becomes {filter}."),
        [("--rename", var name)] => ("Rename the table", $"The target gets {name}."),
        [("--cast", var rule)] => ("Add the cast rule", $"The pipeline casts {rule}."),
        [("--accept", var finding)] =>
            ("Accept", $"The pipeline counts as healthy in spite of {finding}, also when that comes again."),
        _ => ("Change the pipeline", $"The pipeline gets {string.Join(' ', options)}."),
    };

    private static RemedyAction Resync(
        string label, string consequence, string[] tables, bool overwritesTarget = false) =>
        new(label, consequence, (may, pipeline) => may.Resync(pipeline),
            (calls, name) => calls.ResyncAsync(name, tables, overwritesTarget));

    /// <summary>Null for a change of the databases, which needs their logins.</summary>
    private static RemedyAction? Alter(IReadOnlyList<CommandOption> options)
    {
        var change = new PipelineRequest();
        foreach (var (name, value) in options)
        {
            if (PipelineOption.Find(name) is not { } option)
                return null;
            change = option.AddTo(change, value);
        }

        var (label, consequence) = WordsOf(options);
        return new(label, consequence, (may, pipeline) => may.Edit(pipeline), async (calls, name) =>
            (await calls.DefineAsync(name, change, isDryRun: false, CancellationToken.None)).RequireNoError());
    }

    private static async Task RepairAsync(PipelineCalls calls, string name)
    {
        if (await calls.VerifyAsync(name, repairs: true, CancellationToken.None) is { IsEqual: false })
            throw new ConnectorException("the target still differs", "press Verify, which lists the differences");
    }
}
