using Millrace.Broker.Network;
using Millrace.Core.Authorization;
using Millrace.Core.Coordinators;
using Millrace.Core.Groups;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Coordinators;

/// <summary>A request to a coordinator, as the token that its core replies to.</summary>
internal class CoordinatorRequest(Action<IMessage> answer) : PendingReply
{
    /// <summary>Delivers the response. Called once, from any thread, with no lock held.</summary>
    public Action<IMessage> Answer { get; } = answer;

    /// <summary>Whether the result has one of the <see cref="FatalErrors"/> outside its response.</summary>
    public bool IsRefused { get; init; }
}

/// <summary>A client's request to the group coordinator.</summary>
internal sealed class GroupRequest(PendingRequest pending) : CoordinatorRequest(pending.Reply)
{
    public RequestContext Context => new(pending.Version, pending.Header.ClientId, pending.Connection.ClientHost)
    {
        Rights = pending.Access.IsEnforced ? new TopicRights(pending.Access) : null,
    };

    private sealed class TopicRights(Access access) : ITopicRights
    {
        public bool MayDescribe(string topic) => access.Permits(AclOperation.Describe, ResourceType.Topic, topic);

        public bool MayCreate(string topic) => access.AllowsOnTopicOrCluster(AclOperation.Create, topic);
    }
}
