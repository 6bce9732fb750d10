using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Sources;

namespace Millrace.Unit.Connect;

public sealed class TopicNamingTests
{
    private const string Default = "topic.naming.strategy=io.debezium.schema.DefaultTopicNamingStrategy";
    private const string Router = "transforms=r;transforms.r.type=org.apache.kafka.connect.transforms.RegexRouter;";

    /// <summary>The expected names are those of Debezium's classes.</summary>
    [Theory]
    [InlineData("Schema", "shop.my_s._t_1")]
    [InlineData("SchemaUnicode", "shop.my_u005fs._u8ba2t_u00201")]
    [InlineData("Default", "shop._t_1")]
    [InlineData("DefaultUnicode", "shop._u8ba2t_u00201")]
    public void StrategiesNameTopicsAsDebeziumDoes(string strategy, string topic) => Assert.Equal(topic,
        new TopicNaming(Config($"topic.naming.strategy=io.debezium.schema.{strategy}TopicNamingStrategy"))
            .TopicOf("my_s", "订t 1"));

    /// <summary>Sinks, SQL and the console know a source only by the properties that it was given.</summary>
    [Theory]
    [InlineData("Schema", "my_shop.public.orders")]
    [InlineData("SchemaUnicode", "my_u005fshop.public.orders")]
    public void ASourceIsRecognisedByTheTopicsThatItNames(string strategy, string topic)
    {
        var config = Config("topic.prefix=my_shop;topic.transaction= commits;"
            + $"topic.naming.strategy=io.debezium.schema.{strategy}TopicNamingStrategy");
        var source = new NearbySource("shop", config.Given);

        Assert.Equal(topic, new TopicNaming(config).TopicOf("public", "orders"));
        Assert.True(source.Writes(topic));
        Assert.False(source.Writes("my_shop2.public.orders"));
        Assert.Equal("my_shop.commits", source.TransactionTopic);
        Assert.Equal(new TopicNaming(config).Transaction, source.TransactionTopic);
    }

    [Fact]
    public void NamesThatAreCutToKafkasLimitMayCollide()
    {
        var properties = $"topic.prefix={new string('p', 240)}";
        Assert.Equal(249, new TopicNaming(Config(properties)).TopicOf("public", "orders").Length);
        Assert.Equal("topic_collision", Claim("public/orders public/offers", properties)?.Name);
    }

    [Theory]
    [InlineData("a.b/c a/b.c", "", "set topic.delimiter=- ")]
    [InlineData("a/b.c a/b_c", "", "SchemaUnicodeTopicNamingStrategy")]
    [InlineData("a/ä a/ö", "journal.topic=j;journal.secret=s", "--exclude a.ö")]
    [InlineData("a/t b/t", Default, "schema.SchemaTopicNamingStrategy")]
    [InlineData("a/transaction", Default + ";provide.transaction.metadata=true", "set topic.transaction")]
    [InlineData("a/message", Default, "message.prefix.exclude.list")]
    [InlineData("a/t", "heartbeat.interval.ms=1;topic.heartbeat.name=shop_a_t", "set topic.heartbeat.name")]
    [InlineData("a/t", "offset.storage.topic=shop.a.t", "change offset.storage.topic")]
    [InlineData("a/ä a/ö", Router + @"transforms.r.regex=shop\.a\.(.*);transforms.r.replacement=x$1", "Unicode")]
    [InlineData("a/t", Router + "transforms.r.regex=(.*);transforms.r.replacement=$1 copy", "correct the replacement")]
    public void ATopicThatATableCannotHaveIsAnError(string tables, string properties, string remedy)
    {
        var finding = Claim(tables, properties);
        Assert.Equal(Severity.Error, finding?.Severity);
        Assert.Contains(remedy, finding!.Cure, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a/t a/T b/t", "")]
    [InlineData("a/transaction", Default)]
    [InlineData("a/ä a/ö a/t", Router + "transforms.r.regex=.*;transforms.r.replacement=all;heartbeat.interval.ms=1")]
    [InlineData("a/b_c a_b/c", Router + "transforms.r.regex=.*;transforms.r.replacement=all")]
    public void DistinctTopicsAndThoseThatARouterMergesAreAccepted(string tables, string properties) =>
        Assert.Null(Claim(tables, properties));

    /// <param name="tables">schema/table, separated by spaces.</param>
    /// <param name="properties">key=value, separated by semicolons.</param>
    private static Finding? Claim(string tables, string properties)
    {
        var owners = new TopicOwners(Config(properties));
        return tables.Split(' ').Select(name => name.Split('/'))
            .Select((name, oid) => owners.Claim(new TableDescription((uint)oid, name[0], name[1], 'r', 'd')))
            .OfType<Finding>().SingleOrDefault();
    }

    private static ConnectorConfig Config(string properties)
    {
        var all = new Dictionary<string, string>();
        foreach (var property in $"topic.prefix=shop;database.hostname=h;database.user=u;database.dbname=d;{properties}"
            .Split(';', StringSplitOptions.RemoveEmptyEntries).Select(p => p.Split('=', 2)))
            all[property[0]] = property[1];
        return PostgresConfig.Of(all);
    }
}
