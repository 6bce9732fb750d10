using Millrace.Admin.Topics;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Tables;
using Millrace.Connect.Runtime;
using Millrace.Connect.Runtime.Cluster;
using Millrace.Protocol;

namespace Millrace.Admin.Connectors;

/// <summary>The workers' topic, reached through a node's own broker. It connects on first use.</summary>
/// <param name="exists">Whether the node's metadata has a topic.</param>
/// <param name="properties">The client properties with which the node logs in.</param>
public sealed class WorkerTopic(
    string bootstrapServers, Func<string, bool> exists, IReadOnlyDictionary<string, string>? properties = null)
    : IWorkerTopic, IDisposable
{
    /// <summary>Segments are short: only closed ones are compacted, and a starting node reads them all.</summary>
    private NewTopic Definition => new(Name, 1)
    {
        Configs = new Dictionary<string, string>
        {
            ["cleanup.policy"] = "compact",
            ["segment.ms"] = "600000",
            ["max.message.bytes"] = "50000000",
        },
    };

    private readonly Lazy<KafkaCluster> _cluster = new(() => new KafkaCluster(bootstrapServers, properties));

    /// <summary>
    /// Encrypts commands and replies, which hold properties and records; null to send them as they are.
    /// </summary>
    public StoredSecrets? Secrets { get; init; }

    public string Name { get; init; } = IConnectors.WorkersTopic;

    public bool IsInUse => HasStoredConnectors || exists(Name);

    public bool HasStoredConnectors => exists(IConnectors.Topic);

    public ITableLog OpenLog() => new Partition(this, exists);

    public void Dispose()
    {
        if (_cluster.IsValueCreated)
            _cluster.Value.Dispose();
    }

    private static bool IsCall(ReadOnlySpan<byte> key) => key.StartsWith("Command/"u8) || key.StartsWith("Reply/"u8);

    /// <summary>Decrypts a command. An unencrypted one gets a tombstone, so that compaction removes it.</summary>
    private async Task<byte[]> OpenAsync(byte[]? key, byte[]? value, CancellationToken cancellation)
    {
        if (value is null || Secrets is null || !IsCall(key))
            return value ?? [];
        if (Secrets.DecryptCommand(value) is { } plain)
        {
            if (plain.Length == 0)
                Secrets.Log("Skipped a connector command that another master key encrypted. If requests time out, "
                    + "give every node the same master keys.");
            return plain;
        }

        try
        {
            if (Secrets.EncryptsCommands)
                await _cluster.Value.Records.ProduceAsync(Name, 0, key, null, [], cancellation);
        }
        catch (ClusterException)
        {
            // The next node that starts finds the command again.
        }

        return value;
    }

    /// <exception cref="ClusterException">The topic is missing and cannot be created.</exception>
    public async Task CreateAsync(CancellationToken cancellation)
    {
        try
        {
            await _cluster.Value.Topics.CreateAsync(Definition, cancellation: cancellation);
        }
        catch (ClusterException there) when (there.Code == ErrorCode.TopicAlreadyExists)
        {
            // Another node was first.
        }
        catch (ClusterException denied) when (denied.Code == ErrorCode.TopicAuthorizationFailed)
        {
            // Kafka checks the right to create even if the topic exists.
            await _cluster.Value.Topics.DescribeAsync(Name, cancellation);
        }
    }

    /// <summary>Encrypts the commands that it appends, and decrypts those that it reads.</summary>
    private sealed class Partition(WorkerTopic topic, Func<string, bool> exists) : ITableLog
    {
        private readonly Lazy<TopicLog> _log =
            new(() => new TopicLog(topic._cluster.Value.Router, topic.Name, TimeProvider.System, _ => { }));

        public string Topic => topic.Name;

        public Task<TableEnd?> EndAsync(CancellationToken cancellation) => _log.Value.EndAsync(cancellation);

        public async Task<TableChunk> FetchAsync(OffsetRange range, CancellationToken cancellation)
        {
            if (!exists(Topic))
                throw ClusterException.Of(ErrorCode.UnknownTopicOrPartition, Topic);
            await LoadKeysAsync(cancellation);
            var chunk = await _log.Value.FetchAsync(range, cancellation);
            var opened = new List<ReadRecord>(chunk.Records.Count);
            foreach (var record in chunk.Records)
                opened.Add(record with { Value = await topic.OpenAsync(record.Key, record.Value, cancellation) });
            return chunk with { Records = opened };
        }

        public async Task<long> AppendAsync(IReadOnlyList<PlainRecord> records, CancellationToken cancellation)
        {
            if (!exists(Topic))
                await topic.CreateAsync(cancellation);
            await LoadKeysAsync(cancellation);
            return await _log.Value.AppendAsync([.. records.Select(Sealed)], cancellation);
        }

        public Task<ITableWriter> OpenAsync(ProducerOptions options, CancellationToken cancellation) =>
            throw new NotSupportedException("The workers' topic has no transactions.");

        public void Dispose()
        {
            if (_log.IsValueCreated)
                _log.Value.Dispose();
        }

        private Task LoadKeysAsync(CancellationToken cancellation) =>
            topic.Secrets?.LoadAsync().WaitAsync(cancellation) ?? Task.CompletedTask;

        private PlainRecord Sealed(PlainRecord record) =>
            topic.Secrets is { EncryptsCommands: true } secrets && IsCall(record.Key)
                ? record with { Value = secrets.EncryptCommand(record.Value!) } : record;
    }
}
