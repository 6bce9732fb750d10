using Millrace.Broker.Fetching;
using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Core.Authorization;
using Millrace.Core.Configs;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Requests.Records;

/// <summary>
/// Fetch (key 1), versions 4 to 18. Reads whole batches, starting with the one that contains the fetch offset, and
/// waits up to the maximum wait time for the minimum bytes. An error ends the wait.
/// <para>The first partition with data returns at least one batch regardless of the limits (KIP-74). Partitions are
/// served in request order; in a session, those that returned nothing last time come first.</para>
/// <para>Sessions (KIP-227): epoch 0 creates one and -1 closes it, both as full fetches. Any other epoch continues a
/// session and lists only changes. An incremental response has the changed partitions and all errors. A wrong id or
/// epoch, or a switch between topic names and ids, is a top-level error that leaves the session unchanged. A session
/// without partitions is closed.</para>
/// <para>Versions before 10 still get zstd; 12 checks the last fetched epoch; 13 uses topic ids.</para>
/// <para>A follower's fetch reports its position, reads up to the log end and is exempt from client quotas. A consumer
/// that names its rack may be sent to an in-sync follower there, and may read from one (KIP-392).</para>
/// <para>read_committed stops at the last stable offset and lists the aborted transactions. A corrupt offset gets
/// CORRUPT_MESSAGE; offsets after the corrupt range can be fetched.</para>
/// </summary>
internal sealed class FetchHandler(
    LocalReplicas topics, BrokerSettings settings, FetchSessions sessions, NodeIdentity node)
    : RecyclingRequestHandler<FetchRequest>
{
    private const sbyte ReadUncommitted = 0;
    private const sbyte ReadCommitted = 1;
    private const int FinalEpoch = -1;
    private const int InitialEpoch = 0;
    private const short FirstVersionWithIds = 13;

    private readonly FetchSetup _setup = new(
        topics, sessions, node, settings[BrokerConfigs.FetchMaxBytes],
        settings.Find(ReplicationConfigs.Selector, out _) == ReplicationConfigs.RackAwareSelector);

    protected override void Handle(PendingRequest pending, FetchRequest request)
    {
        if (request.IsolationLevel is not (ReadUncommitted or ReadCommitted))
        {
            pending.Reply(Refusal(request));
            return;
        }

        if (DigestFetch.TryStart(pending, request, topics))
            return;
        var isFull = request.SessionEpoch is InitialEpoch or FinalEpoch;
        var usesTopicIds = pending.Version >= FirstVersionWithIds;
        if (IsOfFollower(pending, request) && FetchReader.ReplicaIdOf(request) is var follower
            && follower != node.NodeId && topics.Image.Brokers.Find(follower) is not null)
            pending.Quota = null;
        var fetch = pending.Use<Fetch>();
        fetch.Begin(pending, request, _setup);
        if (isFull)
        {
            if (request.SessionId != 0 && Find(pending, request) is not null)
                sessions.Remove(request.SessionId);
            fetch.Start(New(pending, usesTopicIds, request), request.SessionEpoch == InitialEpoch);
        }
        else if (Find(pending, request) is not { } session)
        {
            fetch.Refuse(ErrorCode.FetchSessionIdNotFound);
        }
        else if (Continue(session, request, usesTopicIds, pending) is var error and not ErrorCode.None)
        {
            fetch.Refuse(error);
        }
        else if (session.Count == 0)
        {
            sessions.Remove(session.Id);
            fetch.Start(New(pending, usesTopicIds, request), isToKeep: false);
        }
        else
        {
            fetch.Continue(session);
        }
    }

    /// <summary>Builds a response with the error at the top level and in every partition.</summary>
    private static FetchResponse Refusal(FetchRequest request)
    {
        var failed = FetchedPartition.Failed(ErrorCode.UnknownServerError) with { Aborted = [] };
        return new FetchResponse
        {
            ErrorCode = ErrorCode.UnknownServerError,
            Responses = request.Topics.ConvertAll(topic => new FetchResponse.FetchableTopicResponse
            {
                Topic = topic.Topic,
                TopicId = topic.TopicId,
                Partitions = topic.Partitions.ConvertAll(wanted => failed.Response(wanted.Partition)),
            }),
        };
    }

    private static bool IsOfFollower(PendingRequest pending, FetchRequest request) =>
        FetchReader.ReplicaIdOf(request) >= 0
        && pending.Access.Permits(AclOperation.ClusterAction, ResourceType.Cluster, Access.Cluster);

    private FetchSession? Find(PendingRequest pending, FetchRequest request) =>
        sessions.Find(request.SessionId) is { } session && session.Owner == pending.Session.Principal ? session : null;

    private static FetchSession New(PendingRequest pending, bool usesTopicIds, FetchRequest request)
    {
        var session = Recycled<FetchSession>.Take();
        (session.UsesTopicIds, session.IsOfFollower) = (usesTopicIds, IsOfFollower(pending, request));
        session.Owner = pending.Session.Principal;
        session.Update(request);
        return session;
    }

    private ErrorCode Continue(FetchSession session, FetchRequest request, bool usesTopicIds, PendingRequest pending)
    {
        lock (session.Gate)
        {
            if (request.SessionEpoch != session.Epoch)
                return ErrorCode.InvalidFetchSessionEpoch;
            if (session.UsesTopicIds != usesTopicIds)
                return ErrorCode.FetchSessionTopicIdError;
            session.Update(request);
            if (!sessions.Touch(session, pending.Loop.Steady))
                return ErrorCode.FetchSessionIdNotFound;
            session.Advance();
            return ErrorCode.None;
        }
    }
}
