using Confluent.Kafka;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Pipelines;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>A pipeline of release 0.5.0 or 0.6.0 while its cluster is upgraded.</summary>
public sealed class UpgradedPipelineTests
{
    private const string Name = "upgraded";
    private const int RowsPerStep = 50;

    /// <summary>A frame's version follows its tag.</summary>
    private const int VersionAt = 12, RowsVersion = 2;

    /// <summary><c>./dev upgrade</c> builds the releases and runs this test.</summary>
    /// <param name="readsRows">False for release 0.5.0, which reads only events from a journal.</param>
    [Theory(Explicit = true)]
    [InlineData("MILLRACE_JOURNAL_RELEASE", false)]
    [InlineData("MILLRACE_LAST_RELEASE", true)]
    public async Task TheTargetAndTheTopicGetEachChangeOnceWhileNodesAreUpgradedInTurn(
        string releaseVariable, bool readsRows)
    {
        var release = MillraceServer.RequireRelease(releaseVariable);
        await using var servers = new PipelineServers();
        var postgres = await servers.PostgresAsync();
        var source = await TestDatabase.CreateAsync(postgres, Name);
        var target = await TestDatabase.CreateAsync(postgres, $"{Name}_copy");
        await source.RunAsync("CREATE TABLE t (id serial PRIMARY KEY, price numeric(8, 2), at timestamptz)");
        await using var cluster = new MillraceCluster();
        cluster.Nodes.ForEach(node => node.Program = release);
        await cluster.StartAll();
        await ChildProcess.Run("", release, ["replicate", source.Url, target.Url, "--http", cluster[1].Http]);
        var steps = 0;

        foreach (var node in cluster.Nodes)
        {
            await FollowAsync();
            Assert.True(readsRows || !HasStoredRows(cluster), "a node of the release cannot read the journal");
            Assert.Equal(0, await node.Terminate());
            await FollowAsync();
            node.Program = MillraceServer.Program;
            await node.Start();
            await PipelineCommands.RunAsync(0, "cluster", "status", "--wait", "100", "-b", cluster.Bootstrap);
        }
        await Poll.Until(async () =>
        {
            await FollowAsync();
            return HasStoredRows(cluster);
        }, () => cluster.Errors);

        var keys = new List<string?>();
        await Poll.Until(() => (keys = KeysInTopic()).Count >= steps * RowsPerStep, () => cluster.Errors);
        Assert.Equal(steps * RowsPerStep, keys.Distinct().Count());
        Assert.Equal(steps * RowsPerStep, keys.Count);
        Assert.DoesNotContain("copied again", cluster.Errors, StringComparison.Ordinal);

        async Task FollowAsync()
        {
            steps++;
            await source.RunAsync(
                $"INSERT INTO t (price, at) SELECT n / 7.0, now() FROM generate_series(1, {RowsPerStep}) n");
            var expected = await source.LinesAsync("TABLE t");
            await Poll.Until(
                async () => expected.SequenceEqual(await target.LinesAsync("TABLE t")), () => cluster.Errors);
        }

        List<string?> KeysInTopic() =>
            [.. TopicReader.Read(cluster.Bootstrap, [$"{Name}.public.t"]).Select(record => record.Key)];
    }

    private static bool HasStoredRows(MillraceCluster cluster)
    {
        var settings = new ConsumerConfig
        {
            BootstrapServers = cluster.Bootstrap,
            GroupId = Name,
            EnableAutoCommit = false,
            EnablePartitionEof = true,
        };
        using var consumer = new ConsumerBuilder<Ignore, byte[]>(settings).Build();
        consumer.Assign(new TopicPartitionOffset($"{Name}-journal", 0, Offset.Beginning));
        while (consumer.Consume(TestContext.Current.CancellationToken) is { IsPartitionEOF: false } frame)
        {
            if (frame.Message.Value[VersionAt] == RowsVersion)
                return true;
        }
        return false;
    }
}
