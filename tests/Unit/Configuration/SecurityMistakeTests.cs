using Millrace.Admin;
using Millrace.Admin.Access;
using Millrace.Client;
using Millrace.Configuration;
using Millrace.Core.Configs;
using Millrace.Protocol;
using Millrace.Shared;

namespace Millrace.Unit.Configuration;

/// <summary>Common mistakes in a security set-up are reported, and never silently give another result.</summary>
public sealed class SecurityMistakeTests : IDisposable
{
    private const StringComparison Ordinal = StringComparison.Ordinal;
    private const string Admin = "sasl.jaas.config=M required username=\"admin\" password=\"a\";";
    private const string Scram = "listeners=SASL_PLAINTEXT://127.0.0.1:9092\n";

    private readonly SettingsFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("admin:a", Admin)]
    [InlineData("ann:b", Admin, "sasl.username=ann", "sasl.password=b")]
    [InlineData("admin:b", Admin, "sasl.password=b")]
    [InlineData("admin:a", "sasl.username=ann\nsasl.password=b", Admin)]
    [InlineData("java:q\"\\", "")]
    public void TheLaterSourceGivesTheLogin(string login, string file, params string[] options)
    {
        var jaas = _folder.Write("jaas", """KafkaClient { M required username="java" password="q\"\\"; };""");
        var properties = new GivenProperties()
            .WithClientFile(_folder.Write("client.properties", $"security.protocol=SASL_PLAINTEXT\n{file}"));

        ClientLogin.Merge(properties, options.Select(it => it.Split('=', 2)).ToDictionary(it => it[0], it => it[1]),
            new Dictionary<string, string> { ["KAFKA_OPTS"] = $"-Djava.security.auth.login.config={jaas}" });

        using var cluster = new KafkaCluster("127.0.0.1:1", properties);
        Assert.Equal(login, System.Text.Encoding.UTF8.GetString(
            Convert.FromBase64String(cluster.Settings.HttpAuthorization()!.Parameter!)));
    }

    [Theory]
    [InlineData("user:ann")]
    [InlineData("ann")]
    public async Task AnAclThatMatchesNoClientIsRefused(string principal)
    {
        using var cluster = new KafkaCluster("127.0.0.1:1");
        var acl = new Acl(
            AclResourceType.Topic, "t", AclPatternType.Literal, principal, "*", AclOperation.Read, AclPermission.Deny);
        var refused = await Assert.ThrowsAsync<ClusterException>(
            () => cluster.Acls.CreateAsync([acl], TestContext.Current.CancellationToken));
        Assert.Contains("did you mean User:ann", refused.Message, Ordinal);
    }

    [Theory]
    [InlineData("principal.builder.class", "authenticator.DefaultKafkaPrincipalBuilder")]
    [InlineData("listener.name.plaintext.principal.builder.class", "authenticator.DefaultKafkaPrincipalBuilder")]
    [InlineData("ssl.engine.factory.class", "ssl.DefaultSslEngineFactory")]
    public void OnlyKafkasOwnClassIsAccepted(string key, string own)
    {
        const string Acls = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n";
        _folder.Server($"{Acls}{key}=org.apache.kafka.common.security.{own}");
        Assert.Contains("Java plugins", _folder.Refusal(() => _folder.Server($"{Acls}{key}=com.example.Own")), Ordinal);
        Assert.Contains("no effect", _folder.Notices(_folder.Server($"{key}=com.example.Own")), Ordinal);
    }

    [Theory]
    [InlineData("kafka.security.auth.SimpleAclAuthorizer")]
    [InlineData("kafka.security.authorizer.AclAuthorizer")]
    public void AnOlderAuthorizerEnforcesAcls(string name)
    {
        var settings = _folder.Server($"authorizer.class.name={name}");
        Assert.True(AuthorizationConfigs.HasAuthorizer(settings.Broker));
        Assert.Contains("ZooKeeper are not imported", _folder.Notices(settings), Ordinal);
    }

    [Theory]
    [InlineData(Scram, false, "sasl.scram.initial.credentials")]
    [InlineData(Scram, true, null)]
    [InlineData($"{Scram}sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512", false, null)]
    [InlineData("listeners=SSL://127.0.0.1:9092\nssl.client.auth=required", false, "can accept none")]
    [InlineData("listeners=SSL://127.0.0.1:9092\nssl.client.auth=required\nhttp.listeners=https://127.0.0.1:8083",
        false, null)]
    public void APortWithoutAnyLoginIsReported(string lines, bool hasUsers, string? warning)
    {
        using var certificates = new TestCertificates();
        var settings = _folder.Server($"{string.Join('\n', certificates.ServerSettings)}\n{lines}");
        var warnings = SecuredStart.Warnings(settings, hasUsers).Where(it => !it.Contains("chmod", Ordinal)).ToList();
        Assert.Equal(warning is null ? 0 : 1, warnings.Count);
        Assert.All(warnings, text => Assert.Contains(warning!, text, Ordinal));
    }

    [Fact]
    public void ANewDataDirectoryIsPrivate()
    {
        var data = new DirectoryInfo(Path.Combine(_folder.Path, "new", "data"));
        SecuredStart.CreateDataDirectories(_folder.Server($"{Scram}log.dirs={data.FullName}"));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute, data.UnixFileMode);
    }

    [Fact]
    public void ADenialNamesOnlyThePermissionThatItIsAbout()
    {
        var needs = NeededPermission.OnGroup("Read", "g");
        Assert.Contains("Read on Group g", Message(ErrorCode.GroupAuthorizationFailed), Ordinal);
        Assert.Equal("g: no", Message(ErrorCode.TopicAuthorizationFailed));

        string Message(ErrorCode code) => ClusterException.Of(code, "g", "no", needs).Message;
    }
}
