using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Sources.Io;

namespace Millrace.Unit.Connect;

/// <summary>Configurations as users of Debezium and Kafka Connect write them.</summary>
public sealed class PostedConfigTests
{
    private const string LongName = "customer_order_line_items_archive_2024_old";
    private const StringComparison Exact = StringComparison.Ordinal;

    [Fact]
    public void HarmlessLeftoversAreNamedInOneWarning()
    {
        string[] leftovers =
        [
            "database.server.name=old", "database.history.kafka.bootstrap.servers=k:1", "schemas.enable=false",
            "database.server.id=1", "database.whitelist=d", "errors.deadletterqueue.topic.name=dlq", "topics=a",
            "database.prepareThreshold=0", "value.converter.schema.registry.url=http://u:hunter2@r", "group.id=1",
            "value.converter.basic.auth.user.info=u:hunter2", "value.converter.schemas.cache.size=10",
            "offset.storage.file.filename=f", "producer.linger.ms=1", "ssl.truststore.type=JKS", "max.batch.size=1",
            "transforms.u.drop.tombstones=false", "transforms.off.type=io.example.Own",
        ];
        var warning = Assert.Single(
            Of([.. leftovers, "transforms=u", "transforms.u.type=ExtractNewRecordState"]).Ignored);
        Assert.All(leftovers, leftover => Assert.Contains(leftover.Split('=')[0], warning, Exact));
        Assert.DoesNotContain("hunter2", warning, Exact);
    }

    [Theory]
    [InlineData("table.whitelist=public.a", "table.include.list", "public.a")]
    [InlineData("schema.blacklist=audit", "schema.exclude.list", "audit")]
    [InlineData("column.blacklist=public.a.ssn", "column.exclude.list", "public.a.ssn")]
    [InlineData("topic.prefix=|database.server.name=old", "topic.prefix", "old")]
    [InlineData("database.server.name=old", "topic.prefix", "shop")]
    [InlineData("sanitize.field.names=TRUE", "field.name.adjustment.mode", "avro")]
    [InlineData("truncate.handling.mode=include", "skipped.operations", "none")]
    [InlineData("database.initial.statements=SET a='x;;y';SET b=1", "database.initial.statements",
        "SET a='x;y';SET b=1")]
    public void OldNamesAndSyntaxAreHonoured(string given, string name, string value) =>
        Assert.Equal(value, Of(given.Split('|')).All[name]);

    [Theory]
    [InlineData("snapshot.mode=never", "successor is no_data")]
    [InlineData("snapshot.mode=exported", "successor is initial")]
    [InlineData("field.exclude.list=a.b.ssn", "use column.exclude.list")]
    [InlineData("database.ssl.mode=required", "use database.sslmode")]
    [InlineData("column.blacklist=a.b.c|column.exclude.list=a.b.d", "old name of column.exclude.list")]
    [InlineData("tables.include.list=a", "Did you mean table.include.list?")]
    [InlineData("database.sslmod=require", "Did you mean database.sslmode?")]
    [InlineData("offset.storage.topci=a", "Did you mean offset.storage.topic?")]
    [InlineData("value.converter.schema.enable=false", "Did you mean value.converter.schemas.enable?")]
    public void WhatWouldChangeTheResultIsRefusedWithTheRightName(string given, string remedy) =>
        Assert.Contains(remedy, Assert.Throws<ConfigException>(() => Of(given.Split('|'))).Message, Exact);

    [Fact]
    public void EverythingWrongIsReportedAtOnce()
    {
        var wrong = Assert.Throws<ConfigException>(() => Of("database.port=x", "slot.nme=a", "database.user=",
            "slot.name=A", "transforms=a,b", "transforms.a.type=Own", "transforms.b.type=ExtractNewRecordState",
            "transforms.b.drop.tombstones=no", "transforms.b.add.field=op"));
        Assert.Equal(
            [
                "database.port", "database.user", "slot.name", "slot.nme", "transforms.a.type",
                "transforms.b.add.field", "transforms.b.drop.tombstones",
            ],
            wrong.Problems.Select(problem => problem.Key).Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("database.history.producer.sasl.jaas.config=x required password=\"hunter2\";")]
    [InlineData("key.converter.basic.auth.user.info=u:hunter2")]
    [InlineData("driver.sslpassword=hunter2")]
    [InlineData("connection.url=jdbc:postgresql://h/d?user=u&password=hunter2")]
    [InlineData("notification.http.url=ftp://u:a@hunter2@h/")]
    [InlineData("column.mask.hash.SHA-0.with.salt.hunter2=a.b.c|column.mask.hash.SHA-0.with.salt.x=a.b.d")]
    public void SecretsAreHiddenAndComeBack(string given)
    {
        var properties = Properties([.. given.Split('|'), "notification.enabled.channels=http"]);
        var shown = Secrets.Hide(properties);
        Assert.DoesNotContain("hunter2", string.Join(' ', shown), Exact);
        Assert.DoesNotContain(
            "hunter2", Assert.Throws<ConfigException>(() => PostgresConfig.Of(properties)).Message, Exact);
        Assert.Equal(properties, Secrets.Restore(properties, shown));
        Assert.Throws<ConfigException>(() => Secrets.Restore(null, shown));
    }

    [Fact]
    public void NestedRepetitionGivesTheRightResult()
    {
        const string Nested = @"public\.([a-z0-9]+_?)+_tmp";
        var config = Of($"table.include.list={Nested}", "topic.creation.groups=g",
            $"topic.creation.g.include={Nested}", "topic.creation.g.partitions=3");
        var pattern = Assert.Single(config.Regexes(CaptureProperties.TableIncludeList));
        Assert.False(pattern.IsMatch($"public.{LongName}"));
        Assert.True(pattern.IsMatch($"public.{LongName}_TMP"));
        Assert.Equal(1, new TopicGroups(config).For($"public.{LongName}").Partitions);
        Assert.True(Signal.Matches($"{Nested}|.*_old", $"public.{LongName}"));
    }

    [Fact]
    public void ATimeoutIsAnErrorThatNamesTheProperty()
    {
        var config = Of("column.exclude.list=(?!x)([a-z0-9]+_?)+_tmp");
        var pattern = config.Regexes(CaptureProperties.ColumnExcludeList)[0];
        Assert.Equal("column.exclude.list",
            Assert.Throws<PatternTimeoutException>(() => pattern.IsMatch(LongName + LongName)).Key);
    }

    private static ConnectorConfig Of(params string[] lines) => PostgresConfig.Of(Properties(lines));

    private static Dictionary<string, string> Properties(string[] lines)
    {
        var properties = new Dictionary<string, string>();
        string[] required = ["topic.prefix=shop", "database.hostname=h", "database.user=u", "database.dbname=d"];
        foreach (var pair in required.Concat(lines).Select(line => line.Split('=', 2)))
            properties[pair[0]] = pair[1];
        return properties;
    }
}
