using System.Text;
using Confluent.Kafka;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Restoring;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>The rare cases of a pipeline's group, replay and plain sinks. Released scripts have the others.</summary>
public sealed class RefillTests(PipelineServers servers) : IClassFixture<PipelineServers>, IAsyncLifetime
{
    private readonly string _name = "r" + Guid.NewGuid().ToString("N")[..8];
    private PrivatePostgres _postgres = null!;
    private MillraceServer _server = null!;
    private TestPipeline _pipeline = null!;

    private string Topic => $"{_name}.public.t";

    public async ValueTask InitializeAsync()
    {
        (_postgres, _server) = (await servers.PostgresAsync(), await servers.MillraceAsync());
        _pipeline = new TestPipeline(_server, _name,
            await TestDatabase.CreateAsync(_postgres, _name), await TestDatabase.CreateAsync(_postgres, $"{_name}_to"));
        await _pipeline.Source.RunAsync(
            "CREATE TABLE t (id int PRIMARY KEY, a text, b text); INSERT INTO t VALUES (1, 'x', 'y')");
        await _pipeline.ReplicateAsync();
    }

    public ValueTask DisposeAsync() => _pipeline?.DisposeAsync() ?? default;

    [Fact]
    public async Task APlainSinkThatTakesAPipelinesNameGetsAllRows()
    {
        using var member = Librdkafka.Consumer(_server.Bootstrap, $"connect-{_name}");
        await Poll.Until(
            () => member.Committed([new TopicPartition(Topic, 0)], TimeSpan.FromMinutes(1))[0].Offset > 0,
            () => _server.Errors);
        await _pipeline.SendAsync(HttpMethod.Delete, $"connectors/{_name}");

        await UntilRowsAsync(await CreateSinkAsync(_name, followsMigrations: false), "1|x|y");
        await _pipeline.SendAsync(HttpMethod.Delete, $"connectors/{_name}");
        await _pipeline.SendAsync(HttpMethod.Delete, $"connectors/{_name}-source?purge=true");
    }

    [Fact]
    public async Task ALateRefillUndoesNoMigration()
    {
        var sink = $"{_name}-plain";
        var plain = await CreateSinkAsync(sink, followsMigrations: true);
        await UntilRowsAsync(plain, "1|x|y");
        await _pipeline.SendAsync(HttpMethod.Put, $"connectors/{sink}/stop");
        await _pipeline.CommandAsync(0, "resync", "--wait");
        await _pipeline.Source.RunAsync("ALTER TABLE t RENAME a TO c; INSERT INTO t VALUES (2)",
            "ALTER TABLE t RENAME b TO a; DELETE FROM t WHERE id = 2");
        await _pipeline.SendAsync(HttpMethod.Get, $"pipelines/{_name}?wait=true");

        await _pipeline.SendAsync(HttpMethod.Put, $"connectors/{sink}/resume");
        await Poll.Until(() => _server.Errors.Contains("after a resync"), () => _server.Errors);
        await UntilRowsAsync(plain, "1|x|y");

        await plain.RunAsync("TRUNCATE t");
        await _pipeline.CommandAsync(0, "resync");
        await UntilRowsAsync(plain, "1|x|y");
        await _pipeline.SendAsync(HttpMethod.Delete, $"connectors/{sink}");
    }

    [Fact]
    public async Task APausedPipelinesLettersArePendingUntilItsCopy()
    {
        await _pipeline.SendAsync(HttpMethod.Patch, $"connectors/{_name}/config", new Dictionary<string, string>
        {
            ["transactions.topic"] = "",
            ["errors.tolerance"] = "all",
            ["errors.deadletterqueue.topic.name"] = $"{_name}-dead",
        });
        await _pipeline.CommandAsync(0, "pause");
        await _pipeline.Target.RunAsync("TRUNCATE t");
        using var producer =
            new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = _server.Bootstrap }).Build();
        Headers headers = [Of("connector.name", _name), Of("topic", Topic), Of("partition", "0"), Of("offset", "0")];
        await producer.ProduceAsync(
            $"{_name}-dead", new() { Value = "{}", Headers = headers }, TestContext.Current.CancellationToken);

        Assert.Matches(@"""replayed"": ?0,(?s).*""pending"": ?1",
            await _pipeline.SendAsync(HttpMethod.Post, $"connectors/{_name}/replay"));
        await _pipeline.CommandAsync(0, "resume");
        await _pipeline.UntilEqualAsync();

        static Header Of(string name, string text) => new($"__connect.errors.{name}", Encoding.UTF8.GetBytes(text));
    }

    private async Task<TestDatabase> CreateSinkAsync(string name, bool followsMigrations)
    {
        var plain = await TestDatabase.CreateAsync(_postgres, $"{_name}_plain");
        await plain.RunAsync("CREATE TABLE t (id int PRIMARY KEY, a text, b text)");
        var properties = new Dictionary<string, string>(plain.SinkProperties())
        {
            ["topics"] = Topic,
            ["collection.name.format"] = "${source.table}",
            ["migrations.enabled"] = followsMigrations ? "true" : "false",
            ["transactions.topic"] = followsMigrations ? $"{_name}.transaction" : "",
            ["quote.identifiers"] = "true",
        };
        await _pipeline.SendAsync(HttpMethod.Put, $"connectors/{name}/config", properties);
        return plain;
    }

    private Task UntilRowsAsync(TestDatabase database, string rows)
    {
        var found = "";
        return Poll.Until(async () => (found = string.Join(' ', await database.LinesAsync("TABLE t"))) == rows,
            () => $"{found}\n{_server.Errors}");
    }
}
