using Confluent.Kafka;
using Millrace.Admin;
using Millrace.Connect.Config;
using ErrorCode = Millrace.Protocol.ErrorCode;

namespace Millrace.Commands;

/// <summary>What went wrong, as the program's user is told: one line on stderr and an exit code.</summary>
internal static class Failure
{
    private const int BrokenPipe = 32;

    /// <param name="message">One mistake a line.</param>
    public static int Usage(string message)
    {
        foreach (var line in message.Split('\n'))
            Console.Error.WriteLine(line);
        return ExitCode.Usage;
    }

    /// <summary>Runs a command to its exit code.</summary>
    public static async Task<int> RunAsync(Func<Task<int>> command)
    {
        try
        {
            return await command();
        }
        catch (Exception failure) when (failure is UsageException or ConfigException or ClusterException
            or KafkaException or IOException or UnauthorizedAccessException)
        {
            return Report(failure);
        }
    }

    private static int Report(Exception failure) => failure switch
    {
        IOException { HResult: BrokenPipe } => ExitCode.Success, // who read the output has enough
        UsageException or ConfigException => Usage(failure.Message),
        ClusterUnreachableException { HasRemedy: true } => Tell($"{failure.Message}.", ExitCode.Unreachable),
        ClusterUnreachableException => Tell(
            $"{failure.Message}. Start a broker with 'millrace server', or give --bootstrap.", ExitCode.Unreachable),
        ClusterException refused => Tell(refused.Message, CodeOf(refused.Code)),
        KafkaException away when away.Error.Code is Confluent.Kafka.ErrorCode.Local_Transport
            or Confluent.Kafka.ErrorCode.Local_AllBrokersDown => Tell(
            $"No broker answers: {away.Error.Reason}. Start one with 'millrace server', or give --bootstrap.",
            ExitCode.Unreachable),
        KafkaException client => Tell(client.Error.Reason, CodeOf((ErrorCode)(short)client.Error.Code)),
        _ => Tell(failure.Message, ExitCode.Failure),
    };

    private static int CodeOf(ErrorCode code) => code switch
    {
        ErrorCode.SaslAuthenticationFailed or ErrorCode.TopicAuthorizationFailed or ErrorCode.GroupAuthorizationFailed
            or ErrorCode.ClusterAuthorizationFailed or ErrorCode.TransactionalIdAuthorizationFailed
            => ExitCode.NotAllowed,
        ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId or ErrorCode.GroupIdNotFound
            or ErrorCode.TransactionalIdNotFound or ErrorCode.ResourceNotFound or ErrorCode.BrokerNotAvailable
            => ExitCode.NotFound,
        ErrorCode.TopicAlreadyExists or ErrorCode.DuplicateResource => ExitCode.Exists,
        _ => ExitCode.Failure,
    };

    private static int Tell(string message, int code)
    {
        Console.Error.WriteLine(message);
        return code;
    }
}
