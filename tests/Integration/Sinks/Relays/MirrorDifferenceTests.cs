using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Millrace.Client.Routing;
using Millrace.Connect.Mirror;
using Millrace.Integration.Connect;
using Millrace.Shared;
using static Millrace.Integration.Sinks.Relays.MirrorScene;

namespace Millrace.Integration.Sinks.Relays;

/// <summary>Where a copy differs from its topic in size, writers, settings or groups, the result is right or reported.
/// </summary>
public sealed class MirrorDifferenceTests(Servers servers) : IAsyncLifetime
{
    private MillraceServer _target = null!;
    private string? _kafka;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        servers.Require();
        _target = await MillraceServer.Start("--set", "group.initial.rebalance.delay.ms=0",
            "--set", "offsets.topic.num.partitions=1", "--set", "transaction.state.log.num.partitions=1");
    }

    public ValueTask DisposeAsync() => _target?.DisposeAsync() ?? default;

    [Fact(Explicit = true)]
    public async Task AllOfThemFromApacheKafka()
    {
        await using var kafka = await PeerKafka.StartAsync("share.coordinator.state.topic.num.partitions=1");
        _kafka = kafka.Bootstrap;
        await Task.WhenAll(new[]
        {
            CompressedRecordsFitTheLimitsOfTheirTopic, AGroupWhoseUnreadCopiesHaveExpiredIsReported,
            AnOffsetPassesNoRecordOfAnotherProducer, ASecondWriterOfACompactedCopyIsReported,
            AGroupWithMembersInTheTargetIsReportedUntilItsOffsetsFollow, SettingsThatAreNotCopiedAreReported,
            ATopicThatIsCreatedAgainWaitsAlone, AShareGroupContinuesWithItsSettings,
        }.Select(test => Task.Run(test, Cancellation)));
    }

    [Fact]
    public async Task CompressedRecordsFitTheLimitsOfTheirTopic()
    {
        const int Retention = 2 << 20;
        using var scene = NewScene();
        var topic = await scene.CreateTopicAsync("events", $"retention.bytes={Retention}");
        var large = await scene.CreateTopicAsync("large");
        var events = Numbers(0, 20_000).ConvertAll(id => $"{{\"id\":{id},\"note\":\"{new string('n', 300)}\"}}");
        string[] document = [string.Join(',', Enumerable.Range(0, 500_000).Select(i => i % 1000))];
        Produce(scene.Source, topic, events, CompressionType.Zstd);
        Produce(scene.Source, large, document, CompressionType.Gzip);

        await scene.ConnectAsync(Records);

        await scene.CopiedAsync(topic, events);
        var folder = new DirectoryInfo(Path.Combine(_target.Data, $"{topic}-0"));
        Assert.InRange(folder.GetFiles("*.log").Sum(file => file.Length), 1, Retention);
        await scene.CopiedAsync(large, document);
    }

    [Fact]
    public async Task AGroupWhoseUnreadCopiesHaveExpiredIsReported()
    {
        using var scene = NewScene();
        var (topic, slow, fast) = (await scene.CreateTopicAsync("t"), scene.NameOf("slow"), scene.NameOf("fast"));
        Produce(scene.Source, topic, Numbers(0, 100));
        await scene.ConnectAsync(Records, "batch.size=10");
        var copies = await scene.CopiedAsync(topic, Numbers(0, 100));
        await scene.InTarget.DeleteRecordsAsync([new(topic, 0, copies[50].Offset)]);
        await scene.CommitAsync(slow, topic, 49);
        await scene.CommitAsync(fast, topic, 50);

        await scene.ConnectAsync(Groups);

        await scene.TranslatedAsync(fast, topic, copies[50].Offset);
        Assert.Contains(slow, (await scene.FindingsAsync(Groups, "group_skips_records"))[0], StringComparison.Ordinal);
        await scene.HealthAsync(Groups, false);
        await scene.CommitAsync(slow, topic, 50);
        await scene.HealthAsync(Groups, true);
    }

    [Fact]
    public async Task AnOffsetPassesNoRecordOfAnotherProducer()
    {
        using var scene = NewScene();
        var (topic, group) = (await scene.CreateTopicAsync("t"), scene.NameOf("g"));
        Produce(scene.Source, topic, Numbers(0, 100));
        await scene.ConnectAsync(Records);
        await scene.CopiedAsync(topic, Numbers(0, 100));
        Produce(scene.Target, topic, Numbers(100, 20));
        Produce(scene.Source, topic, Numbers(120, 10));
        await scene.CopiedAsync(topic, Numbers(0, 130));
        await scene.CommitAsync(group, topic, 110);

        await scene.ConnectAsync(Groups);

        var finding = (await scene.FindingsAsync(Groups, "group_repeats_records"))[0];
        Assert.Equal(Numbers(100, 30), scene.Consume(group, topic, 30));
        await scene.HealthAsync(Groups, false);
        await scene.FixAsync(Groups, finding);
        await scene.HealthAsync(Groups, true);
    }

    /// <summary>A single record before the mirror's first takes no more offsets than a transaction's marker.</summary>
    [Fact]
    public async Task ASecondWriterOfACompactedCopyIsReported()
    {
        using var scene = NewScene();
        var topic = await scene.CreateTopicAsync("schemas", "cleanup.policy=compact");
        await scene.InTarget.CreateTopicsAsync(
            [new() { Name = topic, NumPartitions = 1, Configs = new() { ["cleanup.policy"] = "compact" } }]);
        Produce(scene.Target, topic, ["moved"]);
        Produce(scene.Source, topic, ["stayed"]);

        await scene.ConnectAsync(Records);

        var finding = (await scene.FindingsAsync(Records, "copy_has_other_writers"))[0];
        await scene.HealthAsync(Records, false);
        Produce(scene.Source, topic, ["moved"]);
        await scene.FixAsync(Records, finding);
        await scene.CopiedAsync(topic, ["stayed", "moved"]);
        await scene.HealthAsync(Records, true);
    }

    [Fact]
    public async Task AbortedAndReplayedRecordsOfTheMirrorHoldNoGroupBack()
    {
        using var scene = NewScene();
        var (topic, group, large) = (await scene.CreateTopicAsync("t"), scene.NameOf("g"), new string('x', 2000));
        await scene.InTarget.CreateTopicsAsync(
            [new() { Name = topic, NumPartitions = 1, Configs = new() { ["max.message.bytes"] = "1000" } }]);
        Produce(scene.Source, topic, ["0", "1", large, "2"]);
        await scene.ConnectAsync(Records, "errors.tolerance=all", "sync.topic.configs.enabled=false",
            $"errors.deadletterqueue.topic.name=dead-{topic}");
        await scene.CopiedAsync(topic, Numbers(0, 3));
        await scene.FixAsync(Records, $"run 'millrace topic alter {topic} -c max.message.bytes=9000'");
        await scene.RunAsync($"connector replay {scene.NameOf(Records)}");
        Produce(scene.Source, topic, ["3"]);
        var copies = await scene.CopiedAsync(topic, ["0", "1", "2", large, "3"]);
        await scene.CommitAsync(group, topic, 5);

        await scene.ConnectAsync(Groups);

        await scene.TranslatedAsync(group, topic, copies[^1].Offset + 1);
    }

    [Fact]
    public async Task RecordsFromBeforeTheOffsetsWereSetHoldNoGroupBack()
    {
        using var scene = NewScene();
        var (topic, group) = (await scene.CreateTopicAsync("t"), scene.NameOf("g"));
        await scene.ConnectAsync(Records);
        await scene.UntilAsync(() => Task.FromResult(TopicReader.Topics(scene.Target, it => it == topic).Count > 0));
        await scene.RunAsync($"connector stop {scene.NameOf(Records)}");
        Produce(scene.Target, topic, Numbers(0, 10));
        Produce(scene.Source, topic, Numbers(0, 15));
        var file = Path.Combine(_target.Data, "offsets.json");
        await File.WriteAllTextAsync(file, $$$"""
            {"offsets": [{"partition": {"kafka_topic": "{{{topic}}}", "kafka_partition": 0},
              "offset": {"kafka_offset": 10}}]}
            """, Cancellation);
        await scene.RunAsync($"connector offsets {scene.NameOf(Records)} --set {file} --execute");
        await scene.RunAsync($"connector resume {scene.NameOf(Records)}");
        var copies = await scene.CopiedAsync(topic, Numbers(0, 15));
        await scene.CommitAsync(group, topic, 12);

        await scene.ConnectAsync(Groups);

        await scene.TranslatedAsync(group, topic, copies[12].Offset);
    }

    [Fact]
    public async Task AGroupWithMembersInTheTargetIsReportedUntilItsOffsetsFollow()
    {
        using var scene = NewScene();
        var (first, second) = (await scene.CreateTopicAsync("first"), await scene.CreateTopicAsync("second"));
        Produce(scene.Source, first, Numbers(0, 2));
        Produce(scene.Source, second, Numbers(0, 150));
        await scene.ConnectAsync(Records);
        await scene.ConnectAsync(Groups);
        var copies = await scene.CopiedAsync(second, Numbers(0, 150));
        foreach (var protocol in new[] { GroupProtocol.Classic, GroupProtocol.Consumer })
        {
            var group = scene.NameOf($"{protocol}");
            await scene.CommitAsync(group, first, 1);
            await scene.CommitAsync(group, second, 100);
            await scene.TranslatedAsync(group, second, copies[100].Offset);
            await scene.TranslatedAsync(group, first, 1);
            using var member = scene.Subscribe(group, first, protocol);
            member.Commit(member.Consume(Patience.Limit));

            await scene.CommitAsync(group, second, 150);

            var finding = (await scene.FindingsAsync(Groups, "group_offsets_wait"))[0];
            Assert.Contains(second, finding, StringComparison.Ordinal);
            await scene.HealthAsync(Groups, false);
            member.Close();
            await scene.TranslatedAsync(group, second, copies[^1].Offset + 1);
            await scene.HealthAsync(Groups, true);
        }
    }

    [Fact]
    public async Task SettingsThatAreNotCopiedAreReported()
    {
        using var scene = NewScene();
        var topic = await scene.CreateTopicAsync("t", "message.timestamp.type=LogAppendTime");
        Produce(scene.Source, topic, ["0"]);
        await scene.ConnectAsync(Records);
        await scene.FindingsAsync(Records, "settings_not_copied");
        await scene.CopiedAsync(topic, ["0"]);
        await scene.HealthAsync(Records, true);

        Produce(scene.Target, topic, ["1"]);

        var finding = (await scene.FindingsAsync(Records, "timestamps_differ"))[0];
        await scene.HealthAsync(Records, false);
        await scene.FixAsync(Records, finding);
        await scene.HealthAsync(Records, true);
        var settings = await scene.InTarget.DescribeConfigsAsync([new() { Type = ResourceType.Topic, Name = topic }]);
        Assert.Equal("LogAppendTime", settings[0].Entries["message.timestamp.type"].Value);
    }

    [Fact]
    public async Task ATopicThatIsCreatedAgainWaitsAlone()
    {
        using var scene = NewScene();
        await RecreateAsync(scene, ["shorter", "longer"]);
    }

    [Fact(Explicit = true)]
    public async Task AClusterShowsTheFindingsOfTasksOnAllNodes()
    {
        await using var cluster = await MillraceCluster.Start();
        using var scene = new MirrorScene(
            servers.Bootstrap, cluster.Bootstrap, cluster.Nodes[0].Http, () => cluster.Errors);
        await RecreateAsync(scene, ["a", "b", "c"], "tasks.max=4");
    }

    [Fact(Explicit = true)]
    public async Task AShareGroupContinuesWithItsSettings()
    {
        using var scene = NewScene();
        var (topic, group) = (await scene.CreateTopicAsync("t"), scene.NameOf("g"));
        using RequestRouter source = new(new(scene.Source)), target = new(new(scene.Target));
        await new ShareGroup(source, group).SetAsync([new("share.auto.offset.reset", "earliest")], Cancellation);
        Produce(scene.Source, topic, Numbers(0, 49));
        await AcknowledgeAsync(scene.Source, group, topic, 49);
        Produce(scene.Source, topic, Numbers(49, 1));
        await AcknowledgeAsync(scene.Source, group, topic, 1);
        Produce(scene.Source, topic, Numbers(50, 30));

        await scene.ConnectAsync(Records, "batch.size=7");
        var copies = await scene.CopiedAsync(topic, Numbers(0, 80));
        await scene.ConnectAsync(Groups);

        // Another scene's connector may copy the settings, but only this one has the topic.
        var moved = new ShareGroup(target, group);
        await scene.UntilAsync(async () => (await moved.FetchAsync(Cancellation)).Count > 0
            && (await moved.SettingsAsync(Cancellation)).GetValueOrDefault("share.auto.offset.reset") == "earliest");

        // The stored start offset lacks the last acknowledgement, in Millrace as in Apache Kafka.
        var start = (int)(await new ShareGroup(source, group).FetchAsync(Cancellation)).Single().Value.Offset;
        Assert.InRange(start, 49, 50);
        Assert.Equal(
            copies[start..].Select(it => it.Offset), await AcknowledgeAsync(scene.Target, group, topic, 80 - start));
        await scene.HealthAsync(Groups, true);
    }

    [Fact(Explicit = true)]
    public async Task OneTaskCopiesFiveThousandTopics()
    {
        await using var source = await MillraceServer.Start();
        using var scene = new MirrorScene(source.Bootstrap, _target.Bootstrap, _target.Http, () => _target.Errors);
        var topics = Numbers(0, 5000).ConvertAll(number => scene.NameOf(number.PadLeft(19, '0')));
        foreach (var some in topics.Chunk(500))
            await scene.InSource.CreateTopicsAsync(some.Select(it => new TopicSpecification { Name = it }));
        Produce(scene.Source, topics[^1], ["0"]);

        await scene.ConnectAsync(Records);

        await scene.CopiedAsync(topics[^1], ["0"]);
        await scene.HealthAsync(Records, true);
    }

    /// <summary>The first topic gets fewer records than it had, and the others get more.</summary>
    private static async Task RecreateAsync(MirrorScene scene, string[] suffixes, params string[] properties)
    {
        var other = await scene.CreateTopicAsync("other");
        Produce(scene.Source, other, Numbers(0, 100));
        foreach (var suffix in suffixes)
            Produce(scene.Source, await scene.CreateTopicAsync(suffix), Numbers(0, 10));
        await scene.ConnectAsync(Records, properties);
        foreach (var suffix in suffixes)
            await scene.CopiedAsync(scene.NameOf(suffix), Numbers(0, 10));

        await scene.InSource.DeleteTopicsAsync(suffixes.Select(scene.NameOf));
        foreach (var (i, suffix) in suffixes.Index())
            Produce(scene.Source, await scene.CreateTopicAsync(suffix), Numbers(1000, 5 + (10 * i)));

        var findings = await scene.FindingsAsync(Records, "topic_not_mirrored", suffixes.Length);
        Produce(scene.Source, other, Numbers(100, 10));
        await scene.CopiedAsync(other, Numbers(0, 110));
        await scene.HealthAsync(Records, false);
        foreach (var finding in findings)
            await scene.FixAsync(Records, finding);
        foreach (var (i, suffix) in suffixes.Index())
            await scene.CopiedAsync(scene.NameOf(suffix), Numbers(1000, 5 + (10 * i)));
        await scene.HealthAsync(Records, true);
        Produce(scene.Source, other, ["110"]);
        await scene.CopiedAsync(other, Numbers(0, 111));
    }

    /// <summary>Runs Kafka's share consumer until so many records are acknowledged, and returns their offsets.
    /// </summary>
    private static async Task<SortedSet<long>> AcknowledgeAsync(string bootstrap, string group, string topic, int count)
    {
        await using var member =
            ChildProcess.Start("env", Java.Command("ShareMember", bootstrap, group, topic, "implicit"));
        using var deadline = ChildProcess.Deadline();
        SortedSet<long> received = [], acknowledged = [];
        while (received.Count < count || !acknowledged.IsSupersetOf(received))
        {
            var line = await member.Output.ReadLineAsync(deadline.Token) ?? throw new IOException(member.Errors);
            if (line.Split(' ') is [_, var kind and ("record" or "acknowledged"), _, var offset, ..])
                (kind == "record" ? received : acknowledged).Add(long.Parse(offset));
        }
        member.Input.Close();
        await member.Exit(deadline.Token);
        return received;
    }

    private MirrorScene NewScene() =>
        new(_kafka ?? servers.Bootstrap, _target.Bootstrap, _target.Http, () => _target.Errors);
}
