using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Cdc.Readers;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Running;
using TargetState = Millrace.Pipelines.Core.TargetState;

namespace Millrace.Pipelines.Readers;

/// <summary>
/// Does for a reader with its own lists what a capture does for all others: it compares the lists with those that the
/// target was written with, deselects the tables that it loses, and orders the copies of those that it gains or that
/// get other columns.
/// </summary>
/// <param name="capture">As the reader sees it.</param>
internal sealed class Reselection(ConnectorPlugins plugins, ConnectorConfig capture)
{
    public async Task RunAsync(TargetCursor cursor, CancellationToken cancellation)
    {
        if (capture.ReaderSelection is not { } own)
        {
            cursor.State = cursor.State with { ReaderSelection = null };
            return;
        }

        var lists = new Selection(capture, stored: null).Current;
        if (cursor.State.ReaderSelection?.ToHashSet().SetEquals(lists) != true)
            cursor.State = await OrderAsync(cursor, own, cancellation) with { ReaderSelection = lists };
    }

    private async Task<TargetState> OrderAsync(TargetCursor cursor, ReaderSelection own, CancellationToken cancellation)
    {
        var state = cursor.State;
        state = state.Deselect([.. state.Tables.Keys.Where(table => !own.Selects(table))]);
        if (state.CopiesAll is not null)
        {
            if (!state.HasCopied)
                await AwaitRestartAsync(cursor, cancellation);
            return state;
        }

        var captured = await cursor.Parts.Journal.StateAtAsync(cursor.Position, cancellation);
        if ((state.ReaderSelection ?? (captured is null ? null : CaptureState.ListsIn(captured))) is not { } earlier)
            return state.Order(null, CopyReasons.UnknownSelection);

        var gained = await GainedSinceAsync(earlier, cursor, cancellation);
        var columns = new ReaderColumns(((CapturePlugin)plugins.Of(capture.Given)).Kind, capture, own);
        var changed = columns.ChangedSince(earlier, captured);
        if (gained.Count + changed.Count > 0)
            await AwaitRestartAsync(cursor, cancellation);
        return state.Order(gained, CopyReasons.SelectedTables).Order(changed, CopyReasons.MasksChanged);
    }

    private async Task<List<string>> GainedSinceAsync(
        IReadOnlyDictionary<string, string> earlier, TargetCursor cursor, CancellationToken cancellation)
    {
        var scheme = plugins.SourceOf(capture);
        var property = TableSelection.PropertyOf(scheme);
        if (earlier.GetValueOrDefault(property) == capture.All[property])
            return [];
        cursor.Progress.Await("the source to list its tables");
        await using var view = await cursor.Parts.Source.OpenViewAsync(readers: 0, cancellation);
        var before = new TableSelection(earlier);
        return [.. view.Tables.Select(table => table.Names.FullName)
            .Where(table => !before.Includes(scheme.ListedNameOf(capture, table)))];
    }

    /// <summary>The same change restarts the capture, whose own orders would repeat a copy that came first.</summary>
    private static async Task AwaitRestartAsync(TargetCursor cursor, CancellationToken cancellation)
    {
        cursor.Progress.Await(JournalSearch.Capture);
        var (journal, time) = (cursor.Parts.Journal, cursor.Progress.Time);
        var first = await journal.EndAsync(cancellation);
        for (var attempt = 0; await journal.EndAsync(cancellation) == first; attempt++)
            await Task.Delay(JournalSearch.PauseAfter(attempt), time, cancellation);
    }
}
