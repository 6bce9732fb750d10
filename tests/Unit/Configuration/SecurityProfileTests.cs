using Millrace.Admin;
using Millrace.Admin.Checks;
using Millrace.Admin.Settings;
using Millrace.Admin.Topics;
using Millrace.Configuration;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Shared;

namespace Millrace.Unit.Configuration;

/// <summary>A server's warnings, the strict profile, and what <c>doctor</c> makes of its settings.</summary>
public sealed class SecurityProfileTests : IDisposable
{
    private const string Strict = "security.profile=strict";
    private const string Voters = "controller.quorum.voters=1@127.0.0.1:9093,2@127.0.0.1:9094,3@127.0.0.1:9095";

    private readonly TestCertificates _certificates = new();

    private string[] Secured =>
    [
        .. _certificates.ServerSettings, "listeners=SASL_SSL://0.0.0.0:9092", "http.listeners=https://0.0.0.0:8083",
        $"authorizer.class.name={AuthorizationConfigs.StandardAuthorizer}", "super.users=User:admin",
        "audit.log.reads=true", "log.encryption.enable=true",
    ];

    [Theory]
    [InlineData(null)]
    [InlineData("PLAINTEXT on 0.0.0.0:9092", "listeners=0.0.0.0:9092")]
    [InlineData("HTTP on 0.0.0.0:8083", "http.listeners=0.0.0.0:8083")]
    [InlineData("SQL on 0.0.0.0:9432", "sql.listeners=0.0.0.0:9432")]
    [InlineData("it has no TLS", "listeners=SASL_PLAINTEXT://0.0.0.0:9092")]
    [InlineData("CONTROLLER on 0.0.0.0:9093", Voters, "process.roles=broker,controller",
        "controller.listener.names=CONTROLLER", "listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://0.0.0.0:9093")]
    public void LogAndDoctorWarnOfAnOpenPortUntilItIsAcknowledged(string? warning, params string[] lines)
    {
        var settings = Of(lines);
        foreach (var warnings in new[] { SecurityProfile.Warnings(settings), Findings(settings) })
        {
            Assert.Equal(warning is null ? 0 : 1, warnings.Count());
            Assert.All(warnings, text => Assert.Contains(warning!, text, StringComparison.Ordinal));
        }

        var acknowledged = Of([.. lines, "security.open.listeners.acknowledged=true"]);
        Assert.Empty(SecurityProfile.Warnings(acknowledged).Concat(Findings(acknowledged)));
    }

    [Theory]
    [InlineData("none", false)]
    [InlineData("required", true)]
    public void AControllersHttpPortNeedsALoginIfItsListenerDoes(string clientAuth, bool needsLogin) => Assert.Equal(
        needsLogin,
        Of([
            .. _certificates.ServerSettings, Voters, "process.roles=controller", "controller.listener.names=CONTROLLER",
            "listeners=CONTROLLER://127.0.0.1:9093", "listener.security.protocol.map=CONTROLLER:SSL",
            $"ssl.client.auth={clientAuth}",
        ]).HttpPort.RequiresLogin);

    [Fact]
    public void ASecuredServerIsStrictAndMeetsEverySafeguard()
    {
        var settings = Of([.. Secured, Strict]);
        Assert.Empty(SecurityProfile.Warnings(settings));
        Assert.Equal(12, HipaaSafeguards.Run(Facts(settings)).Count(safeguard => safeguard.Met));
    }

    [Theory]
    [InlineData("listeners=SASL_PLAINTEXT://127.0.0.1:9092", "has no TLS", "(e)(1) (e)(2)(i) (e)(2)(ii)")]
    [InlineData("http.listeners=127.0.0.1:8083", "HTTP has no TLS", "(e)(1) (e)(2)(i) (e)(2)(ii)")]
    [InlineData("listeners=SSL://127.0.0.1:9092", "needs no login", "(a)(1) (a)(2)(i) (a)(2)(iii) (d) (e)(1)")]
    [InlineData("authorizer.class.name=", "ACLs are off", "(a)(1) (a)(2)(ii) (b) (c)(1)")]
    [InlineData("allow.everyone.if.no.acl.found=true", "without ACLs are open", "(a)(1) (c)(1)")]
    [InlineData("audit.log.enable=false", "audit log is off", "(b)")]
    [InlineData("log.encryption.enable=false", null, "(a)(2)(iv) (c)(2)")]
    public void EachGapIsNamed(string change, string? refusal, string unmet)
    {
        var safeguards = HipaaSafeguards.Run(Facts(Of([.. Secured, change])));
        Assert.Equal(unmet, string.Join(' ', safeguards.Where(it => !it.Met).Select(it => it.Section[7..])));
        var failure = Record.Exception(() => Of([.. Secured, change, Strict]));
        Assert.Equal(refusal is null, failure is null);
        Assert.Contains(refusal ?? "", failure?.Message ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void TheStrictProfileNeedsTlsOnTheSqlPort()
    {
        string[] lines = [.. Secured, Strict, "sql.listeners=0.0.0.0:9432"];
        Assert.Empty(SecurityProfile.Warnings(Of(lines)));
        Assert.Contains("listener SQL has no TLS", Assert.Throws<UsageException>(
            () => Of([.. lines, "sql.tls.enable=false"])).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null)]
    [InlineData(null, "compatibility=0.6")]
    [InlineData("127.0.0.1:9432", "compatibility=0.7")]
    [InlineData("127.0.0.1:9432", "compatibility=0.7", "listeners=0.0.0.0:9092", "http.listeners=0.0.0.0:8083")]
    [InlineData(null, "compatibility=0.7", "sql.listeners=off")]
    [InlineData(null, "compatibility=0.7", "sql.listeners=")]
    public void TheNewestDefaultsOpenTheSqlPortOnLoopback(string? address, params string[] lines) =>
        Assert.Equal(address, Of(lines).SqlPort?.Address.ToString());

    [Fact]
    public void TheDefaultSqlPortIsNeverMoreOpenThanTheOthers()
    {
        string[] lines = [.. Secured, Strict, "compatibility=0.7"];
        var port = Assert.Single(SecurityProfile.Ports(Of(lines)), it => it.Name == "SQL");
        Assert.True(port is { UsesTls: true, RequiresLogin: true });
        string[] weakenings = ["sql.tls.enable=false", "listener.name.https.ssl.client.auth=required"];
        foreach (var weaker in weakenings.Select(line => Of([.. lines, line])))
        {
            Assert.Null(weaker.SqlPort);
            Assert.Contains(weaker.Notices, it => it.StartsWith("The SQL port stays closed", StringComparison.Ordinal));
        }
    }

    [Fact]
    public void WhatCannotBeSeenIsNotMet()
    {
        var facts = Facts(Of(Secured));
        Assert.DoesNotContain(
            HipaaSafeguards.Run(facts with { BrokerSettings = new Dictionary<int, Settings>() }), it => it.Met);
        var gaps = HipaaSafeguards.Run(facts with { Topics = [new Topic("open", default, false, [])] })
            .SelectMany(safeguard => safeguard.Gaps);
        Assert.Equal(["unencrypted topics: open"], gaps.Distinct());
    }

    public void Dispose() => _certificates.Dispose();

    private static ServerSettings Of(string[] lines) => ServerSettings.Of(
        lines.Select(line => line.Split('=', 2)).Select(pair => new GivenValue(pair[0], pair[1], "file")), []);

    private static IEnumerable<string> Findings(ServerSettings settings) => ClusterChecks.Run(Facts(settings))
        .Where(finding => finding.Name == "open_listener").Select(finding => finding.Problem);

    /// <summary>What DescribeConfigs would return of the server.</summary>
    private static ClusterFacts Facts(ServerSettings settings) =>
        new(new ClusterDescription("id", 1, [new Millrace.Admin.Broker(1, "localhost", 9092, null)]))
        {
            BrokerSettings = new Dictionary<int, Settings>
            {
                [1] = new(new BrokerDescription(settings.Broker, ConfigsImage.Empty).OfThisBroker(_ => true)
                    .Select(it => it.Config)
                    .Select(it => new ConfigValue(it.Definition.Name, it.Value, default, false, false, null))),
            },
        };
}
