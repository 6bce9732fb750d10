using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Mongo.Events;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo.Source;

/// <summary>Checks that the server's oplog is the one from which a position was read.</summary>
internal static class HistoryCheck
{
    public const string Changed = "history_changed";
    private const int AwaitMs = 100;

    /// <summary>The gap if a position is not one in this server's oplog; otherwise null.</summary>
    public static async Task<LogGap?> FindAsync(
        MongoServer server, CaptureScope scope, MongoPosition position, CancellationToken cancellation)
    {
        var (end, isPrimary) = await server.EndAsync(cancellation);
        if (position.Deployment is { } stored && end.Deployment is { } found && stored != found)
            return new("other_deployment", $"the position {position} is from the deployment {stored}, and this is "
                + $"{found}, whose earlier changes are not in the topics");
        if (isPrimary && !end.Covers(position))
            return new("position_ahead", $"the position {position} is after the oplog's end at {end}, as after a "
                + "restore, so the topics have changes that the database lacks");
        if (position.Mark is not { } mark || mark.Scope != scope.Name)
            return null;
        if (end.Next <= mark.Time)
            throw new IOException($"the server has not reached the position {position} yet");
        if (!await LacksEventAsync(server, scope, mark.Time, cancellation))
            return null;
        return new(Changed, $"the oplog lacks the change that was read at {MongoPosition.Describe(mark.Time)}: the "
            + "server was restored from a disk snapshot or a backup, so the topics differ from its collections"
            + (server.IsSharded ? "; or the shard of that change was removed" : ""))
        {
            IsCertain = !server.IsSharded,
        };
    }

    /// <summary>Uses a change stream without the user's filters, because reading the oplog needs more rights.</summary>
    private static async Task<bool> LacksEventAsync(
        MongoServer server, CaptureScope scope, ulong time, CancellationToken cancellation)
    {
        try
        {
            await using var cursor = scope.Watch(server, time, new BsonDocument("showExpandedEvents", true),
                [BsonDocument.Parse("{$project: {_id: 1}}")], AwaitMs);
            while (await cursor.FetchAsync(cancellation))
            {
                if (cursor.Next(out var first))
                    return MongoPosition.TimeOf(new StreamEvent(first.Span).Token) > time;
                if (!cursor.Token.IsEmpty && MongoPosition.TimeOf(cursor.Token.Span) > time)
                    return true;
            }
            throw new IOException("MongoDB has closed the change stream");
        }
        catch (MongoCommandException e) when (!MongoErrors.IsRetriable(e))
        {
            // The oplog drops the last event of idle collections in time. The stream reports what concerns it too.
            return false;
        }
    }
}
