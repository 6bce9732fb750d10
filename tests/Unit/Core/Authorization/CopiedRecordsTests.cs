using System.Net;
using Millrace.Base.Config;
using Millrace.Core.Authorization;
using Millrace.Core.Controller;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Unit.Core.Authorization;

/// <summary>Topics without an ACL are open to everyone here, and only bob may read hr.</summary>
public sealed class CopiedRecordsTests
{
    private readonly Authorizer _authorizer = Acls.Authorizer([], allowsEveryone: true);
    private ClusterImage _image = ClusterImage.Empty;

    public CopiedRecordsTests()
    {
        Replay(new TopicRecord { Name = "letters", TopicId = new Uuid(1, 1) });
        Replay(Sources("letters", "shop,hr"));
        Replay(Acls.Parse("allow User:bob read topic hr"));
    }

    [Fact]
    public void ReadingOrUnmarkingACopyNeedsReadOnEachSource()
    {
        Assert.False(May("ann", AclOperation.Read, "letters") || May("ann", AclOperation.AlterConfigs, "letters"));
        Assert.True(May("ann", AclOperation.Write, "letters") && May("bob", AclOperation.Read, "letters"));
    }

    [Fact]
    public void ACopyOfACopyNeedsItTooAlsoInACycleAndAfterASnapshot()
    {
        Replay(new TopicRecord { Name = "again", TopicId = new Uuid(1, 2) });
        Replay(Sources("again", "letters,again"));
        _authorizer.Acls = _image.Records().Aggregate(ClusterImage.Empty, (image, it) => image.Replay(it)).Acls.Index;

        Assert.False(May("ann", AclOperation.Read, "again"));
        Assert.True(May("bob", AclOperation.Read, "again"));
    }

    [Fact]
    public void TheRuleEndsWithTheTopic()
    {
        Replay(new RemoveTopicRecord { TopicId = new Uuid(1, 1) });
        Assert.True(May("ann", AclOperation.Read, "letters"));
    }

    [Theory]
    [InlineData("millrace-sql-0123456789abcdef-changelog")]
    [InlineData("millrace-sql-catalog")]
    [InlineData("millrace-connector-workers")]
    public void TheLackOfAnAclDoesNotOpenTheServersTopics(string topic)
    {
        Assert.False(May("ann", AclOperation.Read, topic) || May("ann", AclOperation.Write, topic));
        Assert.True(May("root", AclOperation.Read, topic));
    }

    private static ConfigRecord Sources(string topic, string sources) =>
        ConfigsImage.Record(ConfigResource.Topic, topic, CopySources.Setting, sources);

    private void Replay(IMessage record)
    {
        _image = _image.Replay(record);
        _authorizer.Acls = _image.Acls.Index;
    }

    private bool May(string user, AclOperation operation, string topic) =>
        _authorizer.Allows($"User:{user}", IPAddress.Loopback, operation, ResourceType.Topic, topic);
}
