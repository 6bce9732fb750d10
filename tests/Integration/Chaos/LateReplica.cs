using System.Diagnostics;
using Confluent.Kafka;
using Millrace.Integration.Broker;
using Millrace.Shared;

namespace Millrace.Integration.Chaos;

/// <summary>
/// The fault in which a replica misses a tombstone and the abort of a transaction, and returns long after
/// delete.retention.ms. Once it leads, it must serve neither the deleted key nor the aborted record.
/// </summary>
internal sealed class LateReplica(ChaosCluster cluster)
{
    public static readonly string[] Settings = ["log.cleaner.backoff.ms=500"];

    private const int DeleteRetentionMs = 500;
    private const int AwayMs = 8 * DeleteRetentionMs;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly ScratchTopic _topic = new(cluster);

    public async Task<string> Inject(Machine victim)
    {
        await _topic.Create(
            victim, ("cleanup.policy", "compact"), ("delete.retention.ms", $"{DeleteRetentionMs}"),
            ("segment.ms", "200"), ("min.cleanable.dirty.ratio", "0.01"));
        var clients = new Clients(cluster.Network);
        using var plain = clients.Producer<string>();
        using var transactional = clients.Producer<string>(_topic.Name);
        await Write(plain, "kept", "value");
        await Write(plain, "deleted", "superseded");
        transactional.InitTransactions(Timeout);
        transactional.BeginTransaction();
        await Write(transactional, "aborted", "value");
        await cluster.Settle();

        await victim.Terminate();
        transactional.AbortTransaction(Timeout);
        await Write(plain, "deleted", null);
        var others = cluster.Machines.FindAll(machine => machine != victim);
        await WriteUntil(plain, () => others.TrueForAll(HasCompacted));
        var away = Stopwatch.StartNew();
        await WriteUntil(plain, () => away.ElapsedMilliseconds > AwayMs);
        await victim.Start();
        await cluster.Settle();

        var records = cluster.Network[Network.Clients].Enter(() => Logs.Read(Network.Bootstrap, _topic.Name, 1))[0];
        var live = records.GroupBy(record => record.Message.Key, record => record.Message.Value)
            .Where(values => values.Last() is not null).Select(values => values.Key);
        Assert.Equal(["kept", "filler"], live);
        await _topic.Delete();
        return "serves no deleted key and no aborted record";
    }

    private bool HasCompacted(Machine machine)
    {
        try
        {
            return Directory.GetFiles(Path.Combine(machine.Data, $"{_topic.Name}-0"), "*.log")
                .All(file => File.ReadAllBytes(file).AsSpan().IndexOf("superseded"u8) < 0);
        }
        catch (FileNotFoundException)
        {
            return false; // The cleaner is replacing it.
        }
    }

    private Task<DeliveryResult<string, string>> Write(IProducer<string, string> producer, string key, string? value) =>
        producer.ProduceAsync(_topic.Name, new() { Key = key, Value = value! }, TestContext.Current.CancellationToken);

    /// <summary>Only new records roll a segment and make the cleaner run again.</summary>
    private Task WriteUntil(IProducer<string, string> producer, Func<bool> condition) => Poll.Often(
        async () =>
        {
            await Write(producer, "filler", "value");
            return condition();
        },
        () => $"{_topic.Name} is not compacted.");
}
