using Millrace.Integration.Commands;
using Millrace.Shared;

namespace Millrace.Integration.Restoring;

/// <summary>What a user has put into the store or a data directory outlasts every cleanup.</summary>
public sealed class ForeignFileTests
{
    [Fact]
    public async Task NeitherSweepsNorADeletedTopicNorARepeatedRestoreRemoveThem()
    {
        using var bucket = new Bucket();
        await bucket.AddMasterKeyAsync();
        await using var server = await bucket.StartAsync("data", "log.encryption.enable=true");
        var cli = new CommandLine(server.Bootstrap);
        await cli.Run($"topic create orders {Bucket.Tiered}");
        await cli.Feed("tea\n", "produce orders");
        Librdkafka.Committed(server.Bootstrap, "billing", "orders");
        await BackUpAsync();
        var segment = bucket.Objects("topics").Single(file => Path.GetExtension(file) == ".log");
        string[] foreign =
            [$"{segment}.bak", $"{bucket.Objects("cluster/points")[0]}.bak", bucket.PathOf("store/.uploads/photo.jpg")];
        foreach (var file in foreign)
        {
            File.WriteAllText(file, "mine");
            File.SetLastWriteTimeUtc(file, DateTime.UnixEpoch);
        }

        await cli.Run("topic trim orders --before 1 --execute");
        await Poll.Until(() => !File.Exists(segment), () => server.Errors);
        await cli.Run("topic create plain");
        using (var billing = Librdkafka.Consumer(server.Bootstrap, "billing"))
            billing.Commit([new("plain", 0, 0)]);
        var deletion = await InProcess.Try("", "topic", "delete", "orders", "--bootstrap", server.Bootstrap);
        await cli.Run("config set broker remote.log.deleted.retention.ms=0");
        await Poll.Until(() => !bucket.Objects("topics").Except(foreign).Any(), () => server.Errors);
        await BackUpAsync();
        await server.Terminate();

        Assert.All(foreign, file => Assert.True(File.Exists(file), file));
        Assert.Contains("records of orders for 24 h", deletion.Errors);

        await bucket.RunAsync(0, "--data", bucket.PathOf("new"), "--stop-connectors");
        File.WriteAllText(bucket.PathOf("new/restore-incomplete"), "");
        File.WriteAllText(bucket.PathOf("new/connector-secrets.key"), "mine");
        Assert.Contains("connector-secrets.key is not part", await bucket.RestoreAsync("new", code: 2));
        File.Move(bucket.PathOf("new/connector-secrets.key"), bucket.PathOf("kept.key"));
        await bucket.RestoreAsync("new");

        Task BackUpAsync() => InProcess.Run("", "backup", "now", "--http", server.Http);
    }
}
