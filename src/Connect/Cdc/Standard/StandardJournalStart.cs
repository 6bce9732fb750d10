using Millrace.Base;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Journal;

namespace Millrace.Connect.Cdc.Standard;

/// <summary>Takes a capture with a journal to the position where its stream starts. It reads no rows.</summary>
internal sealed class StandardJournalStart(
    CaptureContext context, JournalStart journal, SourceAccess source, ISourceDatabase database)
{
    /// <summary>Every table of the database, captured or not.</summary>
    public required IReadOnlyList<SourceTable> Tables { get; init; }

    /// <inheritdoc cref="SourceStart.KnownGap"/>
    public LogGap? KnownGap { get; init; }

    /// <summary>Returns the committed position.</summary>
    public async Task<CaptureOffset> RunAsync(CaptureOffset? stored, CancellationToken cancellation)
    {
        var selection = new Selection(context.Config, stored?.Stored.Lists);
        if (stored is null)
            journal.Copy(null, CopyCause.UnfinishedSnapshot);
        else
            NoteChanges(selection, stored);
        var start = stored is null ? await EndOfLogAsync(null, cancellation)
            : await ResumeAsync(stored, cancellation);
        return await journal.CommitAsync(
            start with { Stored = start.Stored with { Lists = selection.Current } }, cancellation);
    }

    private async Task<CaptureOffset> ResumeAsync(CaptureOffset stored, CancellationToken cancellation)
    {
        var gaps = (KnownGap ?? journal.KnownGap) is { } known ? [known]
            : await database.GapsAsync(stored.Start, [.. Tables.Where(source.Tables.Includes)], cancellation);
        var open = gaps.Where(gap => !SourceStart.IsWarning(context.Config, gap)).ToList();
        foreach (var gap in gaps)
            context.Progress.Found(gap.Name);
        foreach (var warning in gaps.Except(open))
            context.Log($"{warning.As("gap")}");

        await journal.PassAsync(open, stored.Log, isFromStream: KnownGap is not null, cancellation);
        if (open.Exists(gap => gap.Tables is null))
            return await EndOfLogAsync(stored, cancellation);
        return gaps.LastOrDefault(gap => gap.State is not null) is { } passed
            ? stored with { Stored = stored.Stored with { Source = passed.State } } : stored;
    }

    private async Task<CaptureOffset> EndOfLogAsync(CaptureOffset? stored, CancellationToken cancellation)
    {
        await using var view = await database.OpenViewAsync(0, null, cancellation);
        view.RequireMasks(stored?.Start.State);
        var queue = stored?.Queue ?? SnapshotQueue.Empty;
        return new CaptureOffset(view.Position, queue, new CaptureState(view.State, null));
    }

    private void NoteChanges(Selection selection, CaptureOffset stored)
    {
        var now = source.Tables;
        var before = selection.Former is { } former ? source.Kind.ContextOf(former, stored).Tables : now;
        before.IgnoresCase = now.IgnoresCase;
        journal.Deselect(NamesOf(table => before.Includes(table) && !now.Includes(table)));
        journal.Copy(NamesOf(table => !before.Includes(table) && now.Includes(table)), CopyCause.NewTables);
        journal.Copy(
            NamesOf(table => selection.Changes(table, table.Columns) && now.Includes(table)), CopyCause.ChangedColumns);

        List<string> NamesOf(Func<SourceTable, bool> isMeant) => [.. Tables.Where(isMeant).Select(it => it.FullName)];
    }
}
