using Millrace.Client.Routing;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Queries;

/// <summary>
/// Finds the <see cref="LastingFailures"/> of a state that has none, as up to release 0.3.0, or has another plan's.
/// The state has every row of the view's tables, so the query runs once over those, and publishes nothing.
/// </summary>
internal sealed class FailureRecount(
    SqlHost host, Relation view, ViewState state, RequestRouter router, Action<string> warn)
{
    private QueryPlan Plan => view.Plan!;

    private bool DependsOnlyOnTables => Plan.Inputs.All(input => input.Key is not null)
        && !Plan.FollowsClock && !Plan.Root.Nodes.Any(node => node is ModelNode);

    /// <summary>It blocks. Its changes commit with the view's next epoch.</summary>
    public void ApplyIfDue(CancellationToken cancellation)
    {
        var layout = LastingFailures.LayoutOf(Plan);
        var isCurrent = state.FailuresLayout is { } stored && layout.DifferenceFrom(stored) is null;
        if (isCurrent || Plan.Root.Nodes.All(node => node.IsAppendOnly))
            return;
        var failures = state.Store.Table(OperatorContext.FailuresTable);
        if (failures.PageCount > 0)
            new Cursor(failures).DeleteAll([]);
        var hasRun = state.Positions.Shape is not null;
        if (hasRun && DependsOnlyOnTables
            && DroppedTopics.ExistsAsync(router, view, cancellation).GetAwaiter().GetResult())
            Recount(failures, cancellation);
        state.FailuresLayout = layout;
    }

    private void Recount(StateTable failures, CancellationToken cancellation)
    {
        using var store = host.TemporaryStore();
        var context = new OperatorContext(store, _ => { }, cancellation);
        _ = new Output(Plan, context); // Its tables come first, so the others get the numbers of the view's state.
        var dataflow = new Dataflow(Plan.Root, context, (_, _) => { });
        try
        {
            foreach (var source in dataflow.Sources)
                source.InsertRowsOf(state.Store);
            dataflow.Flush();
        }
        catch (SqlException e)
        {
            warn($"readers are not warned of rows that failed before the upgrade, because {e.Message}. "
                + "CREATE OR REPLACE MATERIALIZED VIEW finds them");
            return;
        }
        new LastingFailures(failures).TakeFrom(store.Table(OperatorContext.FailuresTable));
    }
}
