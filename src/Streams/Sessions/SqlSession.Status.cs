using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

public sealed partial class SqlSession
{
    /// <summary>The status of the materialized views and continuous INSERTs that the user may describe.</summary>
    public async Task<IReadOnlyList<QueryStatus>> QueriesAsync(CancellationToken cancellation)
    {
        var statuses = new List<QueryStatus>();
        foreach (var (entry, query) in (await ObjectsAsync(cancellation)).Where(it => it.Entry.IsContinuous))
            statuses.Add(await Guard(() => StatusOfAsync(entry, query, cancellation), cancellation));
        return statuses;
    }

    /// <summary>A query's error may quote a record, so only those who may read its inputs get the message.</summary>
    private async Task<QueryStatus> StatusOfAsync(CatalogEntry entry, Relation query, CancellationToken cancellation)
    {
        var status = engine.Supervisor.StatusOf(entry);
        if (caller.User is null || status.ErrorState is null or SqlState.InsufficientPrivilege)
            return status;
        foreach (var topic in DroppedTopics.SourcesOf(query))
        {
            if (!await _router.MayAsync(TopicOperation.Read, topic, cancellation))
                return status with { Message = "its error may quote a record, so it needs Read on the input topics" };
        }
        return status;
    }
}
