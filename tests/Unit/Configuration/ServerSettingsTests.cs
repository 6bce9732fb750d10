using System.Net;
using Millrace.Base.Config;
using Millrace.Commands.Config;
using Millrace.Configuration;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;

namespace Millrace.Unit.Configuration;

/// <summary>What is given to a server is taken, ignored aloud, or refused with where it stands.</summary>
public sealed class ServerSettingsTests
{
    [Fact]
    public void WhatComesLaterGoesBeforeTheSameEarlier()
    {
        var settings = Of(new("log.dir", "/old", "file:1"), new("log.dirs", "/new", "--data"));

        Assert.Equal("/new", settings.Broker.Text("log.dirs"));
        Assert.Equal(["--data"], settings.Given.Select(value => value.Origin));
    }

    [Fact]
    public void EveryProblemIsToldWithItsPlace()
    {
        var wrong = Refuses(
            new("num.partitons", "3", "a.yaml:1"), new("num.partitions", "many", "KAFKA_NUM_PARTITIONS"));

        Assert.Contains("a.yaml:1: num.partitons=3: no such setting. Did you mean num.partitions?", wrong, Comparison);
        Assert.Contains("KAFKA_NUM_PARTITIONS: num.partitions=many: must be a 32-bit integer", wrong, Comparison);
    }

    [Fact]
    public void ASingleNodeWarnsOfAReplicationFactorThatItCannotGive()
    {
        Assert.Empty(Of(new GivenValue("default.replication.factor", "1", "a:1")).Notices);
        Assert.StartsWith("a:1: default.replication.factor: a single node",
            Assert.Single(Of(new GivenValue("default.replication.factor", "3", "a:1")).Notices), Comparison);
    }

    [Theory]
    [InlineData("/e1,/e1/", "/e1/ is listed twice")]
    [InlineData("/f1/sub,/f1,/f10", "/f1/sub is inside /f1")]
    public void OverlappingDataDirectoriesGetAWarning(string logDirs, string warning) => Assert.Contains(
        warning, Assert.Single(Of(new GivenValue("log.dirs", logDirs, "a:1")).Notices), Comparison);

    [Fact]
    public void ALinkToAnotherDataDirectoryIsRefused()
    {
        var root = Directory.CreateTempSubdirectory("millrace-link-").FullName;
        try
        {
            Directory.CreateSymbolicLink($"{root}/g2", "g1");

            Assert.Contains($"{root}/g1 and {root}/g2 are the same directory",
                Refuses(new GivenValue("log.dirs", $"{root}/g1,{root}/g2", "a:1")), Comparison);
        }
        finally
        {
            Directory.Delete(root, recursive: true);
        }
    }

    [Fact]
    public void WhatSetsUpAnImageOfKafkaSetsUpThis()
    {
        var settings = ServerSettings.Of(EnvironmentSettings.Read(new Dictionary<string, string>
        {
            ["KAFKA_NODE_ID"] = "7",
            ["KAFKA_PROCESS_ROLES"] = "broker,controller",
            ["KAFKA_CONTROLLER_QUORUM_VOTERS"] = "7@localhost:9093",
            ["KAFKA_CONTROLLER_LISTENER_NAMES"] = "CONTROLLER",
            ["KAFKA_LISTENERS"] = "BROKER://:19092,CONTROLLER://localhost:9093",
            ["KAFKA_ADVERTISED_LISTENERS"] = "BROKER://kafka.example:19092,CONTROLLER://localhost:9093",
            ["KAFKA_LISTENER_SECURITY_PROTOCOL_MAP"] = "CONTROLLER:PLAINTEXT,BROKER:PLAINTEXT",
            ["KAFKA_INTER_BROKER_LISTENER_NAME"] = "BROKER",
            ["KAFKA_LOG_RETENTION_MINUTES"] = "90",
            ["KAFKA_HEAP_OPTS"] = "-Xmx1G",
            ["KAFKA_PORT_9092_TCP"] = "tcp://10.0.0.1:9092",
            ["MILLRACE_NODE_ID"] = "8",
        }), []);

        Assert.Equal("0.0.0.0:19092", settings.Kafka.ToString());
        Assert.Equal(("kafka.example", 19092), Assert.Single(settings.Listeners).Advertised);
        Assert.Equal("8", settings.Broker.Text("node.id"));
        Assert.Contains("controller.quorum.voters: no effect, there is one node", settings.Notices);
    }

    /// <summary>What Kafka 4 ships for a node that is broker and controller; Kafka 3 with ZooKeeper.</summary>
    [Theory]
    [InlineData("""
        process.roles=broker,controller
        node.id=1
        controller.quorum.bootstrap.servers=localhost:9093
        listeners=PLAINTEXT://:9092,CONTROLLER://:9093
        inter.broker.listener.name=PLAINTEXT
        advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
        controller.listener.names=CONTROLLER
        listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_SSL:SASL_SSL
        num.network.threads=3
        num.io.threads=8
        socket.send.buffer.bytes=102400
        socket.receive.buffer.bytes=102400
        socket.request.max.bytes=104857600
        log.dirs=/tmp/kraft-combined-logs
        num.partitions=1
        num.recovery.threads.per.data.dir=1
        offsets.topic.replication.factor=1
        share.coordinator.state.topic.replication.factor=1
        share.coordinator.state.topic.min.isr=1
        transaction.state.log.replication.factor=1
        transaction.state.log.min.isr=1
        log.retention.hours=168
        log.segment.bytes=1073741824
        log.retention.check.interval.ms=300000
        """)]
    [InlineData("""
        broker.id=1
        listeners=PLAINTEXT://0.0.0.0:9092
        zookeeper.connect=localhost:2181
        zookeeper.connection.timeout.ms=18000
        group.initial.rebalance.delay.ms=0
        """)]
    public void AFileOfKafkasIsTakenAsItIs(string file)
    {
        var settings = Of(JavaProperties.Read(file)
            .Select(line => new GivenValue(line.Key, line.Value, $"server.properties:{line.Line}")));

        Assert.Equal("0.0.0.0:9092", settings.Kafka.ToString());
        Assert.Equal("1", settings.Broker.Text("node.id"));
    }

    [Fact]
    public void AMisspeltVariableIsRefused() => Assert.Contains(
        "KAFKA_NUM_PARTITONS: num.partitons=3: no such setting. Did you mean num.partitions?",
        Refuses([.. EnvironmentSettings.Read(new Dictionary<string, string> { ["KAFKA_NUM_PARTITONS"] = "3" })]),
        Comparison);

    [Theory]
    [InlineData("listeners", "SSL://:9092", "uses TLS and needs a certificate")]
    [InlineData("listeners", "A://:9092,B://:9093", "A has no security protocol")]
    [InlineData("listeners", "nonsense", "give it as HOST:PORT")]
    [InlineData("advertised.listeners", "nowhere", "must be HOST:PORT")]
    [InlineData("advertised.listeners", "0.0.0.0:9092", "clients cannot connect to")]
    [InlineData("advertised.listeners", "PLAINTEXT://[::]:9092", "clients cannot connect to")]
    [InlineData("http.listeners", "127.0.0.1:9092", "a port of its own")]
    [InlineData("listeners", "PLAINTEXT://:8083", "a port of its own")]
    [InlineData("authorizer.class.name", "com.example.Authorizer", "Java plugins are not supported")]
    [InlineData("super.users", "admin", "must be principals such as User:admin")]
    [InlineData("super.users", "User:ann,User:bob", "separated by semicolons")]
    [InlineData("controller.quorum.voters", "1@a:9093,b:9093", "give b:9093 as ID@HOST:PORT")]
    [InlineData("process.roles", "controller", "needs controller.quorum.voters")]
    [InlineData("log.dirs", ",", "must name at least one directory")]
    [InlineData("metadata.log.dir", "/a,/b", "must be one directory")]
    [InlineData("log.dirs.removed", "/a", "must list directory ids")]
    [InlineData("connectors.shop.topic.prefx", "shop", "topic.prefix")]
    [InlineData("num.partitions", "${env:MILLRACE_NOBODY_SETS_THIS}", "names a variable that does not exist")]
    public void WhatCanNotBeKeptIsRefused(string key, string value, string why) =>
        Assert.Contains(why, Refuses(new GivenValue(key, value, "x:1")), Comparison);

    [Fact]
    public void AnAdvertisedListenerWithoutAHostHasTheMachinesName() => Assert.Equal(
        (Dns.GetHostName(), 9092),
        Of(new GivenValue("advertised.listeners", "PLAINTEXT://:9092", "x:1")).Listeners[0].Advertised);

    [Fact]
    public void AFileIsNoDataDirectory() =>
        Assert.Contains("is a file", Refuses(new GivenValue("log.dirs", Checkout.File("dev"), "x:1")), Comparison);

    [Theory]
    [InlineData("http://u:hush@x")]
    [InlineData("http://x,u:hush@y:8081")]
    public void APasswordInTheRegistrysAddressIsRefusedAndNotShown(string url)
    {
        var wrong = Refuses(new GivenValue("schema.registry.url", url, "x:1"));

        Assert.Contains("schema.registry.basic.auth.user.info", wrong, Comparison);
        Assert.DoesNotContain("hush", wrong, Comparison);
    }

    [Fact]
    public void EverySettingOfKafkaIsKnown() => Assert.All(
        File.ReadAllLines(Checkout.File("tests", "Data", "kafka-4.4-broker-settings.txt")),
        name => Assert.True(ServerSettings.IsKnown(name), name));

    [Fact]
    public void SecretsAreReadWhereTheyStandAndNotShown()
    {
        var folder = Directory.CreateTempSubdirectory("millrace-secrets-");
        try
        {
            var file = Path.Combine(folder.FullName, "secrets.properties");
            File.WriteAllText(file, "password=hidden\n");
            var reference = new GivenValue("connectors.shop.database.password", $"${{file:{file}:password}}", "x:5");

            var settings = Of(
                new("connectors.shop.topic.prefix", "shop", "x:1"),
                new("connectors.shop.database.hostname", "db", "x:2"),
                new("connectors.shop.database.user", "cdc", "x:3"),
                new("connectors.shop.database.dbname", "shop", "x:4"),
                reference);

            Assert.Equal("shop", settings.Connectors.Single().Name);
            Assert.Equal("hidden", settings.Connectors.Single().All["database.password"]);
            Assert.Equal(reference.Text, reference.Shown);
            Assert.Equal("********", (reference with { Text = "hidden" }).Shown);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Fact]
    public void TheDocumentationIsTheDefinitions()
    {
        var page = File.ReadAllText(Checkout.File("docs", "reference", "configuration.md"));
        using var generated = new StringWriter();
        ConfigDocsCommand.Write(generated);

        Assert.True(
            page.EndsWith(generated.ToString().TrimEnd('\n') + "\n", StringComparison.Ordinal),
            "docs/reference/configuration.md must end with what 'millrace config docs' prints: run ./dev docs");
    }

    [Fact]
    public void TheConnectorReferenceIsTheDefinitions()
    {
        var page = File.ReadAllText(Checkout.File("docs", "reference", "connectors.md"));
        using var generated = new StringWriter();
        ConnectorReference.Write(generated);

        Assert.Contains("`version.epoch`", page, Comparison);
        Assert.True(
            page.EndsWith(generated.ToString().TrimEnd('\n') + "\n", Comparison),
            "docs/reference/connectors.md must end with what 'millrace config docs --connectors' prints: "
            + "run ./dev docs");
    }

    [Fact]
    public void TheTableOfGuaranteesIsTheTargetsLimits()
    {
        var page = File.ReadAllText(Checkout.File("docs", "reference", "guarantees.md"));
        using var generated = new StringWriter();
        TargetReference.Write(generated, Plugins.All);
        RuleReference.Write(generated, Plugins.All);

        Assert.True(
            page.EndsWith(generated.ToString(), Comparison),
            "docs/reference/guarantees.md must end with what 'millrace config docs --targets' prints: run ./dev docs");
    }

    [Fact]
    public void TheTablesOfPipelineOptionsAreTheirDeclarations()
    {
        var page = File.ReadAllText(Checkout.File("docs", "reference", "pipeline-options.md"));
        using var generated = new StringWriter();
        OptionReference.Write(generated);

        Assert.True(
            page.EndsWith(generated.ToString(), Comparison),
            "docs/reference/pipeline-options.md must end with what 'millrace config docs --pipelines' prints: "
            + "run ./dev docs");
    }

    private const StringComparison Comparison = StringComparison.Ordinal;

    private static ServerSettings Of(params IEnumerable<GivenValue> given) => ServerSettings.Of(given, []);

    private static string Refuses(params IEnumerable<GivenValue> given) =>
        Assert.Throws<UsageException>(() => Of(given)).Message;
}
