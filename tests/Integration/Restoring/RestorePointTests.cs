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

    [Fact]
    public async Task RecordsThatWereDeletedBeforeThePointStayDeleted()
    {
        await using var old = await _bucket.StartAsync("old", "remote.log.manager.task.interval.ms=3600000");
        var cli = new CommandLine(old.Bootstrap);
        await cli.Run($"topic create partly wholly {Tiered}");
        await cli.Feed("1\n2\n3\n", "produce partly");
        await cli.Feed("1\n2\n3\n", "produce wholly");
        await InProcess.Run("", "backup", "now", "--http", old.Http);
        await cli.Feed("4\n", "produce wholly");
        await cli.Run("topic trim partly --before 2 --execute");
        await cli.Run("topic trim wholly --before 4 --execute");
        await InProcess.Run("", "backup", "now", "--http", old.Http);
        await old.Kill();

        await _bucket.RestoreAsync("new");
        await using var restored = await _bucket.StartAsync("new");

        await new CommandLine(restored.Bootstrap).Feed("5\n", "produce wholly");
        Assert.Equal(["3"], Values(restored.Bootstrap, "partly"));
        Assert.Equal(["5"], Values(restored.Bootstrap, "wholly"));
        using var consumer = Consumer(restored.Bootstrap, "reader");
        Assert.Equal(5, consumer.QueryWatermarkOffsets(new("wholly", 0), Librdkafka.Timeout).High.Value);
    }

    [Fact]
    public async Task NothingIsWrittenBelowALostMountAndADamagedPointGivesWayToTheOneBefore()
    {
        var (store, unmounted) = (_bucket.PathOf("store"), _bucket.PathOf("unmounted"));
        await using var old = await _bucket.StartAsync("old");
        var cli = new CommandLine(old.Bootstrap);

        // After its first periodic point, the server is not writing when the store is moved.
        string[] verify = ["backup", "verify", .. Set(_bucket.Settings)];
        await Poll.Until(async () => (await InProcess.Try("", verify)).Code == 0, () => old.Errors);
        await cli.Run($"topic create orders {Tiered}");
        await cli.Feed("before\n", "produce orders");
        await InProcess.Run("", "backup", "now", "--http", old.Http);

        await old.Process.Freeze();
        Directory.Move(store, unmounted);
        Directory.CreateDirectory(store);
        old.Process.Thaw();
        await cli.Feed("meanwhile\n", "produce orders");
        Assert.Contains("Mount it again", (await InProcess.Try("", "backup", "now", "--http", old.Http)).Errors);
        Assert.DoesNotContain(_bucket.Objects(), file => Path.GetExtension(file) == ".log");
        await old.Process.Freeze();
        Directory.Delete(store, recursive: true);
        Directory.Move(unmounted, store);
        old.Process.Thaw();
        await InProcess.Run("", "backup", "now", "--http", old.Http);
        Assert.Equal(0, await old.Terminate());

        await File.WriteAllTextAsync(_bucket.Objects("cluster/points")[^1], "", TestContext.Current.CancellationToken);
        Assert.Contains("With --allow-missing", await _bucket.RestoreAsync("new", code: 1));
        await _bucket.RunAsync(0, "--data", _bucket.PathOf("new"), "--allow-missing");
        await using var restored = await _bucket.StartAsync("new");
        Assert.Equal(["before", "meanwhile"], Values(restored.Bootstrap, "orders"));
    }

    [Fact]
    public async Task ADeletedSegmentFailsTheCommands()
    {
        // A leader soon checks its objects, and uploads a missing one again. The long interval delays that check.
        await using var server = await _bucket.StartAsync("old", "remote.log.manager.task.interval.ms=3600000");
        var cli = new CommandLine(server.Bootstrap);
        await cli.Run($"topic create orders {Tiered}");
        await cli.Feed("first\n", "produce orders");
        await InProcess.Run("", "backup", "now", "--http", server.Http);

        var (segment, version) = (_bucket.Objects().First(it => Path.GetExtension(it) == ".log"), _bucket.PathOf("v"));
        File.Move(segment, version);
        foreach (var command in (string[])["status", "now"])
        {
            var (code, _, errors) = await InProcess.Try("", "backup", command, "--http", server.Http);
            Assert.NotEqual(0, code);
            Assert.Contains($"{Path.GetFileName(segment)} is missing", errors);
        }

        File.Move(version, segment);
        await InProcess.Run("", "backup", "status", "--http", server.Http);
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

        Assert.Matches("leaves out stuck-0.*--point partial", await _bucket.RunAsync(0, "--dry-run"));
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
