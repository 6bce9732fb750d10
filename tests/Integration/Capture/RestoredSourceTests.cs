using Millrace.Connect.Mongo.Native;
using Millrace.Connect.Runtime;
using Millrace.Integration.Capture.SqlServer;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;
using MongoDB.Bson;

namespace Millrace.Integration.Capture;

/// <summary>The returns from a disk snapshot that <see cref="SourceContract"/> does not cover.</summary>
public sealed class RestoredSourceTests(Servers servers)
{
    private const string Gap = "history_changed";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    /// <summary>The position has moved with another table's WAL, so the topics have nothing that was lost.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task IdlePostgresHasAGapOnlyIfAChangeIsBehindThePosition(bool isChanged)
    {
        servers.Require();
        var postgres = await PrivatePostgres.StartAsync("logical_decoding_work_mem=64kB");
        await using var source = new PostgresSourceContract.Source(postgres);
        using var disk = new DiskSnapshot(postgres.Data);
        await source.CreateAsync("a");
        await postgres.SqlAsync("postgres", "CREATE TABLE other (n int); CREATE PUBLICATION given FOR TABLE a");
        await using var rig =
            new SourceRig(source, servers.Bootstrap, "publication.name=given", "table.include.list=public.a");
        await rig.StartAsync();
        await source.ApplyAsync([new("a", 1, "one")]);
        await FillAsync(2000);
        await ConfirmedAsync();
        await source.KillAsync();
        await disk.TakeAsync();
        await source.BootAsync();
        await FillAsync(2000);
        await ConfirmedAsync();
        await rig.StopAsync();

        await source.KillAsync();
        await disk.RestoreAsync();
        await source.BootAsync();
        if (isChanged)
            await source.ApplyAsync([new("a", 2, "two")]);
        await FillAsync(10_000);
        await AssertResyncAsync(rig, isChanged ? [Gap] : []);

        // The fixture's own end is a logical message, which the connector would publish.
        async Task ConfirmedAsync() => await postgres.ConfirmedAsync(rig.Name, () => $"{rig.Status}",
            await postgres.ScalarAsync<string>("postgres", "SELECT pg_current_wal_lsn()::text"));

        Task FillAsync(int rows) =>
            postgres.SqlAsync("postgres", $"INSERT INTO other SELECT generate_series(1, {rows})");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task SqlServerThatLacksTheLastCommitHasAGap(bool reusesLsn)
    {
        servers.Require();
        await using var source = new FakeSqlServer();
        await source.CreateAsync("a");
        await using var rig = new SourceRig(source, servers.Bootstrap);
        await rig.StartAsync();
        var lost = source.Shop.Commit(transaction => transaction.Put("a", 1L, "lost"));
        await rig.RecordsAsync(rig.TopicOf("a"), 1);
        await rig.StopAsync();

        source.Shop.Tables["a"].Rows.Clear();
        source.Shop.Instances[0].Changes.Clear();
        if (reusesLsn)
            source.Shop.Times[lost] = "2026-01-03T00:00:00";
        else
            source.Shop.Log.Remove(lost);
        await source.ApplyAsync([new("a", 2, "two")]);
        await AssertResyncAsync(rig, [Gap]);
    }

    [Fact]
    public async Task MongoDbsOwnConnectorStopsUnlessErrorsAreTolerated()
    {
        servers.Require();
        await using var mongo = await StoreTarget.StartAsync(new MongoTarget());
        using var disk = new DiskSnapshot(mongo.Folder);
        await using var rig = new RecordRig(NativeSource.Create(), servers.Bootstrap,
            $"connection.uri={mongo.Properties["connection.uri"]}", "database=copy", "poll.await.time.ms=100");
        var topic = $"{rig.Name}.copy.a";
        await rig.StartAsync();
        await rig.UntilAsync(() => rig.Status.State == ConnectorState.Streaming);
        await InsertAsync("kept");
        await rig.RecordsAsync(topic, 1);
        await mongo.KillAsync();
        await disk.TakeAsync();
        await mongo.RestartAsync();
        await InsertAsync("lost");
        await rig.RecordsAsync(topic, 2);
        await rig.DisposeAsync();
        var stopped = DateTimeOffset.UtcNow.ToUnixTimeSeconds();

        await mongo.KillAsync();
        await disk.RestoreAsync();
        await Poll.Until(() => DateTimeOffset.UtcNow.ToUnixTimeSeconds() > stopped, () => "the clock stands");
        await mongo.RestartAsync();
        await InsertAsync("later");
        Assert.Contains("disk snapshot", await rig.FailureAsync(), StringComparison.Ordinal);
        await rig.StartAsync("errors.tolerance=all");
        await rig.FindingAsync(Gap);
        Assert.Contains("later", (await rig.RecordsAsync(topic, 3))[2].Value, StringComparison.Ordinal);

        Task InsertAsync(string id) =>
            mongo.Collection("a").InsertOneAsync(new BsonDocument("_id", id), null, Cancellation);
    }

    private static async Task AssertResyncAsync(SourceRig rig, string[] gaps)
    {
        rig.Set("gap.policy=resync");
        await rig.StartAsync();
        Assert.True(gaps.SequenceEqual(rig.Status.Gaps.Keys), string.Join('\n', rig.Log));
        await rig.VerifiedAsync();
        await rig.AssertFoldsToTableAsync("a");
    }
}
