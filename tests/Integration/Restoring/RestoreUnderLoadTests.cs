using Millrace.Integration.Commands;
using Millrace.Integration.Sinks;
using Millrace.Shared;
using static Millrace.Integration.Restoring.Librdkafka;

namespace Millrace.Integration.Restoring;

/// <summary>
/// Servers are killed while producers commit numbers to three topics and to a group's offset. After each restore, all
/// four must have the same transactions, and at least those that were acknowledged before the reported time.
/// </summary>
public sealed class RestoreUnderLoadTests
{
    private static readonly string[] Topics = ["debits", "credits", "latest"];
    private static readonly TimeSpan ClientTimeout = TimeSpan.FromSeconds(10);

    private readonly int[] _acknowledged = new int[3]; // by producer

    [Fact(Explicit = true)]
    public async Task ANodeIsRestoredFromMinioAgainAndAgain()
    {
        await using var minio = await PrivateMinio.StartAsync();
        using var bucket = new Bucket(minio.RemoteUrl("restore")).Often();
        const int Restores = 2;
        int[]? promised = null;
        for (var round = 0; ; round++)
        {
            await using var server = await bucket.StartAsync($"data{round}", "log.cleaner.backoff.ms=100");
            if (promised is null)
                await CreateTopicsAsync(server.Bootstrap);
            else
                Check(server.Bootstrap, promised);
            if (round == Restores)
                break;
            promised = await KillUnderLoadAsync(bucket, server.Bootstrap, server.Kill, () => server.Errors);
            await bucket.RestoreAsync($"data{round + 1}");
        }
    }

    [Fact(Explicit = true)]
    public async Task AClusterIsRestoredOnNewNodesAndThenAsASingleNode()
    {
        using var bucket = new Bucket().Often();
        await using var old = await MillraceCluster.Start([.. bucket.Settings]);
        await CreateTopicsAsync(old.Bootstrap);
        var promised = await KillUnderLoadAsync(bucket, old.Bootstrap, () => KillAsync(old), () => old.Errors);

        // Two nodes are restored at once, and the operator forgets the first.
        await using var next = new MillraceCluster([.. bucket.Settings]);
        await Task.WhenAll(
            next.Nodes[1..].Select(async it => await bucket.RunAsync(0, "-c", await it.WriteSettings())));
        await next.StartAll();
        await new CommandLine(next.Bootstrap).Run("cluster status --wait 60");
        Check(next.Bootstrap, promised);
        await next[1].Kill();
        await bucket.BackedUpAsync(() => next.Errors);
        next[1].Wipe();
        await next[1].Start();
        promised = await KillUnderLoadAsync(bucket, next.Bootstrap, () => KillAsync(next), () => next.Errors);
        Assert.DoesNotContain("remote_storage_not_owned", old.Errors + next.Errors);

        await bucket.RestoreAsync("single");
        await using var single = await bucket.StartAsync("single");
        Check(single.Bootstrap, promised);

        static Task KillAsync(MillraceCluster cluster) => Task.WhenAll(cluster.Nodes.Select(node => node.Kill()));
    }

    private static async Task CreateTopicsAsync(string bootstrap)
    {
        var cli = new CommandLine(bootstrap);
        await cli.Run($"topic create debits credits {Bucket.Tiered}");
        await cli.Run($"topic create latest {Bucket.Tiered} -c cleanup.policy=compact -c min.cleanable.dirty.ratio=0 "
            + "-c segment.ms=100");
    }

    private void Check(string bootstrap, int[] promised)
    {
        var read = Topics.ToDictionary(
            topic => topic, topic => Read(bootstrap, topic).ToLookup(it => it.Message.Key, it => it.Message.Value));
        for (var id = 0; id < promised.Length; id++)
        {
            var count = (int)Committed(bootstrap, $"group{id}", "debits");
            Assert.InRange(count, promised[id], _acknowledged[id] + 1);
            var numbers = Enumerable.Range(1, count).Select(number => $"{number}").ToList();
            Assert.Equal(numbers, read["debits"][$"{id}"]);
            Assert.Equal(numbers, read["credits"][$"{id}"]);
            Assert.Equal($"{count}", read["latest"][$"{id}"].Last());
            _acknowledged[id] = count;
        }
    }

    /// <summary>Returns how many transactions of each producer a dry run has promised.</summary>
    private async Task<int[]> KillUnderLoadAsync(Bucket bucket, string bootstrap, Func<Task> kill, Func<string> log)
    {
        var load = Task.WhenAll(_acknowledged.Select((_, id) => Task.Factory.StartNew(
            () => Produce(bootstrap, id), CancellationToken.None, TaskCreationOptions.LongRunning,
            TaskScheduler.Default)));
        await ProgressAsync();
        int[] promised = [.. _acknowledged];
        await bucket.BackedUpAsync(log);
        await ProgressAsync();
        await kill();

        // Without a broker, a librdkafka client may never return from its last call.
        await load.WaitAsync(ClientTimeout, TestContext.Current.CancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        return promised;

        Task ProgressAsync()
        {
            int[] before = [.. _acknowledged];
            return Poll.Until(() => _acknowledged.Zip(before).All(it => it.First > it.Second + 20), log);
        }
    }

    /// <summary>Runs until the servers are gone.</summary>
    private void Produce(string bootstrap, int id)
    {
        using var producer = Transactional(bootstrap, $"producer{id}", (int)ClientTimeout.TotalMilliseconds);
        using var group = Consumer(bootstrap, $"group{id}");
        for (var number = _acknowledged[id] + 1; ; number++)
        {
            producer.BeginTransaction();
            foreach (var topic in Topics)
                producer.Produce(topic, new() { Key = $"{id}", Value = $"{number}" });
            producer.SendOffsetsToTransaction([new("debits", 0, number)], group.ConsumerGroupMetadata, ClientTimeout);
            producer.CommitTransaction(ClientTimeout);
            _acknowledged[id] = number;
        }
    }
}
