using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;
using Millrace.Simulation.Clients;

namespace Millrace.Simulation.Quick;

/// <summary>A client of a legal sequence. An error that real clients do not retry fails the world.</summary>
internal abstract class QuickClient(World world, string name) : Clients.Client(world, name)
{
    protected static Route GroupRoute(string group) => new(RouteKind.GroupCoordinator, group);

    /// <summary>Returns the first response that has no error, or one of the expected ones.</summary>
    protected async Task<TResponse> Until<TResponse>(
        ApiKey key, short version, IMessage request, Route? to = null, params ErrorCode[] expected)
        where TResponse : class, IMessage, new()
    {
        while (true)
        {
            if (await Call<TResponse>(key, version, request, to) is not { } response)
                continue;
            var errors = RefusalCheck.ErrorsOf(response, version).Except(expected).ToList();
            if (errors.Count == 0)
                return response;
            Say($"{key}: {string.Join(", ", errors)}");
            if (!errors.TrueForAll(IsRetriable))
                World.Fail($"{Name}: a legal {key} has failed with {string.Join(", ", errors)}");
            await Pause(5, 20);
        }
    }

    /// <summary>Makes a single node create the coordinator's topic. In a cluster, the router does that.</summary>
    protected Task FindCoordinator(string key, sbyte type) => Until<FindCoordinatorResponse>(
        ApiKey.FindCoordinator, 3, new FindCoordinatorRequest { Key = key, KeyType = type });

    /// <summary>Only in a cluster can a node be behind in the metadata, or lack replicas.</summary>
    private bool IsRetriable(ErrorCode error) => error switch
    {
        ErrorCode.ConcurrentTransactions or ErrorCode.UnstableOffsetCommit or ErrorCode.CoordinatorLoadInProgress
            or ErrorCode.CoordinatorNotAvailable or ErrorCode.NotEnoughReplicas => true,
        ErrorCode.NotCoordinator or ErrorCode.NotLeaderOrFollower or ErrorCode.UnknownTopicOrPartition
            or ErrorCode.RequestTimedOut or ErrorCode.NotEnoughReplicasAfterAppend => World.IsCluster,
        _ => false,
    };
}
