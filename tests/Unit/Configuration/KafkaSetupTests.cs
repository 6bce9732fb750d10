namespace Millrace.Unit.Configuration;

/// <summary>What sets up Kafka or its images is applied as Kafka applies it, or is named in a message.</summary>
public sealed class KafkaSetupTests : IDisposable
{
    private const string OneNode = """
        process.roles=broker,controller
        node.id=1
        controller.quorum.voters=1@127.0.0.1:19093
        controller.listener.names=CONTROLLER
        listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
        listeners=PLAINTEXT://127.0.0.1:19092,CONTROLLER://127.0.0.1:19093

        """;

    private readonly SettingsFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("log.dir=/nowhere/b", "server.properties:2")]
    [InlineData("", "KAFKA_LOG_DIR", "KAFKA_LOG_DIR=/nowhere/b")]
    public void LogDirsTakesPrecedenceOverLogDir(string line, string origin, params string[] variables)
    {
        var settings = _folder.Server($"log.dirs=/nowhere/a\n{line}", variables: variables);

        Assert.Equal("/nowhere/a", settings.Broker.Text("log.dirs"));
        Assert.StartsWith($"{origin}: log.dir: no effect, log.dirs (server.properties:1)", _folder.Notices(settings));
    }

    [Theory]
    [InlineData("log.dirs={0}/new\nlog.dir={0}/old", "old")]
    [InlineData("log.dirs={0}/new ", "new ")]
    public void DataOfTheFirstReleaseIsNotLeftBehind(string file, string directory)
    {
        _folder.Write($"{directory}/meta.properties", "version=1");
        var settings = _folder.Server(file.Replace("{0}", _folder.Path, StringComparison.Ordinal));

        Assert.Equal($"{_folder.Path}/{directory}", settings.Broker.Text("log.dirs"));
        Assert.Contains("move that directory to 'new'", _folder.Notices(settings));
    }

    [Theory]
    [InlineData("broker.id=2", "7: broker.id=2: must equal node.id=1")]
    [InlineData("node.id=2", "must include node.id=2")]
    [InlineData("process.roles=broker", "must not include node.id=1")]
    [InlineData("process.roles=broker,observer", "must be a list of broker and controller")]
    [InlineData("controller.listener.names=CONTROLLER,OTHER", "OTHER must be a listener")]
    [InlineData("inter.broker.listener.name=CONTROLLER", "CONTROLLER must be a listener")]
    [InlineData("inter.broker.listener.name=PLAINTEXT\nsecurity.inter.broker.protocol=PLAINTEXT", "keep one")]
    [InlineData("queued.max.request.bytes=2000\nsocket.request.max.bytes=3000", "must not exceed queued.max")]
    [InlineData("log.cleaner.min.compaction.lag.ms=9\nlog.cleaner.max.compaction.lag.ms=8", "must not exceed")]
    [InlineData("log.cleaner.min.cleanable.ratio=0,1", "must be a number")]
    [InlineData("listener.name.plaintext.max.conections=1", "no such setting")]
    [InlineData("retention.ms=1", "it is a topic setting, use log.retention.ms")]
    [InlineData("NUM.PARTITIONS=1", "Did you mean num.partitions?")]
    public void WhatKafkaRefusesOrNobodyKnowsIsRefused(string lines, string problem) =>
        Assert.Contains(problem, _folder.Refusal(() => _folder.Server(OneNode + lines)));

    [Theory]
    [InlineData("listener.name.plaintext.connections.max.reauth.ms=0")]
    [InlineData("listener.name.internal.scram-sha-256.sasl.jaas.config=x")]
    [InlineData("broker.id.generation.enable=true")]
    [InlineData("reserved.broker.max.id=1000")]
    [InlineData("log.message.downconversion.enable=true")]
    [InlineData("log.message.timestamp.difference.max.ms=9223372036854775807")]
    [InlineData("advertised.host.name=kafka")]
    [InlineData("transaction.state.log.min.isr=2")]
    [InlineData("log.retention.hours=1\nlog.retention.minutes=5")]
    public void WhatHasNoEffectIsTakenAndNamed(string lines) => Assert.Contains(
        _folder.Server(OneNode + lines).Notices,
        notice => notice.Contains(lines.Split('=')[0]) && notice.Contains("no effect"));

    [Theory]
    [InlineData("group.consumer.migration.policy=UPGRADE", "upgrade")]
    [InlineData("group.consumer.assignors=org.apache.kafka.coordinator.group.assignor.RangeAssignor", "range")]
    [InlineData("log.retention.ms=-5", "-1")]
    [InlineData("log.dirs=/nowhere/a, /nowhere/a\nmetadata.log.dir=/nowhere/a/\nbroker.id=1", "/nowhere/a")]
    public void KafkasSpellingsAreTaken(string lines, string value) =>
        Assert.Equal(value, _folder.Server(OneNode + lines).Broker.Text(lines.Split('=')[0]));

    [Fact]
    public void VariablesOfKafkasImagesAreAppliedOrNamed()
    {
        var settings = _folder.Server("", variables:
        [
            "KAFKA_CFG_NUM_PARTITIONS=4", "KAFKA_NUM_PARTITIONS=3", "CLUSTER_ID=AAAAAAAAAAAAAAAAAAAAAk",
            "KAFKA_HEAP_OPTS=-Xmx1G", "KAFKA_LOG4J_ROOT_LOGLEVEL=WARN", "KAFKA_CFG_SOMETHING_ELSE=1",
            "KAFKA_PORT=tcp://10.0.0.1:9092", "KAFKA_PORT_9092_TCP_ADDR=10.0.0.1", "KAFKA_SERVICE_HOST=10.0.0.1",
            "MILLRACE_PG_DUMP=/usr/bin/pg_dump",
        ]);

        Assert.Equal("4", settings.Broker.Text("num.partitions"));
        Assert.Equal("AAAAAAAAAAAAAAAAAAAAAk", settings.Broker.Text("cluster.id"));
        Assert.Equal(
            ["KAFKA_CFG_SOMETHING_ELSE", "KAFKA_HEAP_OPTS", "KAFKA_LOG4J_ROOT_LOGLEVEL", "KAFKA_NUM_PARTITIONS"],
            settings.Notices.Select(notice => notice.Split(':')[0]));
    }

    [Fact]
    public void AClusterIdNamesANewDirectoryOnly()
    {
        const string First = "AAAAAAAAAAAAAAAAAAAAAk";
        var data = Path.Combine(_folder.Path, "data");
        foreach (var id in new[] { First, "BBBBBBBBBBBBBBBBBBBBBg" })
        {
            using var directory = Millrace.Broker.Io.Disk.DataDirectory.Open(
                data, 1, Millrace.Broker.Io.Randomness.Machine, id);
            Assert.Equal(First, directory.ClusterId);
        }

        Assert.Contains($"has the cluster id {First} already", _folder.Notices(
            _folder.Server($"log.dirs={data}", variables: "CLUSTER_ID=BBBBBBBBBBBBBBBBBBBBBg")));
    }
}
