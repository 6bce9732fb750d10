using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Simulation.Tiering;

/// <summary>Which new topics are tiered, and how long the store keeps a deleted one.</summary>
public sealed class TopicLifeTests
{
    private const string TiersNewTopics = "log.remote.storage.enable";

    [Fact]
    public void ANewTopicIsTieredAndStaysSo()
    {
        var node = new TieredNode($"{TiersNewTopics}=true", "log.local.retention.ms=86400000");
        node.Call<CreateTopicsResponse>(ApiKey.CreateTopics, 7, new CreateTopicsRequest
        {
            Topics = [new() { Name = TieredNode.Topic, NumPartitions = 1, ReplicationFactor = 1 }],
        });

        // This request drops the settings that it does not name, and the server's local retention is longer.
        var replacement = new AlterConfigsRequest { Resources = [new() { ResourceType = 2 }] };
        replacement.Resources[0].ResourceName = TieredNode.Topic;
        replacement.Resources[0].Configs.Add(new() { Name = "retention.ms", Value = "60000" });
        var replaced = node.Call<AlterConfigsResponse>(ApiKey.AlterConfigs, 2, replacement);
        Assert.Equal(ErrorCode.None, replaced.Responses[0].ErrorCode);

        node.Settings.Remove(TiersNewTopics);
        node.Restart();
        node.WriteSlowly("a=0");
        Assert.Single(node.Segments);
        node.Pass(seconds: 70);
        Assert.Empty(node.Segments);
    }

    [Fact]
    public void ADeletedTopicIsKeptForItsTimeThroughAnOutageAndALostDisk()
    {
        var node = new TieredNode("remote.log.deleted.retention.ms=60000");
        node.Create();
        node.WriteSlowly("a=0");
        node.IsStoreDown = true;
        node.Delete();
        node.Restart();
        node.IsStoreDown = false;
        node.Pass(seconds: 30);
        node.Restart(new());
        node.Pass(seconds: 25);
        Assert.Single(node.Segments);
        node.Pass(seconds: 10);
        Assert.Empty(node.Objects);
    }

    [Fact]
    public void ATopicThatGaveUpItsHistoryIsNotKept()
    {
        var node = new TieredNode();
        node.Create();
        node.WriteSlowly("a=0");
        node.IsStoreDown = true;
        node.Alter("remote.storage.enable=false", "remote.log.delete.on.disable=true");
        node.Delete();
        node.IsStoreDown = false;
        node.Pass(seconds: 2);
        Assert.Empty(node.Objects);
    }
}
