using System.Text.Json.Nodes;
using Millrace.Broker.Etcd.Gateway;

namespace Millrace.Broker.Etcd.Members;

/// <summary>A member as etcd's membership API lists it.</summary>
/// <param name="Id">etcd's id, which is never used again.</param>
/// <param name="NodeId">The node, from the member's peer URL; -1 if that is no node's.</param>
/// <param name="IsLearner">Whether it has no vote yet.</param>
internal sealed record ListedMember(string Id, int NodeId, bool IsLearner)
{
    /// <summary>etcd 3.4 lists what the member has applied, so a linearizable read first makes it catch up.</summary>
    /// <exception cref="EtcdException">A call failed.</exception>
    public static async Task<List<ListedMember>> AllAsync(EtcdEndpoint etcd, CancellationToken stop)
    {
        await etcd.CallAsync("kv/range", new() { ["key"] = Convert.ToBase64String("/"u8) }, stop);
        return In(await etcd.CallAsync("cluster/member/list", [], stop));
    }

    public static List<ListedMember> In(JsonNode response) =>
    [
        .. (response["members"]?.AsArray() ?? []).Select(member => new ListedMember(
            $"{member!["ID"]}", NodeOf($"{member["peerURLs"]?[0]}"), (bool?)member["isLearner"] == true)),
    ];

    /// <exception cref="EtcdException">The call failed, or etcd would lose its majority.</exception>
    public Task RemoveAsync(EtcdEndpoint etcd, CancellationToken stop) =>
        etcd.CallAsync("cluster/member/remove", new() { ["ID"] = Id }, stop);

    private static int NodeOf(string peerUrl) =>
        peerUrl.Split(["node", ":"], StringSplitOptions.None) is [.., var id, _] && int.TryParse(id, out var node)
        && peerUrl == MemberFolder.PeerUrl(node)
            ? node
            : -1;
}
