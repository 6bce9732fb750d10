using System.Security.Cryptography;
using System.Text;
using Millrace.Client;
using Millrace.Client.Groups;
using Millrace.Client.Routing;
using Millrace.Protocol;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Records which topics and source tables have written to each table of a target, for all tasks and connectors of the
/// cluster. An entry counts while its connector's group has offsets of its topic. Owned by one task.
/// </summary>
internal sealed class TableWriters(SinkContext context, RequestRouter router)
{
    private const int MaxEntries = 100_000;
    private readonly TopicHistory _history = new(router, context.Config, _ => { }, group: "/writers");
    private HashSet<string>? _stored;

    /// <summary>Call it before the first write.</summary>
    public async Task AddAsync(
        SinkTargetName target, SubscribedTopic topic, string? table, CancellationToken cancellation)
    {
        _stored ??= [.. (await _history.ReadAsync(cancellation)).Keys];
        var entry = string.Join('/', IdOf(target), Uri.EscapeDataString(context.Config.GroupId), topic.Name,
            Uri.EscapeDataString(table ?? ""));
        if (_stored.Count >= MaxEntries || _stored.Contains(entry))
            return;
        await _history.WriteAsync(new() { [entry] = new TopicIdentity(0, topic.Id, topic.Count) }, cancellation);
        _stored.Add(entry);
    }

    /// <summary>Describes another topic or source table that has written to the target; null if there is none.
    /// </summary>
    public async Task<string?> FindOtherAsync(
        SinkTargetName target, string topic, string? table, CancellationToken cancellation)
    {
        var wanted = IdOf(target);
        foreach (var entry in (await _history.ReadAsync(cancellation)).Keys)
        {
            if (entry.Split('/') is not [var id, var escapedGroup, var otherTopic, var escapedTable] || id != wanted)
                continue;
            var group = Uri.UnescapeDataString(escapedGroup);
            var otherTable = Uri.UnescapeDataString(escapedTable);
            var isOtherTable = otherTable.Length > 0 && table is { Length: > 0 } && otherTable != table;
            if ((otherTopic != topic || isOtherTable) && await ReadsAsync(group, otherTopic, cancellation))
                return $"topic {otherTopic}" + (otherTable.Length > 0 ? $" (table {otherTable})" : "")
                    + $", from the consumer group {group}";
        }
        return null;
    }

    private string IdOf(SinkTargetName target) => Convert.ToHexString(
        SHA256.HashData(Encoding.UTF8.GetBytes($"{target.Address ?? context.Config.GroupId}\0{target.Stored}")), 0, 16);

    private async Task<bool> ReadsAsync(string group, string topic, CancellationToken cancellation)
    {
        try
        {
            return (await new GroupOffsets(router, group).FetchAsync(cancellation)).Keys.Any(id => id.Topic == topic);
        }
        catch (ClusterException e) when (e.Code == ErrorCode.GroupAuthorizationFailed)
        {
            return true;
        }
    }
}
