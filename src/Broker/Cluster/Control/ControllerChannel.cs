using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Control;

/// <summary>
/// Sends each request to whichever node leads the metadata log, and again when the leader changes or does not respond.
/// Any thread may send; the attempts run on the controller's loop.
/// 1. Each request gets exactly one response, at the latest soon after <see cref="TimeoutMs"/>. That to a change of
/// the voters also waits for the change's end.
/// 2. The response to an administrative request follows the publication of its change on this node.
/// 3. A single node uses no timer: its controller decides at once.
/// </summary>
/// <param name="remote">Null on a single node.</param>
internal sealed class ControllerChannel(
    ILoop loop, ILoop background, IMetadataLog metadataLog, ControllerRequests local, RemoteController? remote)
    : IControllerChannel
{
    /// <summary>Longer than a failover, and shorter than the timeouts of clients.</summary>
    public const int TimeoutMs = 8000;

    private const int PollMs = 50;

    private const string NoController = "The cluster has no active controller, so the request was not answered; a "
        + "change may yet take effect. A majority of the voters must run and reach each other.";

    /// <summary>Whether this node's controller rejected its last change because the disk is full.</summary>
    public bool IsDiskFull => local.IsDiskFull;

    public void Send<TResponse>(ApiKey key, IMessage request, Action<TResponse> done)
        where TResponse : IMessage => Send(ControllerCall.Of(key, request), response => done((TResponse)response));

    public void Send(ControllerCall call, Action<IMessage> done, int timeoutMs = TimeoutMs)
    {
        var respond = local.Voters?.AfterTheEnd(call, done) ?? done;
        loop.Post(() => Pursue(new Attempts(call, respond, loop.Steady + timeoutMs)));
    }

    /// <summary>Asks only this node's controller, for the controller listener; null means that it is not active.
    /// </summary>
    public void Decide(ControllerCall call, Action<IMessage?> done) => loop.Post(() => local.Handle(call, done));

    private void Pursue(Attempts request)
    {
        if (request.IsAnswered)
            return;
        if (remote is not null && loop.Steady >= request.Deadline)
        {
            request.IsAnswered = true;
            request.Done(Refusals.Undecided(request.Call, ErrorCode.RequestTimedOut, NoController));
            return;
        }

        if (metadataLog.Leader is { } leader && leader != request.SentTo)
            Attempt(request, leader);
        if (!request.IsAnswered)
            loop.Schedule(loop.Steady + PollMs, () => Pursue(request));
    }

    private void Attempt(Attempts request, MetadataLeader leader)
    {
        request.SentTo = leader;
        if (leader.Address is { } address)
            remote!.Send(address, request.Call, TimeoutMs, OnResponse);
        else
            local.Handle(request.Call, OnResponse);

        void OnResponse(IMessage? response)
        {
            if (response is null && request.SentTo == leader)
                request.SentTo = null;
            if (response is null || request.IsAnswered)
                return;
            request.IsAnswered = true;
            if (request.Call.IsOfBroker || remote is null)
                request.Done(response);
            else if (leader.IsSelf)
                background.Post(() => request.Done(response));
            else
                metadataLog.CatchUp(() => background.Post(() => request.Done(response)));
        }
    }

    private sealed record Attempts(ControllerCall Call, Action<IMessage> Done, Instant Deadline)
    {
        /// <summary>The leader from which a response is awaited.</summary>
        public MetadataLeader? SentTo { get; set; }

        public bool IsAnswered { get; set; }
    }
}
