using System.Runtime.CompilerServices;
using Millrace.Client.Consuming;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;

namespace Millrace.Streams.Sessions;

/// <summary>
/// Each view over topics commits by itself, so a statement that reads one beside a related relation can see two
/// moments. It has seen one if each view had processed, before the read, all that its inputs hold after the read.
/// </summary>
internal sealed class ViewPositions(SessionContext session, Catalog catalog)
{
    /// <summary>
    /// Returns the rows of a plan, and warns if they may be of different moments. It checks before the first rows,
    /// because HTTP has no place for a later warning and the console may read no further. It checks again at the end,
    /// because a result that is streamed continues to read.
    /// </summary>
    /// <param name="rows">Reads nothing before it is enumerated.</param>
    public async IAsyncEnumerable<SqlBatch> CheckAsync(
        QueryPlan plan, IAsyncEnumerable<SqlBatch> rows, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var before = new Dictionary<string, (Relation View, QueryStatus Status)>();
        var related = plan.Inputs.Where(view => IsOverTopics(view) && plan.Inputs.Any(other =>
            other.Name != view.Name && other.Topic is not null && other.Origins.Intersect(view.Origins).Any()));
        for (var open = new Queue<Relation>(related); open.TryDequeue(out var view);)
        {
            if (!before.TryAdd(view.Name, (view, session.Engine.Supervisor.StatusOf(catalog.Entries[view.Name]))))
                continue;
            foreach (var input in view.Plan!.Inputs.Where(IsOverTopics))
                open.Enqueue(input);
        }
        var isFirst = true;
        var hasWarned = false;
        await foreach (var batch in rows.WithCancellation(cancellation))
        {
            if (isFirst)
                hasWarned = await WarnIfBehindAsync(before.Values, cancellation);
            isFirst = false;
            yield return batch;
        }
        if (!hasWarned)
            await WarnIfBehindAsync(before.Values, cancellation);
    }

    /// <summary>Whether the inputs are of several sources, which have no common position.</summary>
    public static bool MixesSources(IEnumerable<Relation> inputs) =>
        inputs.Select(input => input.Source).OfType<string>().Distinct().Skip(1).Any();

    private static bool IsOverTopics(Relation view) => view is { Plan: not null, Source: null, IsExternal: false };

    /// <summary>Returns whether it has warned.</summary>
    private async Task<bool> WarnIfBehindAsync(
        IEnumerable<(Relation View, QueryStatus Status)> views, CancellationToken cancellation)
    {
        foreach (var (view, status) in views)
        {
            if (await WasCurrentAsync(view, status, cancellation))
                continue;
            session.Notice("the result can mix different moments, because a view that it reads was behind its inputs. "
                + "A materialized view of this query has one moment");
            return true;
        }
        return false;
    }

    private async Task<bool> WasCurrentAsync(Relation view, QueryStatus status, CancellationToken cancellation)
    {
        foreach (var input in view.Plan!.Inputs)
        {
            var read = status.Offsets.GetValueOrDefault(catalog.FirstNameOf(input.Name)) ?? [];
            var ends = await session.Engine.Server.OffsetsAsync(input.Topic!, OffsetSpec.LastStable, cancellation);
            if (ends.Any(end => end.Value > read.GetValueOrDefault(end.Key)))
                return false;
        }
        return true;
    }
}
