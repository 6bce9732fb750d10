using System.Text.Json;
using Millrace.Integration.Commands;
using Millrace.Integration.Monitoring;
using Millrace.Shared;
using static Millrace.Integration.Restoring.Bucket;
using static Millrace.Integration.Restoring.Librdkafka;

namespace Millrace.Integration.Restoring;

/// <summary>Restore points on request and at a shutdown, at the default upload interval.</summary>
public sealed class RestorePointTests : IDisposable
{
    private readonly Bucket _bucket = new();

    public void Dispose() => _bucket.Dispose();

    [Fact]
    public async Task NeitherADamagedBatchNorAnOpenTransactionPreventsAPoint()
    {
        await using var old = await _bucket.StartAsync("old");
        var cli = new CommandLine(old.Bootstrap);
        await cli.Run("topic create history");
        await cli.Run($"topic create payments {Tiered}");
        foreach (var value in (string[])["before", "rotten", "after"])
            await cli.Feed($"{value}\n", "produce history");
        Assert.Equal(0, await old.Terminate());
        var segment = _bucket.PathOf($"old/history-0/{0:D20}.log");
        var bytes = File.ReadAllBytes(segment);
        bytes[bytes.AsSpan().IndexOf("rotten"u8)] ^= 1;
        File.WriteAllBytes(segment, bytes);

        await old.StartAgain();
        await cli.Run("config set topic/history remote.storage.enable=true");
        using var producer = Transactional(old.Bootstrap, "shop");
        await producer.CommitAsync("paid", "payments");
        producer.BeginTransaction();
        await producer.SendAsync("open", "payments");
        Commit(old.Bootstrap, 1);
        var requested = DateTimeOffset.UtcNow;
        await InProcess.Run("", "backup", "now", "--http", old.Http);
        var status = JsonElement.Parse(await InProcess.Run("", "backup", "status", "--json", "--http", old.Http));
        Assert.True(status.GetProperty("restore_point").GetDateTimeOffset() > requested);
        var age = (await Scrape.Of(old))["millrace_restore_point_age_seconds"];
        Assert.InRange(age, 0, (DateTimeOffset.UtcNow - requested).TotalSeconds);
        await old.Kill();

        Assert.Contains("history-0: offsets 1 to 1 cannot be read", await _bucket.RestoreAsync("new"));
        await using var restored = await _bucket.StartAsync("new");
        Assert.Equal(["paid"], Values(restored.Bootstrap, "payments"));
        Assert.Equal(1, Committed(restored.Bootstrap, "billing", "payments"));
        using var consumer = Consumer(restored.Bootstrap, "reader");
        consumer.Assign(new Confluent.Kafka.TopicPartitionOffset("history", 0, 2));
        Assert.Equal("after", consumer.Consume(Librdkafka.Timeout).Message.Value);
    }

    [Fact(Explicit = true)]
    public async Task AStuckPartitionFailsTheShutdownAndIsLeftOutOnlyOnRequest()
    {
        await using var old = await _bucket.StartAsync("old", "remote.log.shutdown.timeout.ms=20000");
        await new CommandLine(old.Bootstrap).Run($"topic create payments stuck {Tiered}");
        await InProcess.Run("", "backup", "now", "--http", old.Http);
        using var hanging = Transactional(old.Bootstrap, "hanging");
        using var producer = Transactional(old.Bootstrap, "shop");
        hanging.BeginTransaction();
        await hanging.SendAsync("open", "stuck");
        await producer.CommitAsync("paid", "payments", "stuck");
        Commit(old.Bootstrap, 1);
        Assert.Equal(1, await old.Terminate());
        Assert.Contains("leaves out stuck-0", old.Errors);

        Assert.Matches("leaves out stuck-0.*--point partial", await _bucket.RestoreAsync("new", code: 1));
        Assert.Matches(@"payments +1 +\S+ +0 +2", await _bucket.RunAsync(0, "--dry-run", "--point", "complete"));
        var report = await _bucket.RunAsync(0, "--data", _bucket.PathOf("new"), "--point", "partial");
        Assert.Contains("The store lacks records of stuck", report);
        await CheckRestoredAsync();
    }

    [Theory(Explicit = true)]
    [InlineData(3)]
    [InlineData(1)]
    public async Task AClusterCompletesItsBackupWhenItStops(int nodesAtOnce)
    {
        await using var old = await MillraceCluster.Start([.. _bucket.Settings]);
        await new CommandLine(old.Bootstrap).Run($"topic create payments {Tiered}");
        using (var producer = Transactional(old.Bootstrap, "shop"))
            await producer.CommitAsync("paid", "payments");
        Commit(old.Bootstrap, 1);
        foreach (var nodes in old.Nodes.Chunk(nodesAtOnce))
        {
            var codes = await Task.WhenAll(nodes.Select(node => node.Terminate()));
            Assert.True(codes.All(code => code == 0), old.Errors);
        }

        await _bucket.RestoreAsync("new");
        await CheckRestoredAsync();
    }

    private static void Commit(string bootstrap, long offset)
    {
        // Unlike a commit, a fetch waits until the coordinator has loaded its groups.
        Committed(bootstrap, "billing", "payments");
        using var billing = Consumer(bootstrap, "billing");
        billing.Commit([new("payments", 0, offset)]);
    }

    private async Task CheckRestoredAsync()
    {
        await using var restored = await _bucket.StartAsync("new");
        Assert.Equal(["paid"], Values(restored.Bootstrap, "payments"));
        Assert.Equal(1, Committed(restored.Bootstrap, "billing", "payments"));
    }
}
