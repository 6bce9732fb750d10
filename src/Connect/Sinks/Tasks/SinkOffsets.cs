using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Client;
using Millrace.Client.Groups;
using Millrace.Client.Routing;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>Shows and changes a sink's offsets in Kafka Connect's form: the group's, and those in the target.</summary>
internal sealed class SinkOffsets(ISink sink, SinkContext context, RequestRouter router)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(100);
    private readonly GroupOffsets _group = new(router, context.Config.GroupId);

    public async Task<IReadOnlyList<ConnectorOffset>> ReadAsync(CancellationToken cancellation) =>
    [
        .. (await _group.FetchAsync(cancellation)).OrderBy(pair => pair.Key).Select(pair => new ConnectorOffset(
            new JsonObject { ["kafka_partition"] = pair.Key.Partition, ["kafka_topic"] = pair.Key.Topic },
            new JsonObject { ["kafka_offset"] = pair.Value.Offset })),
    ];

    /// <summary>Waits until the tasks on other workers have stopped too.</summary>
    public async Task WaitForTasksAsync(CancellationToken cancellation)
    {
        while (await _group.HasMembersAsync(cancellation))
            await Task.Delay(Poll, cancellation);
    }

    /// <param name="offsets">The changes; null resets all.</param>
    /// <param name="cancellation">Cancels the change, which can be repeated.</param>
    public async Task AlterAsync(IReadOnlyList<ConnectorOffset>? offsets, CancellationToken cancellation)
    {
        var existing = await new Subscription(router, context.Config).PartitionsAsync(cancellation);
        var changes = new Dictionary<TopicPartition, long?>();
        foreach (var (partition, offset) in offsets ?? [])
        {
            var id = new TopicPartition(
                partition["kafka_topic"]?.ToString() ?? throw new FormatException("A partition needs kafka_topic"),
                (int)Math.Min(Number(partition, "kafka_partition"), int.MaxValue));
            changes[id] = offset is null ? null : existing.Contains(id) ? Number(offset, "kafka_offset")
                : throw new FormatException($"{id} is not a partition of the connector's topics");
        }
        await WaitForTasksAsync(cancellation);
        if (offsets is null)
            changes = existing.Union((await _group.FetchAsync(cancellation)).Keys)
                .ToDictionary(id => id, _ => (long?)null);

        // A topic whose offsets are all new may be another one.
        var renewed = existing.GroupBy(id => id.Topic).Where(topic => topic.All(changes.ContainsKey))
            .Select(topic => topic.Key).ToList();
        await ChangeTargetAsync(changes, renewed, cancellation);
        await new TableWriters(context, router).AddResetAsync(cancellation);
        await _group.DeleteAsync(
            changes.Where(change => change.Value is null).Select(change => change.Key), cancellation);
        await _group.CommitAsync(changes.Where(change => change.Value is not null)
            .ToDictionary(change => change.Key, change => new GroupOffset(change.Value!.Value)), cancellation);

        if (offsets is null)
            await EndFindingsAsync(cancellation);

        // Versions stay in the target, whatever the offsets are.
        if (sink.UsesVersions(context.Config))
            return;
        var history = new TopicHistory(router, context.Config, context.Log);
        var known = await history.ReadAsync(cancellation);
        await history.WriteAsync(renewed.Where(topic => known.GetValueOrDefault(topic) is not null)
            .ToDictionary(topic => topic, _ => default(TopicIdentity)), cancellation);
    }

    /// <summary>The sink reads all records again, and so finds again what still applies.</summary>
    private async Task EndFindingsAsync(CancellationToken cancellation)
    {
        var findings = new StoredFindings(sink, context.Config, router);
        await findings.ReadAsync(cancellation);
        await findings.EndAsync(_ => true, cancellation);
    }

    /// <summary>An origin is removed last, and also takes the offsets of partitions that only its topic had.</summary>
    private async Task ChangeTargetAsync(
        Dictionary<TopicPartition, long?> changes, List<string> renewed, CancellationToken cancellation)
    {
        await using var task = await sink.OpenAsync(context, cancellation);
        var store = renewed.Count > 0 ? task.Origins : null;
        var origins = store is null ? [] : await store.ReadOriginsAsync(renewed, cancellation);
        var inTarget = new Dictionary<TopicPartition, long?>(changes);
        foreach (var (topic, origin) in origins)
        {
            for (var partition = 0; partition < TopicOrigin.Parse(origin)?.Partitions; partition++)
                inTarget.TryAdd(new TopicPartition(topic, partition), null);
        }
        await task.SetOffsetsAsync(inTarget, cancellation);
        foreach (var topic in origins.Keys)
            await store!.WriteOriginAsync(topic, "", cancellation);
    }

    private static long Number(JsonObject owner, string name) =>
        long.TryParse(owner[name]?.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
            : throw new FormatException($"{name} must be a whole number of at least 0");
}
