using System.Text.Json;
using Millrace.Base.Config;
using Millrace.Protocol;

namespace Millrace.Client;

/// <summary>An error from a Kafka cluster, with Kafka's error code and a readable message.</summary>
public class ClusterException(ErrorCode code, string message, Exception? cause = null) : Exception(message, cause)
{
    public ErrorCode Code { get; } = code;

    /// <summary>The object of the request, such as a topic's name; null if the message has none.</summary>
    public string? Subject { get; private init; }

    /// <summary>The broker's own error message, if it sent one.</summary>
    public string? BrokerMessage { get; private init; }

    /// <summary>The problem and its fix, if it is known that only a change of settings resolves the error.</summary>
    public (string Problem, string Remedy)? Refusal { get; init; }

    /// <summary>Whether the same request may succeed later.</summary>
    public bool IsRetriable => Refusal is null && Retriable.Is(Code);

    /// <summary>Creates an error with a <see cref="Refusal"/>.</summary>
    public static ClusterException Refused(ErrorCode code, string problem, string remedy, Exception? cause = null) =>
        new(code, $"{problem}\n  Fix: {remedy}", cause) { Refusal = (problem, remedy) };

    /// <param name="code">Kafka's error code.</param>
    /// <param name="subject">The object of the request, such as a topic's name.</param>
    /// <param name="brokerMessage">The broker's error message, if any.</param>
    /// <param name="needs">The permission to name if the error is its denial.</param>
    public static ClusterException Of(
        ErrorCode code, string subject, string? brokerMessage = null, NeededPermission? needs = null) =>
        new(code, $"{subject}: " + (needs?.Denial == code
            ? $"this user is not authorized: this needs the permission {needs}; grant it with 'acl create'"
            : brokerMessage is { Length: > 0 } ? brokerMessage : Meaning(code)))
        {
            Subject = subject,
            BrokerMessage = brokerMessage,
        };

    /// <exception cref="ClusterException">The code is not NONE.</exception>
    public static void Check(
        ErrorCode code, string subject, string? brokerMessage = null, NeededPermission? needs = null)
    {
        if (code != ErrorCode.None)
            throw Of(code, subject, brokerMessage, needs);
    }

    private static string Meaning(ErrorCode code) => code switch
    {
        ErrorCode.UnknownTopicOrPartition => "there is no such topic or partition",
        ErrorCode.UnknownTopicId => "the topic no longer exists",
        ErrorCode.InvalidTopic => "invalid topic name; use up to 249 letters, digits, '.', '_' and '-'",
        ErrorCode.TopicAlreadyExists => "the topic already exists",
        ErrorCode.GroupIdNotFound => "there is no such group",
        ErrorCode.NonEmptyGroup or ErrorCode.UnknownMemberId => "the group has members; stop them first",
        ErrorCode.GroupSubscribedToTopic => "the group is subscribed to the topic; stop its members first",
        ErrorCode.OffsetOutOfRange => "the offset is out of range",
        ErrorCode.TransactionalIdNotFound => "there is no such transactional id",
        ErrorCode.SecurityDisabled => "the cluster has no authorizer: all clients have full access",
        ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed
            or ErrorCode.ClusterAuthorizationFailed or ErrorCode.TransactionalIdAuthorizationFailed =>
            $"this user is not authorized ({Name(code)}); grant access with 'acl create'",
        ErrorCode.LeaderNotAvailable or ErrorCode.NotLeaderOrFollower => "a partition currently has no leader",
        ErrorCode.CoordinatorNotAvailable or ErrorCode.NotCoordinator or ErrorCode.CoordinatorLoadInProgress =>
            $"the coordinator is not available ({Name(code)}); try again",
        ErrorCode.RequestTimedOut => "the request timed out; the operation may still complete",
        ErrorCode.KafkaStorageError => "a disk of the broker or its remote storage has failed; see the broker's log",
        ErrorCode.MessageTooLarge => "the record is larger than the topic's max.message.bytes",
        ErrorCode.NotEnoughReplicas => "fewer replicas are in sync than min.insync.replicas requires",
        ErrorCode.UnsupportedVersion => "the brokers do not support this request",
        _ => Name(code),
    };

    private static string Name(ErrorCode code) =>
        $"{JsonNamingPolicy.SnakeCaseUpper.ConvertName($"{code}")} ({(short)code})";
}

/// <summary>No bootstrap broker is reachable, or a broker is unreachable at its advertised address.</summary>
public sealed class ClusterUnreachableException(string message, Exception? cause = null)
    : ClusterException(ErrorCode.NetworkException, message, cause)
{
    /// <summary>True if the port uses another protocol and the message already says how to connect.</summary>
    public bool HasRemedy { get; init; }

    /// <summary>The address to which no connection was opened, and why; null after any other failure.</summary>
    public string? ConnectFailure { get; internal init; }

    /// <summary>True if the connection failed after it was opened, so the request may have taken effect.</summary>
    public bool WasSent { get; private init; }

    internal static ClusterUnreachableException NoResponse(HostPort broker, string why, Exception cause) =>
        new($"The broker at {broker} does not respond: {why}", cause) { WasSent = true };
}
