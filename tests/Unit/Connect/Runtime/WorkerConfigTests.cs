using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks.Tasks;

namespace Millrace.Unit.Connect.Runtime;

/// <summary>The properties that all sinks share, and what connectors inherit from a stand-alone worker.</summary>
public sealed class WorkerConfigTests
{
    private const string Sink = "name=copy;connector.class=io.debezium.connector.jdbc.JdbcSinkConnector;topics=orders;"
        + "connection.url=jdbc:postgresql://localhost/shop;connection.username=app";

    private const string Source =
        "topic.prefix=shop;database.hostname=localhost;database.user=cdc;database.dbname=shop";

    private const string Worker = "bootstrap.servers=localhost:1;security.protocol=SASL_PLAINTEXT;sasl.username=worker;"
        + "sasl.password=a;consumer.sasl.username=reader;value.converter.schemas.enable=false;"
        + "offset.storage.topic=positions;consumer.session.timeout.ms=7000";

    [Theory]
    [InlineData("topics=", "topics: is required")]
    [InlineData("topics.regex=a.*", "topics: excludes topics.regex")]
    [InlineData("topics=a b", "topics = 'a b': is not a topic's name")]
    [InlineData("errors.deadletterqueue.topic.name=orders", "must not be one of the sink's topics")]
    [InlineData("value.converter=Thrift", "is not a supported converter")]
    [InlineData("value.converter.schema.enable=false", "Did you mean value.converter.schemas.enable?")]
    [InlineData("errors.tolerence=all", "Did you mean errors.tolerance?")]
    [InlineData("consumer.override.sasl.unknown=1", "is not a known property")]
    [InlineData("transforms=a", "transforms.a.type: is required")]
    public void AWrongSinkPropertyIsNamed(string change, string message) => Assert.Contains(message,
        Assert.Throws<ConfigException>(() => Plugins.All.Validate(Parse($"{Sink};{change}"))).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("consumer.override.fetch.min.bytes=1")]
    [InlineData("errors.deadletterqueue.topic.name=dead")]
    [InlineData("value.converter.schema.registry.url=http://localhost:1")]
    public void ASinkPropertyWithoutEffectIsReported(string change) => Assert.Contains(change.Split('=')[0],
        Assert.Single(Plugins.All.Validate(Parse($"{Sink};{change}")).Ignored), StringComparison.Ordinal);

    [Theory]
    [InlineData(Source, "value.converter.schemas.enable", "false")]
    [InlineData(Source, "offset.storage.topic", "positions")]
    [InlineData(Sink, "value.converter.schemas.enable", "false")]
    [InlineData(Sink, "consumer.override.session.timeout.ms", "7000")]
    [InlineData(Sink + ";value.converter=json", "value.converter.schemas.enable", "true")]
    public void ConnectorsInheritFromTheirWorker(string connector, string key, string value) =>
        Assert.Equal(value, InWorker(connector).All[key]);

    [Theory]
    [InlineData(Source, "worker")]
    [InlineData(Sink, "reader")]
    [InlineData(Sink + ";consumer.override.sasl.jaas.config=Module required username=own password=b", "own")]
    [InlineData(Sink + ";bootstrap.servers=localhost:2", "")]
    public void TheWorkersLoginGoesOnlyToItsCluster(string connector, string user)
    {
        var config = InWorker(connector);
        Assert.Equal(user,
            (connector == Source ? config.ClientSettings("localhost:1") : config.Cluster("localhost:1", "")).User);
    }

    private static ConnectorConfig InWorker(string connector) =>
        new ConnectorPlugins(Plugins.All.Installed) { Defaults = new(Parse(Worker)) }.Validate(Parse(connector));

    private static Dictionary<string, string> Parse(string properties) => properties.Split(';')
        .Select(pair => pair.Split('=', 2)).Reverse().DistinctBy(pair => pair[0]).ToDictionary(p => p[0], p => p[1]);
}
