using System.Text.Json.Nodes;
using Millrace.Integration.Commands;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>
/// A voter returns to an earlier state while the others run. A snapshot of a disk keeps the member's folder itself, so
/// only etcd can notice it.
/// </summary>
public sealed class RestoredVoterTests
{
    private const string EtcdFolder = "__cluster_metadata-0/etcd";
    private const string EtcdData = $"{EtcdFolder}/data";
    private const string Replaced = "as a new etcd member";

    [Fact(Explicit = true)]
    public async Task AMemberFromABackupIsReplaced()
    {
        await using var cluster = await MillraceCluster.Start();
        var voter = cluster[3];
        using var backup = await BackUp(voter);
        await StopAfterCreating(voter, "later");
        await backup.RestoreTo(voter.Data);

        await StartAndRejoin(voter);

        AssertWasReplaced(voter);
        await AssertThirdVoterCounts(cluster);
    }

    /// <summary>
    /// Only a leader that has the member's acknowledgements notices the loss. A busy machine can cause an election at
    /// any time, after which the member catches up, so the snapshot is then restored again.
    /// </summary>
    [Fact(Explicit = true)]
    public async Task AMemberFromADiskSnapshotIsReplacedUnderTheSameLeader()
    {
        const int MaxAttempts = 5;
        await using var cluster = await MillraceCluster.Start();
        var voter = cluster[3];
        using var snapshot = await BackUp(voter);

        for (var attempt = 1; attempt <= MaxAttempts && !WasReplaced(voter); attempt++)
        {
            await StopAfterCreating(voter, $"later-{attempt}");
            await snapshot.RestoreTo(voter.Data, EtcdData);
            await StartAndRejoin(voter);
        }

        AssertWasReplaced(voter);
        await AssertThirdVoterCounts(cluster);
    }

    [Fact(Explicit = true)]
    public async Task AMemberFromADiskSnapshotCatchesUpUnderANewLeader()
    {
        await using var cluster = await MillraceCluster.Start();
        var voter = cluster[3];
        using var snapshot = await BackUp(voter);
        await StopAfterCreating(voter, "later");
        await snapshot.RestoreTo(voter.Data, EtcdData);
        await CauseElection(cluster[1], cluster[2]);

        await StartAndRejoin(voter);

        await AssertThirdVoterCounts(cluster);
        Assert.False(WasReplaced(voter), voter.AllErrors);
        Assert.Contains("later", await new CommandLine(voter.Bootstrap).Run("topic list"), StringComparison.Ordinal);
    }

    private static async Task<DataBackup> BackUp(ClusterNode voter)
    {
        await voter.Terminate();
        var backup = await DataBackup.Of(voter.Data);
        await voter.Start();
        return backup;
    }

    private static async Task StopAfterCreating(ClusterNode voter, string topic)
    {
        var command = new CommandLine(voter.Bootstrap);
        await command.Run("cluster status --wait 100");
        await command.Run("topic create {0}", topic);
        await voter.Terminate();
    }

    private static async Task StartAndRejoin(ClusterNode voter)
    {
        await voter.Start();
        using var http = new HttpClient();
        await Poll.Until(
            async () =>
            {
                using var response = await http.GetAsync(
                    $"http://{voter.Http}/readyz?rejoined", TestContext.Current.CancellationToken);
                return response.IsSuccessStatusCode;
            },
            () => voter.AllErrors);
    }

    private static bool WasReplaced(ClusterNode voter) =>
        voter.AllErrors.Contains(Replaced, StringComparison.Ordinal);

    private static void AssertWasReplaced(ClusterNode voter)
    {
        Assert.True(WasReplaced(voter), voter.AllErrors);

        // The cluster's status is healthy from the first such line, so it must be about the new member.
        Assert.DoesNotMatch($"(?s)etcd member serves.*{Replaced}", voter.Process.Errors);
        Assert.True(Directory.Exists(Path.Combine(voter.Data, $"{EtcdData}-replaced")));
    }

    /// <summary>Without the first voter, a change needs the vote of the third.</summary>
    private static async Task AssertThirdVoterCounts(MillraceCluster cluster)
    {
        var command = new CommandLine(cluster[3].Bootstrap);
        await command.Run("cluster status --wait 100");
        await cluster[1].Kill();
        await command.Run("topic create with-its-vote -r 2");
    }

    /// <summary>Asks each member to hand the leadership to the other. The one that does not lead refuses.</summary>
    private static async Task CauseElection(ClusterNode first, ClusterNode second)
    {
        var term = await Term();
        await HandOver(first, second);
        await HandOver(second, first);
        await Poll.Until(async () => await Term() != term, () => $"etcd is still in term {term}.");

        async Task<string> Term() => $"{(await CallEtcd(first, "status", []))["raftTerm"]}";

        static async Task HandOver(ClusterNode from, ClusterNode to)
        {
            var successor = $"{(await CallEtcd(to, "status", []))["header"]!["member_id"]}";
            await CallEtcd(from, "transfer-leadership", new() { ["targetID"] = successor });
        }
    }

    private static async Task<JsonNode> CallEtcd(ClusterNode voter, string method, JsonObject request) =>
        JsonNode.Parse(await ChildProcess.Run(
            "", "curl", "-sS", "--noproxy", "*", "--unix-socket", Path.Combine(voter.Data, EtcdFolder, "client:0"),
            "-d", request.ToJsonString(), $"http://localhost/v3/maintenance/{method}"))!;
}
