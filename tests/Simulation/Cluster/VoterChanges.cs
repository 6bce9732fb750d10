using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Shared.Simulated;
using Millrace.Simulation.Machine;
using Millrace.Simulation.Network;

namespace Millrace.Simulation.Cluster;

/// <summary>
/// The fault in which two operators add and remove voters at the same time, during all other faults. The nodes keep
/// their first settings, and all can be voters.
/// 1. Each stored list continues the one before it: a change ends, or is cancelled, before the next begins.
/// 2. Only a voter begins a controller epoch.
/// 3. In the end no change is under way, and every node has the stored list.
/// </summary>
internal sealed class VoterChanges(World world, SimQuorum store)
{
    private const int Operators = 2;

    private StoreState State => new(new StoreRange([.. store.Entries], 0));

    public static bool Applies(World world) => world.IsCluster && world.Seed % 4 == 3;

    /// <summary>Null for the seeds without this fault.</summary>
    public static VoterChanges? Of(World world, SimQuorum store) => Applies(world) ? new(world, store) : null;

    public void Start()
    {
        store.Applying += Check;
        if (world.Bug == PlantedBug.VoterChangesAreNotCompared)
            store.IgnoredCondition = QuorumKeys.Voters;
        for (var i = 0; i < Operators; i++)
        {
            var client = new Operator(world, i);
            world.Time.After(0, Lane.Client, () => _ = client.Run());
        }
    }

    public string? WhyNotSettled()
    {
        if (State.Voters is not { } stored)
            return null;
        var differing = world.Nodes.FirstOrDefault(node => $"{node.Broker!.Voters}" != $"{stored}");
        return stored.Change is not null ? $"the store has {stored}"
            : differing is not null ? $"node {differing.Id} has {differing.Broker!.Voters}, and the store {stored}"
            : null;
    }

    private void Check(StoreWrite write)
    {
        if (!write.Puts.Any(put => put.Key is QuorumKeys.Voters or QuorumKeys.Leader)
            || State is not { Cluster: { } cluster } before)
            return;
        var written = new StoreState(new StoreRange(write.Puts, 0));
        var voters = before.Voters?.Ids ?? cluster.VoterIds;
        if (written[QuorumKeys.Leader] is { } value && LeaderRecord.Of(value).NodeId is var leader
            && !QuorumKeys.Ids(voters).Contains(leader))
            world.Fail($"node {leader} begins a controller epoch, but the voters are {voters}");

        // A node that repairs a restored store compares the cluster too.
        var isRepair = write.Conditions.Any(condition => condition.Key == QuorumKeys.Cluster);
        if (written.Voters is { } next && !isRepair)
            CheckStep(before.Voters, voters, next);
    }

    private void CheckStep(VoterList? former, string voters, VoterList next)
    {
        var change = former?.Change;
        var expected = QuorumKeys.Ids(voters).ToHashSet();
        if (next.Change is null && change is not null)
        {
            _ = change.IsAddition ? expected.Add(change.Voter.Id) : expected.Remove(change.Voter.Id);
            world.Sometimes.Count(change.IsAddition ? Rare.VoterAdded : Rare.VoterRemoved);
        }

        var dropsChange = change is not null && next.Change is not null && next.Change.Voter.Id != change.Voter.Id;
        if (dropsChange || next.Epoch <= former?.Epoch || !expected.SetEquals(QuorumKeys.Ids(next.Ids)))
            world.Fail($"a change of the voters is lost: {next} follows {former}");
        world.Trace.Line($"the voters are {next}");
    }

    private sealed class Operator(World world, int number) : Clients.Client(world, $"operator{number}")
    {
        private const int RoundMs = 1500;

        protected override async Task Work()
        {
            // The operators act at the same moments, so that their requests race.
            await World.Time.Delay(RoundMs - (int)(World.Time.Now.Milliseconds % RoundMs));
            if (World.IsQuiet)
                return;
            var id = World.Nodes[Random.Next(World.Nodes.Count)].Id;
            if (Random.Next(2) == 0)
                Say($"adds voter {id}: {await Add(id)}");
            else
                Say($"removes voter {id}: {await Remove(id)}");
        }

        private async Task<ErrorCode?> Add(int id)
        {
            var request = new AddRaftVoterRequest
            {
                ClusterId = null,
                TimeoutMs = 5000,
                VoterId = id,
                Listeners = [new() { Name = "CONTROLLER", Host = $"{SimNetwork.AddressOf(id)}", Port = 9093 }],
            };
            return (await Call<AddRaftVoterResponse>(ApiKey.AddRaftVoter, 1, request))?.ErrorCode;
        }

        private async Task<ErrorCode?> Remove(int id)
        {
            var request = new RemoveRaftVoterRequest { ClusterId = null, VoterId = id };
            return (await Call<RemoveRaftVoterResponse>(ApiKey.RemoveRaftVoter, 0, request))?.ErrorCode;
        }
    }
}
