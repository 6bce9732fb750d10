using Millrace.Core.Coordinators;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Groups.Streams;

/// <summary>Requests that the controller create a Streams application's internal topics.</summary>
internal sealed record CreateInternalTopics(
    string GroupId, IReadOnlyList<CreateTopicsRequest.CreatableTopic> Topics) : CoordinatorMessage;
