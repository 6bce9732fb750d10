using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Client.Routing;

/// <summary>
/// A request, the highest API version to use, and a function that extracts the response's error code.
/// </summary>
public sealed record Request<TResponse>(
    ApiKey Key, IMessage Message, short Highest, Func<TResponse, ErrorCode> ErrorOf)
    where TResponse : IMessage, new()
{
    /// <summary>The lowest version in which the request means what the caller intends.</summary>
    public short Lowest { get; init; }

    /// <summary>How long the request allows the broker to wait; added to request.timeout.ms.</summary>
    public TimeSpan BrokerWait { get; init; }

    /// <summary>Whether the response may be overwritten by the link's second such response after it.</summary>
    public bool ReusesMemory { get; init; }
}

/// <summary>The key type of a FindCoordinator request, with Kafka's wire values.</summary>
public enum CoordinatorKey : sbyte
{
    Group = 0,
    Transaction = 1,
}
