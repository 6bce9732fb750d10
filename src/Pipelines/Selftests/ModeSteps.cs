using Millrace.Connect.Cdc;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Rules.Modes;

namespace Millrace.Pipelines.Selftests;

/// <summary>Takes a table of each mode through changes, their replay, a migration and a repair.</summary>
internal sealed class ModeSteps(ScratchPlace place, SampleRun run, SampleCheck check)
{
    public IEnumerable<SelftestStep> Steps => !place.Limits.ScansRows ? []
        : TableRule.Modes.Select(mode => new SelftestStep($"mode {mode}", token => RunAsync(mode, token)));

    private async Task<string?> RunAsync(string mode, CancellationToken cancellation)
    {
        var table = run.NewTable(mode.Replace('-', '_'), ["id integer", "note text", "large text"]);
        place.Modes[table.Names.FullName] = mode;
        await run.AbandonAsync(cancellation);
        foreach (var id in Enumerable.Range(1, 5))
            table.Insert($"{id}", "first", $"large {id}");
        await run.CopyAsync(table, cancellation);

        RowChange[] changes =
        [
            table.Update("1", "note", "second", omitted: "large"),
            table.Delete("2"),
            table.Update("3", "id", "-3", omitted: "large"),
        ];
        var events = await run.AppendAsync(table, changes, cancellation);
        await run.Target.WriteAsync(events, cancellation);
        await run.RestartAsync(cancellation);
        await run.CommitAsync(events, cancellation);
        await check.RequireEqualAsync(table, cancellation);

        var definition = table.Definition;
        await run.MigrateAsync(
            table, definition with { Columns = [.. definition.Columns, new(10, "added", "text")] }, cancellation);

        // Only the copy finds these changes.
        table.Update("4", "added", "in a gap");
        table.Forget("5");
        await run.CopyAsync(table, cancellation);
        await check.RequireEqualAsync(table, cancellation);

        // Rows 2, 3 and 5 are deleted. A history also has the first version of all five.
        await RequireCountAsync(mode, table, isDeleted: true, expected: 3, cancellation);
        await RequireCountAsync(mode, table, isDeleted: false, mode == TableRule.History ? 8 : 3, cancellation);
        return null;
    }

    private async Task RequireCountAsync(
        string mode, SampleTable table, bool isDeleted, int expected, CancellationToken cancellation)
    {
        if (!ModeLimits.TryGetColumns(mode, table.Described, out var columns, out var obstacle))
            throw new SelftestException(obstacle);
        var probe = new ModeLayout(mode, table.Names, place.NewRecords().RoutedTopicOf(table.Names), columns).Probe;
        await using var reader = await SinkPlugin.OpenReaderAsync(place.Sink, place.Context.Config, cancellation);
        var found = await ((IRowScanner)reader).ScanAsync(probe, ModeLayout.Deleted, isDeleted, cancellation)
            .CountAsync(cancellation);
        SelftestException.Require(found == expected,
            $"the target has {found} {(isDeleted ? "deletions" : "versions")}, and not {expected}");
    }
}
