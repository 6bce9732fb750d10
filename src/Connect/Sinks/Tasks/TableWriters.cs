using System.Security.Cryptography;
using System.Text;
using Millrace.Client;
using Millrace.Client.Groups;
using Millrace.Client.Routing;
using Millrace.Protocol;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>A consumer group that has written a topic to a table of a target.</summary>
/// <param name="Target">A hash of the table's address and name.</param>
/// <param name="Group">The consumer group.</param>
/// <param name="Topic">The topic that it reads.</param>
/// <param name="Table">The source's table; empty if the records do not name it.</param>
internal sealed record WriterEntry(string Target, string Group, string Topic, string Table)
{
    public static WriterEntry? Parse(string text) => text.Split('/') is [var target, var group, var topic, var table]
        ? new(target, Uri.UnescapeDataString(group), topic, Uri.UnescapeDataString(table)) : null;

    public override string ToString() =>
        $"{Target}/{Uri.EscapeDataString(Group)}/{Topic}/{Uri.EscapeDataString(Table)}";
}

/// <summary>
/// Records which topics and source tables have written to each table of a target, for all tasks and connectors of the
/// cluster. An entry counts while its connector's group has offsets of its topic. Owned by one task.
/// </summary>
internal sealed class TableWriters(SinkContext context, RequestRouter router)
{
    private const int MaxEntries = 100_000;
    private readonly TopicHistory _history = new(router, context.Config, _ => { }, group: "/writers");
    private readonly string _group = context.Config.GroupId;
    private HashSet<WriterEntry>? _stored;

    /// <summary>Call it before the first write.</summary>
    public Task AddAsync(SinkTargetName target, SubscribedTopic topic, string? table, CancellationToken cancellation) =>
        AddAsync(new(IdOf(target), _group, topic.Name, table ?? ""), new(0, topic.Id, topic.Count), cancellation);

    /// <summary>Records that the user has set or reset the connector's offsets, so that it is no longer new.</summary>
    public Task AddResetAsync(CancellationToken cancellation) =>
        AddAsync(new("reset", _group, "", ""), new(0, "none", 0), cancellation);

    /// <summary>Describes another topic or source table that has written to the target; null if there is none.
    /// </summary>
    public async Task<string?> FindOtherAsync(
        SinkTargetName target, string topic, string? table, CancellationToken cancellation)
    {
        var wanted = IdOf(target);
        foreach (var other in (await ReadAsync(cancellation)).Where(writer => writer.Target == wanted))
        {
            var isOtherTable = other.Table.Length > 0 && table is { Length: > 0 } && other.Table != table;
            if ((other.Topic != topic || isOtherTable) && await CountsAsync(other, cancellation))
                return $"topic {other.Topic}" + (other.Table.Length > 0 ? $" (table {other.Table})" : "")
                    + $", from the consumer group {other.Group}";
        }
        return null;
    }

    /// <summary>
    /// For a new connector, the others that have written one of its topics anywhere. A connector is new until it has
    /// offsets, has written or was reset.
    /// </summary>
    public async Task<List<WriterEntry>> PredecessorsAsync(
        IReadOnlyList<SubscribedTopic> topics, CancellationToken cancellation)
    {
        _stored = await ReadAsync(cancellation);
        var names = topics.Select(topic => topic.Name).ToHashSet();
        var others = _stored.Where(writer => names.Contains(writer.Topic)).ToList();
        var isNew = others.Count > 0 && !_stored.Any(writer => writer.Group == _group)
            && (await StartOffsets.CommittedAsync(router, context.Config, cancellation)).Count == 0;
        return isNew ? others : [];
    }

    /// <summary>The groups that have written to each table, by the table's id.</summary>
    public async Task<ILookup<string, string>> GroupsAsync(CancellationToken cancellation) =>
        (await ReadAsync(cancellation)).ToLookup(writer => writer.Target, writer => writer.Group);

    public string IdOf(SinkTargetName target) => IdOf(target, _group);

    /// <param name="group">Stands for the address of a target that has none.</param>
    public static string IdOf(SinkTargetName target, string group) => Convert.ToHexString(
        SHA256.HashData(Encoding.UTF8.GetBytes($"{target.Address ?? group}\0{target.Stored}")), 0, 16);

    /// <summary>Whether the writer's group has offsets of its topic, or may not be read.</summary>
    public async Task<bool> CountsAsync(WriterEntry writer, CancellationToken cancellation)
    {
        try
        {
            var offsets = await new GroupOffsets(router, writer.Group).FetchAsync(cancellation);
            return offsets.Keys.Any(id => id.Topic == writer.Topic);
        }
        catch (ClusterException e) when (e.Code == ErrorCode.GroupAuthorizationFailed)
        {
            return true;
        }
    }

    private async Task AddAsync(WriterEntry writer, TopicIdentity topic, CancellationToken cancellation)
    {
        _stored ??= await ReadAsync(cancellation);
        if (_stored.Count >= MaxEntries || _stored.Contains(writer))
            return;
        await _history.WriteAsync(new() { [$"{writer}"] = topic }, cancellation);
        _stored.Add(writer);
    }

    private async Task<HashSet<WriterEntry>> ReadAsync(CancellationToken cancellation) =>
        [.. (await _history.ReadAsync(cancellation)).Keys.Select(WriterEntry.Parse).OfType<WriterEntry>()];
}
