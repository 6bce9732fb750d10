using Millrace.Integration.Commands;
using Millrace.Integration.Restoring;
using Millrace.Shared;
using static Millrace.Integration.Restoring.Librdkafka;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>A release's tiered store, with its restore point and the data directory that has uploaded it.</summary>
public sealed class RecordedStoreTests
{
    private const string FirstSegment = "data/history-0/00000000000000000000.log";

    private static readonly string[] Topics = ["history", "ledger"];

    [Fact]
    public async Task ANodeContinuesWithItsStoreAndIsRestoredFromBothFormats()
    {
        using var recording = await Recording.OpenAsync(format: 3, "tiered", RecordAsync);
        using var bucket = BucketOf(recording);
        Assert.False(File.Exists(recording.PathOf(FirstSegment)));
        await bucket.RunAsync(0, "--adopt", "--data", recording.PathOf("data"));
        await ContinueAsync(recording, bucket, ["first", "second"], "third");
        await RestoreAsync(recording, bucket);
        await ContinueAsync(recording, bucket, ["first", "second", "third"], "fourth");
    }

    [Fact]
    public async Task ANodeIsRestoredFromTheReleasedPoint()
    {
        using var recording = await Recording.OpenAsync(format: 3, "tiered", RecordAsync);
        using var bucket = BucketOf(recording);
        await bucket.VerifyAsync(0);
        await RestoreAsync(recording, bucket);
        await ContinueAsync(recording, bucket, ["first", "second"], "third");
    }

    private static async Task RecordAsync(Recording recording)
    {
        Directory.CreateDirectory(recording.PathOf("store"));
        using var bucket = BucketOf(recording);
        bucket.Settings.AddRange(["log.retention.check.interval.ms=100", "log.segment.delete.delay.ms=0"]);
        await using var server = await StartAsync(recording, bucket);
        var cli = new CommandLine(server.Bootstrap);
        await cli.Run($"topic create history {Bucket.Tiered} -c local.retention.ms=1 -c segment.ms=1");
        await cli.Run($"topic create ledger {Bucket.Tiered} -c max.message.bytes=123456");
        await cli.Feed("secret\n", "user set ann");
        using (var producer = Transactional(server.Bootstrap, "ledger"))
        {
            await producer.CommitAsync("first", Topics);
            producer.BeginTransaction();
            await producer.SendAsync("aborted", Topics);
            producer.AbortTransaction(Librdkafka.Timeout);
            await producer.CommitAsync("second", Topics);
        }
        using (var billing = Consumer(server.Bootstrap, "billing"))
            billing.Commit([new("ledger", 0, 2)]);
        await bucket.BackedUpAsync(() => server.Errors);
        await Poll.Until(() => !File.Exists(recording.PathOf(FirstSegment)), () => server.Errors);
        Assert.Equal(0, await server.Terminate());
    }

    private static async Task ContinueAsync(Recording recording, Bucket bucket, string[] stored, string next)
    {
        await using var server = await StartAsync(recording, bucket);
        using (var producer = Transactional(server.Bootstrap, "ledger"))
            await producer.CommitAsync(next, Topics);
        foreach (var topic in Topics)
        {
            await Poll.Until(() => Values(server.Bootstrap, topic).Contains(next), () => server.Errors);
            Assert.Equal(stored.Append(next), Values(server.Bootstrap, topic));
        }
        var cli = new CommandLine(server.Bootstrap);
        Assert.Equal(2, Committed(server.Bootstrap, "billing", "ledger"));
        Assert.Contains("ann", await cli.Run("user list"));
        Assert.Contains("123456", await cli.Run("config get topic/ledger"));
        await bucket.BackedUpAsync(() => server.Errors);
        Assert.Equal(0, await server.Terminate());
    }

    private static Task<string> RestoreAsync(Recording recording, Bucket bucket)
    {
        Directory.Delete(recording.PathOf("data"), recursive: true);
        return bucket.RunAsync(0, "--data", recording.PathOf("data"));
    }

    private static Bucket BucketOf(Recording recording) => new Bucket($"file://{recording.PathOf("store")}").Often();

    private static Task<MillraceServer> StartAsync(Recording recording, Bucket bucket) =>
        recording.StartServerAsync(Bucket.Set(bucket.Settings));
}
