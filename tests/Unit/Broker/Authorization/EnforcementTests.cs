using System.Collections;
using Millrace.Broker.Network;
using Millrace.Core.Audit;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;
using Millrace.Shared.Simulated;
using Millrace.Unit.Broker.Cluster.Quorum;
using Millrace.Unit.Core.Audit;
using Millrace.Unit.Core.Authorization;

namespace Millrace.Unit.Broker.Authorization;

/// <summary>What the table of single requests cannot show: sessions, later changes of ACLs, and start-up.</summary>
public sealed class EnforcementTests
{
    private readonly SimCluster _cluster = new() { Replicates = true };
    private readonly KeptAudit _audit = new();
    private readonly Dictionary<(string User, SimLoop Loop), SimConnection> _connections = [];

    private SimMember Node => _cluster[1];

    [Fact]
    public void EveryRowOfBothTablesHasARuleAndTheManualStatesIt()
    {
        StartCluster();
        var manual = File.ReadAllLines(Checkout.File("docs", "security", "acls.md"));

        var wrong = from apis in new[] { Node.ClientApis!, Node.ControllerApis! }
                    from api in apis.Served
                    let needs = apis.RuleOf(api.Key)?.Needs
                    where needs is null || !manual.Any(line => line.Split('|') is ["", var names, var stated, ""]
                        && names.Contains($"`{api.Key}`") && stated.Trim() == needs)
                    select $"{api.Key}: {needs ?? "no rule"}";

        Assert.Equal("", string.Join('\n', wrong));
    }

    /// <summary>Every field of each request is filled, and every name in it is that of a topic which exists.</summary>
    [Theory]
    [InlineData]
    [InlineData("allow User:eve read group *", "allow User:eve write transactionalid *")]
    public void NoVersionOfAnyApiLetsAUserWithoutTopicsChangeOrFindOne(params string[] acls)
    {
        StartAlone(acls);
        var (before, id) = (Node.Image, Node.Image.Find("secret")!.Id);
        _audit.Events.Clear();

        foreach (var (api, version) in Node.ClientApis!.Served.SelectMany(
            api => Enumerable.Range(api.Lowest, api.Highest - api.Lowest + 1), (api, it) => (api.Key, (short)it)))
        {
            var connection = new SimConnection(Node.Loop);
            connection.Session = connection.Session with { Principal = KafkaPrincipal.User("eve") };
            var request = Filled(typeof(ApiKey).Assembly.GetType($"{typeof(ApiKey).Namespace}.{api}Request")!)!;
            var pending = Send(Node.ClientApis, connection, api, version, (IMessage)request);
            _cluster.RunUntil(() => connection.IsAnswered(pending));
            using var writer = new WireWriter();
            connection.Answer<IMessage>(pending)?.Write(writer, version);
            Assert.True(
                !Convert.ToHexString(writer.WrittenSpan).Contains($"{id.High:X16}{id.Low:X16}"), $"{api} {version}");
        }

        Assert.Same(before.Find("secret"), Node.Image.Find("secret"));
        Assert.Same(before.Acls, Node.Image.Acls);
        Assert.DoesNotContain(_audit.Events, it => it is { Kind: AuditKind.Change, Principal: "User:eve" });
    }

    [Fact]
    public void TheFieldsOfBackupAndRestoreNeedRightsOnTheCluster()
    {
        StartAlone("allow User:eve create topic *", "allow User:eve describe transactionalid *");
        var creation = SimCluster.Topic("copy");
        (creation.Topics[0].RestoredId, creation.Topics[0].RestoredEpoch) = (new Uuid(7, 7), 1);

        Assert.Equal((ErrorCode.TopicAuthorizationFailed, ErrorCode.ClusterAuthorizationFailed), Errors("eve"));
        Assert.Equal((ErrorCode.None, ErrorCode.None), Errors("root"));
        (ErrorCode, ErrorCode) Errors(string user) => (
            Ask<CreateTopicsResponse>(user, 7, creation).Topics[0].ErrorCode,
            Ask<ListTransactionsResponse>(user, 2, new ListTransactionsRequest { BackupStep = 1 }).ErrorCode);
    }

    [Fact]
    public void ARowWithoutARuleIsNotServed()
    {
        var connection = new SimConnection(new SimLoop());
        var apis = new RequestDispatcher(new Dictionary<ApiKey, RequestHandler> { [ApiKey.Heartbeat] = new Unruled() })
        {
            Control = new AccessControl(Acls.Authorizer([], allowsEveryone: true), _audit, _ => { }),
        };

        Send(apis, connection, ApiKey.Heartbeat, 4, new HeartbeatRequest());

        Assert.Equal("API key 12 has no authorization rule", connection.ClosedBecause);
    }

    [Fact]
    public void TheControllerListenerServesOnlySuperUsersUntilTheAclsAreLoaded()
    {
        Configure(allowsEveryone: true);
        Node.Start();
        var (ann, root) = (Connection("ann", Node), Connection("root", Node));

        foreach (var connection in new[] { ann, root })
            Send(Node.ControllerApis!, connection, ApiKey.DescribeCluster, 1, new DescribeClusterRequest());

        Assert.Equal("the ACLs are not loaded yet, and User:ann is not in super.users", ann.ClosedBecause);
        Assert.Null(root.ClosedBecause);
    }

    [Fact]
    public void ANodeThatMayNotRegisterSaysWhatToDo()
    {
        Configure(allowsEveryone: false);
        _cluster.Nodes.ForEach(node => node.Start());

        _cluster.RunUntil(() => _cluster.Nodes.Exists(node => node.Failure is not null));

        Assert.Contains(_cluster.Nodes, node => node.Failure?.Contains("to super.users on every node") == true);
        Assert.Contains(_cluster.Nodes.SelectMany(node => node.Log), line => line.StartsWith(
            "Denied BrokerRegistration to User:ANONYMOUS", StringComparison.Ordinal));
    }

    [Fact]
    public void TheControllerCountsAForwardedRequestAgainstItsUsersQuota()
    {
        StartCluster();
        var quota = new AlterClientQuotasRequest.EntryData
        {
            Entity = [new() { EntityType = "user", EntityName = "ann" }],
            Ops = [new() { Key = "controller_mutation_rate", Value = 0.01 }],
        };
        Ask<AlterClientQuotasResponse>("root", 1, new AlterClientQuotasRequest { Entries = [quota] });
        _cluster.Run(1000);
        ErrorCode Create(string user, string topic) => Ask<CreateTopicsResponse>(
            user, 7, SimCluster.Topic(topic, partitions: 3), _cluster.Follower).Topics[0].ErrorCode;

        ErrorCode[] errors = [Create("ann", "a"), Create("ann", "b"), Create("bob", "c"), Create("bob", "d")];

        Assert.Equal([ErrorCode.None, ErrorCode.ThrottlingQuotaExceeded, ErrorCode.None, ErrorCode.None], errors);
    }

    [Fact]
    public void AFetchSessionFollowsTheAclsAndBelongsToItsPrincipal()
    {
        StartAlone("allow User:* read topic orders");
        var wanted = new FetchRequest.FetchTopic { Topic = "orders", Partitions = [new()] };
        var opened = Ask<FetchResponse>("ann", 12, new FetchRequest { SessionEpoch = 0, Topics = [wanted] });
        FetchResponse Next(string user, int epoch) =>
            Ask<FetchResponse>(user, 12, new FetchRequest { SessionId = opened.SessionId, SessionEpoch = epoch });

        var (foreign, _) = (Next("bob", 1), Next("bob", -1));
        var unchanged = Next("ann", 1);
        Grant("deny User:ann read topic ord*");
        var revoked = Next("ann", 2);

        Assert.Equal((ErrorCode.FetchSessionIdNotFound, 0), (foreign.ErrorCode, foreign.Responses.Count));
        Assert.Equal((ErrorCode.None, 0), (unchanged.ErrorCode, unchanged.Responses.Count));
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, revoked.Responses[0].Partitions[0].ErrorCode);
        var denial = Assert.Single(_audit.Events, it => !it.IsAllowed);
        Assert.Equal(("User:ann", "Fetch", "orders"), (denial.Principal, denial.Action, denial.Resource));
    }

    [Fact]
    public void ARegularExpressionMatchesOnlyWhatItsMembersMayDescribeAlsoAfterARestart()
    {
        StartAlone("allow User:ann read group g", "allow User:ann read topic orders");
        var epoch = 0;
        IEnumerable<string> Assigned()
        {
            for (var i = 0; i < 4; i++)
            {
                epoch = Ask<ConsumerGroupHeartbeatResponse>("ann", 1, new ConsumerGroupHeartbeatRequest
                {
                    GroupId = "g",
                    MemberId = "m",
                    MemberEpoch = epoch,
                    RebalanceTimeoutMs = 60_000,
                    SubscribedTopicRegex = "[a-z]+",
                    TopicPartitions = epoch == 0 ? [] : null,
                }).MemberEpoch;
                _cluster.Run(5000);
            }

            return Ask<ConsumerGroupDescribeResponse>("root", 1, new ConsumerGroupDescribeRequest { GroupIds = ["g"] })
                .Groups[0].Members[0].TargetAssignment.TopicPartitions.Select(topic => topic.TopicName).Order();
        }

        Assert.Equal(["orders"], Assigned());
        Node.Kill();
        Node.StartAlone();
        _cluster.Run(15_000);
        Assert.Equal(["orders"], Ask<ConsumerGroupHeartbeatResponse>("ann", 1, new ConsumerGroupHeartbeatRequest
        {
            GroupId = "g",
            MemberId = "m",
            RebalanceTimeoutMs = 60_000,
            SubscribedTopicRegex = "[a-z]+",
            TopicPartitions = [],
        }).Assignment!.TopicPartitions.Select(topic => Node.Image.Find(topic.TopicId)!.Name));
        Grant("allow User:ann describe topic secret");
        Assert.Equal(["orders", "secret"], Assigned());
    }

    [Fact]
    public void AStreamsApplicationGetsOnlyTheInternalTopicsThatItMayCreate()
    {
        StartAlone("allow User:ann read group g", "allow User:ann read topic *", "allow User:ann create topic own");
        var subtopology = new StreamsGroupHeartbeatRequest.Subtopology
        {
            SubtopologyId = "0",
            SourceTopics = ["orders"],
            StateChangelogTopics = [new() { Name = "own" }, new() { Name = "foreign" }],
        };

        var response = Ask<StreamsGroupHeartbeatResponse>("ann", 0, new StreamsGroupHeartbeatRequest
        {
            GroupId = "g",
            MemberId = "m",
            ProcessId = "p",
            RebalanceTimeoutMs = 60_000,
            Topology = new() { Subtopologies = [subtopology] },
            ActiveTasks = [],
            StandbyTasks = [],
            WarmupTasks = [],
        });
        _cluster.RunUntil(() => Node.Image.Find("own") is not null);

        Assert.Null(Node.Image.Find("foreign"));
        Assert.Contains(response.Status!, status => status.StatusDetail.Contains("not authorized to create foreign"));
    }

    [Fact]
    public void ACachedDecisionAppliesOnlyToItsResourceItsLoginAndTheAclsOfItsTime()
    {
        StartAlone("allow User:ann read topic orders", "allow User:ann read group secret");
        ErrorCode Commit(string group, string topic) => Ask<OffsetCommitResponse>("ann", 9, new OffsetCommitRequest
        {
            GroupId = group,
            Topics = [new() { Name = topic, Partitions = [new()] }],
        }).Topics[0].Partitions[0].ErrorCode;
        ErrorCode List() => Ask<ListOffsetsResponse>("ann", 9, new ListOffsetsRequest
        {
            Topics = [new() { Name = "orders", Partitions = [new()] }],
        }).Topics[0].Partitions[0].ErrorCode;
        var connection = Connection("ann", Node);
        var ann = connection.Session;

        Assert.Equal(ErrorCode.TopicAuthorizationFailed, Commit("secret", "secret"));
        Assert.Equal(ErrorCode.None, Commit("secret", "orders"));
        Assert.Equal(ErrorCode.GroupAuthorizationFailed, Commit("orders", "orders"));
        connection.Session = ann with { Principal = KafkaPrincipal.User("bob") };
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, List());
        connection.Session = ann;
        Assert.Equal((ErrorCode.None, ErrorCode.None), (List(), List()));
        Grant("deny User:ann all topic orders");
        Assert.Equal(ErrorCode.TopicAuthorizationFailed, List());
    }

    [Fact]
    public void DeletingAGroupsOffsetsNeedsTheTopicToo()
    {
        StartAlone("allow User:ann delete group g");
        Ask<OffsetCommitResponse>("root", 9, new OffsetCommitRequest
        {
            GroupId = "g",
            Topics = [new() { Name = "secret", Partitions = [new()] }],
        });

        var response = Ask<OffsetDeleteResponse>("ann", 0, new OffsetDeleteRequest
        {
            GroupId = "g",
            Topics = [new() { Name = "secret", Partitions = [new()] }],
        });

        Assert.Equal(ErrorCode.TopicAuthorizationFailed, response.Topics[0].Partitions[0].ErrorCode);
    }

    [Fact]
    public void AChangeIsAcknowledgedOnlyOnceItsAuditEntryIsStored()
    {
        StartAlone();
        var (root, waiting) = (Connection("root", Node), _audit.Waiting = []);

        var pending = Send(Node.ClientApis!, root, ApiKey.CreateAcls, 3, Acls.Create("deny User:eve all group g*"));
        _cluster.RunUntil(() => waiting.Count > 0);

        Assert.False(root.IsAnswered(pending));
        Assert.Equal(
            (AuditKind.Change, "User:root", "created the ACL: Deny User:eve from * to All Group g (Prefixed)"),
            (_audit.Events[^1].Kind, _audit.Events[^1].Principal, _audit.Events[^1].Detail));
        waiting[0]();
        Assert.True(root.IsAnswered(pending));
    }

    private static PendingRequest Send(
        RequestDispatcher apis, SimConnection connection, ApiKey key, short version, IMessage request)
    {
        using var writer = new WireWriter();
        request.Write(writer, version);
        var pending = connection.Request(key, version);
        var reader = new WireReader(writer.WrittenSpan.ToArray());
        apis.Dispatch(pending, ref reader);
        return pending;
    }

    private static object? Filled(Type type)
    {
        if (type == typeof(string))
            return "secret";
        if (type.IsValueType)
            return null;
        var made = Activator.CreateInstance(type)!;
        if (made is IList list && type.GenericTypeArguments is [var item])
            list.Add(Filled(item) ?? Activator.CreateInstance(item));
        foreach (var property in made is IList ? [] : type.GetProperties().Where(it => it.CanWrite))
            property.SetValue(made, Filled(property.PropertyType) ?? property.GetValue(made));
        return made;
    }

    private void Configure(bool allowsEveryone)
    {
        foreach (var node in _cluster.Nodes)
        {
            foreach (var (key, value) in Acls.Settings(allowsEveryone))
                node.Settings[key] = value;
            (node.Settings["offsets.topic.num.partitions"], node.Audit) = ("1", _audit);
        }
    }

    private void StartCluster()
    {
        Configure(allowsEveryone: true);
        _cluster.Form();
    }

    private void StartAlone(params string[] acls)
    {
        Configure(allowsEveryone: false);
        Node.StartAlone();
        Ask<CreateTopicsResponse>("root", 7, SimCluster.Topic("orders"));
        Ask<CreateTopicsResponse>("root", 7, SimCluster.Topic("secret"));
        Ask<FindCoordinatorResponse>("root", 3, new FindCoordinatorRequest { Key = "g" });
        Grant(acls);
    }

    private void Grant(params string[] acls) => Ask<CreateAclsResponse>("root", 3, Acls.Create(acls));

    private SimConnection Connection(string user, SimMember node)
    {
        if (_connections.TryGetValue((user, node.Loop), out var open))
            return open;
        open = _connections[(user, node.Loop)] = new SimConnection(node.Loop);
        open.Session = open.Session with { Principal = KafkaPrincipal.User(user) };
        return open;
    }

    private T Ask<T>(string user, short version, IMessage request, SimMember? node = null)
        where T : IMessage
    {
        var connection = Connection(user, node ??= Node);
        var key = Enum.Parse<ApiKey>(typeof(T).Name[..^"Response".Length]);
        var pending = Send(node.ClientApis!, connection, key, version, request);
        _cluster.RunUntil(() => connection.IsAnswered(pending));
        return connection.Answer<T>(pending);
    }

    private sealed class Unruled : RequestHandler<HeartbeatRequest>
    {
        protected override void Handle(PendingRequest pending, HeartbeatRequest request) => pending.ReplyNothing();
    }
}
