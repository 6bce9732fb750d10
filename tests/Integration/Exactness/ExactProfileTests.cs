using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Millrace.Integration.Connect;

namespace Millrace.Integration.Exactness;

/// <summary>What event.profile=exact changes in a source's topics, and what a source says without it.</summary>
public sealed class ExactProfileTests(Servers servers)
{
    private const string Table = """
        CREATE TABLE t (id int PRIMARY KEY, n int DEFAULT 1, amount numeric(6,2), secret int[], embedding real[]);
        ALTER TABLE t ALTER embedding SET STORAGE EXTERNAL; CREATE TABLE keyless (n int);
        ALTER TABLE keyless REPLICA IDENTITY FULL;
        """;

    private readonly string _name = "exact" + Guid.NewGuid().ToString("N")[..8];

    [Fact]
    public async Task EventsKeepNullTruncatesAndValuesThatTheirTypesDoNotHold()
    {
        var records = await CaptureAsync(
            "INSERT INTO t VALUES (1, NULL, 'NaN', '[0:0]={7}'); INSERT INTO keyless VALUES (1); TRUNCATE t, keyless",
            "event.profile=exact", "column.exclude.list=public.t.secret");

        Assert.Equal(["c", "t"], records.Select(record => (string?)JsonNode.Parse(record.Value!)!["payload"]!["op"]));
        Assert.Null(JsonNode.Parse(records[0].Value!)!["payload"]!["after"]!["n"]);
        Assert.Contains(("__millrace.verbatim", """{"amount":"NaN"}"""), records[0].Headers);
        Assert.Equal(["compact", "delete", "delete"], await PoliciesAsync("public.t", "public.keyless", "transaction"));
    }

    [Fact]
    public async Task AHeaderNeverBypassesATransformThatMasksItsField()
    {
        var stopped = await Assert.ThrowsAsync<Millrace.Connect.ConnectorException>(() => CaptureAsync(
            "INSERT INTO t (id, secret) VALUES (1, '[0:0]={7}')", "event.profile=exact", "transforms=flat,drop",
            "transforms.flat.type=io.debezium.transforms.ExtractNewRecordState",
            "transforms.drop.type=org.apache.kafka.connect.transforms.ReplaceField$Value",
            "transforms.drop.exclude=secret"));

        Assert.Contains("public.t.secret", stopped.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task WithoutTheProfileAHeaderNamesAnUnchangedValueThatHasNoPlaceholder()
    {
        var records = await CaptureAsync(
            "INSERT INTO t (id, embedding) VALUES (1, array_fill(0.5, ARRAY[1536])); UPDATE t SET n = 2");

        Assert.Equal([null, """["embedding"]"""],
            records.Select(record => record.Headers.FirstOrDefault(it => it.Name == "__millrace.unchanged").Value));
        Assert.Equal(["delete"], await PoliciesAsync("public.t"));
    }

    [Fact]
    public async Task TheOldRowOfADeleteHasNoNullInARequiredField()
    {
        string[] types = ["point", "line", "circle", "lseg", "box", "polygon", "path", "keyless"];
        var records = await CaptureAsync(
            string.Concat(types.Select(type => $"ALTER TABLE t ADD of_{type} {type} NOT NULL;")) + """
            INSERT INTO t VALUES (1, 1, 1, NULL, NULL,
              '1,2', '{1,2,3}', '1,2,3', '1,2,3,4', '1,2,3,4', '1,2', '1,2', '(1)');
            DELETE FROM t
            """);

        var before = JsonNode.Parse(records[1].Value!)!["payload"]!["before"]!;
        Assert.All(types, type => Assert.IsType<JsonObject>(before[$"of_{type}"]));
        Assert.Equal((0, 0), ((double)before["of_point"]!["x"]!, (double)before["of_point"]!["y"]!));
    }

    /// <summary>Returns the records of the table t after some changes.</summary>
    private async Task<List<TopicRecord>> CaptureAsync(string changes, params string[] more)
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync(_name);
        await servers.Postgres.SqlAsync(_name, Table);
        var properties = ConnectorUnderTest.Properties(servers.Postgres, _name, _name);
        foreach (var pair in more.Append("slot.drop.on.stop=true").Select(property => property.Split('=', 2)))
            properties[pair[0]] = pair[1];
        await using var connector = new ConnectorUnderTest(properties, servers.Bootstrap);
        await connector.StreamingAsync();
        await servers.Postgres.SqlAsync(_name, changes);
        await connector.CaughtUpAsync(servers.Postgres, _name);
        return TopicReader.Read(servers.Bootstrap, [$"{_name}.public.t"]);
    }

    private async Task<IEnumerable<string>> PoliciesAsync(params string[] topics)
    {
        using var admin =
            new AdminClientBuilder(new AdminClientConfig { BootstrapServers = servers.Bootstrap }).Build();
        var described = await admin.DescribeConfigsAsync(
            topics.Select(topic => new ConfigResource { Type = ResourceType.Topic, Name = $"{_name}.{topic}" }));
        return described.Select(topic => topic.Entries["cleanup.policy"].Value);
    }
}
