using System.Text.RegularExpressions;
using Millrace.Connect;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Status;
using Millrace.Web.Ui.Parts;
using MudBlazor;

namespace Millrace.Web.Ui.Pipelines;

/// <summary>A command that a pipeline's message names as its fix, as a button.</summary>
/// <param name="Consequence">What the user confirms.</param>
/// <param name="Run">Gets the name of the page's pipeline. The name in a message may be that of a shared capture.
/// </param>
internal sealed partial record Remedy(string Label, string Consequence,
    Func<Offers, PipelineStatus, bool> IsOffered, Func<PipelineCalls, string, Task> Run)
{
    private const string Replaces = "The target's rows that differ from the source's are replaced or deleted.";

    public static Remedy Undo { get; } = new("Undo the cutover", "The target's triggers and the like are turned off, "
        + "and it follows the source again. Do this only if no application has moved to the target.",
        (may, pipeline) => may.Verify(pipeline), (calls, name) => calls.UndoAsync(name));

    /// <summary>Only the fix counts, because the text before it may quote a row.</summary>
    public static IEnumerable<Remedy> In(string message) =>
        from Match command in Command().Matches(message.Split(" Fix: ") is [_, .., var fix] ? fix : "")
        let value = Escaped().Replace(command.Groups["value"].Value, "$1")
        let remedy = Of(command.Groups["verb"].Value + command.Groups["option"].Value, value)
        where remedy is not null
        select remedy;

    public static Remedy CopyAgain(string table) =>
        Resync("Copy again", $"Every row of {table} is compared again. {Replaces}", [table]);

    /// <summary>Returns whether the user has confirmed it, and it has succeeded.</summary>
    public Task<bool> AskAsync(IDialogService dialogs, PipelineCalls calls, string pipeline) =>
        Confirm.AskAsync(dialogs, $"{Label}?", Consequence, Label, () => Run(calls, pipeline));

    private static Remedy? Of(string command, string value) => command switch
    {
        "alter --allow-drops" => Alter("Approve the migration", "The target drops this data for good, and also "
            + "follows later drops without asking. The options under Edit turn that off.", new() { AllowDrops = true }),
        "alter --keep-dropped" => Alter("Keep the data", "The pipeline continues, and the target keeps this data and "
            + "that of later drops.", new() { KeepDropped = true }),
        "alter --skip-migration" => Alter("Skip the migration", $"The pipeline continues without migration {value}. "
            + "First make that change in the target yourself.", new() { SkipMigrations = [value] }),
        "alter --allow-source-code" => Alter("Allow the source's code", "All who own tables in the source can then "
            + "run code with the rights of the target's user.", new() { AllowSourceCode = true }),
        "alter --adopt" => Alter("Replace the target's rows", Replaces, new() { Adopt = true }),
        "alter --set-replica-identity" => Alter("Set replica identities", "The source's tables that lack a replica "
            + "identity get one, also later tables.", new() { SetReplicaIdentity = true }),
        "alter --exclude" =>
            Alter("Leave the table out", $"{value} gets no more changes.", new() { Exclude = [value] }),
        "alter --mask" => Alter("Mask the column", $"{value} arrives as ***.", new() { Mask = [value] }),
        "alter --exclude-columns" =>
            Alter("Leave the column out", $"{value} is not copied.", new() { ExcludeColumns = [value] }),
        "alter --move-rules" => Alter("Keep the table's rules",
            $"The row filter and the name follow the renaming {value}.", new() { MoveRules = [value] }),
        "alter --where" => Alter("Change the filter", $"The filter becomes {value}.", new() { Where = [value] }),
        "alter --rename" => Alter("Rename the table", $"The target gets {value}.", new() { Rename = [value] }),
        "alter --cast" => Alter("Add the cast rule", $"The pipeline casts {value}.", new() { Cast = [value] }),
        "resync" => Resync("Copy all tables again", Replaces, tables: []),
        "resync --tables" => CopyAgain(value),
        "resync --overwrite-target" => Resync("Overwrite the target",
            "The target loses every change that the source lacks.", tables: [], overwritesTarget: true),
        "verify --repair" => new("Repair", Replaces, (may, pipeline) => may.Verify(pipeline), RepairAsync),
        "resume" => new("Try again", "The pipeline repeats what has failed. First remove the cause.",
            (may, it) => it.State != PipelineStatus.Failed && may.Resume(it), (calls, name) => calls.ResumeAsync(name)),
        "cutover --undo" => Undo,
        _ => null,
    };

    private static Remedy Resync(string label, string consequence, string[] tables, bool overwritesTarget = false) =>
        new(label, consequence, (may, pipeline) => may.Resync(pipeline),
            (calls, name) => calls.ResyncAsync(name, tables, overwritesTarget));

    private static Remedy Alter(string label, string consequence, PipelineRequest change) =>
        new(label, consequence, (may, pipeline) => may.Edit(pipeline), async (calls, name) =>
        {
            var plan = await calls.DefineAsync(name, change, isDryRun: false, CancellationToken.None);
            if (plan.Findings.FirstOrDefault(finding => finding.IsError) is { } error)
                throw new ConnectorException(error.Problem, error.Fix);
        });

    private static async Task RepairAsync(PipelineCalls calls, string name)
    {
        if (await calls.VerifyAsync(name, repairs: true, CancellationToken.None) is { IsEqual: false })
            throw new ConnectorException("the target still differs", "press Verify, which lists the differences");
    }

    [GeneratedRegex(@"'millrace pipeline (?<verb>\w+) [^\s']+"
        + """((?<option> --[a-z-]+)( "(?<value>(?>\\.|[^"\\])*)"| (?!--)(?<value>[^\s']+))?)?'""")]
    private static partial Regex Command();

    [GeneratedRegex(@"\\(.)")]
    private static partial Regex Escaped();
}
