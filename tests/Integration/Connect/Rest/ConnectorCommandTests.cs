using System.Text.Json.Nodes;
using Millrace.Integration.Commands;
using Millrace.Shared;

namespace Millrace.Integration.Connect.Rest;

/// <summary><c>millrace connector</c> against a server and a real database.</summary>
public sealed class ConnectorCommandTests(Servers servers) : IAsyncLifetime
{
    private const StringComparison Exact = StringComparison.Ordinal;
    private MillraceServer _server = null!;

    public async ValueTask InitializeAsync() => _server = await MillraceServer.Start();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task ASourceIsManagedFromCreationToDeletion()
    {
        servers.Require();
        const string Database = "managed";
        await servers.Postgres.CreateDatabaseAsync(Database);
        await servers.Postgres.SqlAsync(Database, "CREATE TABLE a (id int PRIMARY KEY); INSERT INTO a VALUES (1)");
        var file = await WriteAsync("shop.properties", string.Join("\r\n",
            ConnectorUnderTest.Properties(servers.Postgres, Database, Database).Select(p => $"{p.Key}={p.Value}")));
        Assert.Contains("Did you mean slot.name?", await RunAsync(2, $"create {file} -c slot.nme=a"), Exact);
        Assert.Equal("created shop\n", await RunAsync(0, $"create {file} --name shop -c database.password=hunter2"));
        Assert.Contains("--replace", await RunAsync(6, $"create {file} --name shop"), Exact);
        await Poll.Until(() => _server.Errors.Contains("streaming from", Exact), () => _server.Errors);
        Assert.Contains("public.a: 1 row", await RunAsync(0, "verify shop"), Exact);
        Assert.Equal("Connector nope not found\n", await RunAsync(5, "describe nope"));
        var described = await RunAsync(0, "describe shop");
        Assert.Contains("\ndatabase.password=********\n", described, Exact);
        Assert.Matches(@"\nstate +RUNNING\n", described);
        Assert.Equal("unchanged shop\n", await RunAsync(0, "restart shop --only-failed"));
        Assert.Equal("stopped shop\nUnknown connector nope\n", await RunAsync(5, "stop nope shop"));
        var listed = JsonNode.Parse(await RunAsync(0, "list -o json"))![0]!;
        Assert.Equal("shop source STOPPED 0", $"{listed["name"]} {listed["type"]} {listed["state"]} {listed["tasks"]}");

        // Offsets that were saved and put back let the connector continue without a second snapshot.
        var saved = await RunAsync(0, "offsets shop -o json");
        Assert.Contains("Dry run", await RunAsync(0, "offsets shop --reset"), Exact);
        Assert.Equal("", await RunAsync(0, "offsets shop --reset --execute"));
        var offsets = await WriteAsync("offsets.json", saved);
        Assert.Equal(saved, await RunAsync(0, $"offsets shop --set {offsets} --execute -o json"));
        await servers.Postgres.SqlAsync(Database, "INSERT INTO a VALUES (2)");
        Assert.Equal("resumed shop\n", await RunAsync(0, "resume shop"));
        await servers.Postgres.ConfirmedAsync(Database, () => _server.Errors);
        await CommitMarkers.AwaitAsync(_server.Bootstrap, $"{Database}.public.a");
        Assert.Equal(2, TopicReader.Read(_server.Bootstrap, [$"{Database}.public.a"]).Count);

        var line = $"millrace connector pause --http {_server.Http} sh";
        Assert.Equal("shop\n", await InProcess.Run("", [$"[suggest:{line.Length}]", line]));
        Assert.Equal("deleted shop\nabsent nope\n", await RunAsync(0, "delete shop nope --if-exists --purge"));
        Assert.Equal(0, await servers.Postgres.ScalarAsync<long>(
            Database, $"SELECT count(*) FROM pg_replication_slots WHERE slot_name = '{Database}'"));
    }

    [Fact]
    public async Task ASinksDeadLetterIsListedAndReplayed()
    {
        servers.Require();
        const string Database = "managed_sink";
        await servers.Postgres.CreateDatabaseAsync(Database);
        await servers.Postgres.SqlAsync(
            Database, "CREATE TABLE orders (id int PRIMARY KEY, total int CONSTRAINT positive CHECK (total > 0))");
        await ChildProcess.Run("{\"id\":1}|{\"id\":1,\"total\":20}\n{\"id\":2}|{\"id\":2,\"total\":-5}\n",
            MillraceServer.Program, ["produce", "orders", "-k", "|", "--bootstrap", _server.Bootstrap]);
        await RunAsync(0, "create " + await WriteAsync("copy.json", $$"""
            {"name": "copy", "config": {"connector.class": "io.debezium.connector.jdbc.JdbcSinkConnector",
              "connection.url": "jdbc:postgresql://127.0.0.1:{{servers.Postgres.Port}}/{{Database}}",
              "connection.username": "postgres", "topics": "orders", "insert.mode": "upsert",
              "primary.key.mode": "record_key", "key.converter.schemas.enable": false,
              "value.converter.schemas.enable": false, "errors.tolerance": "all",
              "errors.deadletterqueue.topic.name": "copy-errors"} }
            """));
        using var http = new HttpClient();
        var offsets = "";
        await Poll.Until(async () => (offsets = await http.GetStringAsync(
            new Uri($"http://{_server.Http}/connectors/copy/offsets"), TestContext.Current.CancellationToken))
            .Contains("\"kafka_offset\":2", Exact), () => offsets + _server.Errors);

        var letter = Assert.Single(JsonNode.Parse(await RunAsync(0, "dead-letters copy -o json"))!.AsArray())!;
        Assert.Equal("orders 1 {\"id\":2}", $"{letter["topic"]} {letter["offset"]} {letter["key"]}");
        Assert.Contains("positive", await RunAsync(0, "dead-letters copy"), Exact);
        await RunAsync(1, "verify copy");
        Assert.Matches("failed +1", await RunAsync(1, "replay copy"));
        await servers.Postgres.SqlAsync(Database, "ALTER TABLE orders DROP CONSTRAINT positive");
        Assert.Matches("replayed +1", await RunAsync(0, "replay copy --topic orders"));
        Assert.Equal(0, (int)JsonNode.Parse(await RunAsync(0, "verify copy -o json"))!["differences"]!);
        Assert.Equal("Task copy-1 not found\n", await RunAsync(5, "restart copy --task 1"));
    }

    private async Task<string> WriteAsync(string name, string text)
    {
        var path = Path.Combine(Path.GetDirectoryName(_server.Data)!, name);
        await File.WriteAllTextAsync(path, text, System.Text.Encoding.UTF8, TestContext.Current.CancellationToken);
        return path;
    }

    /// <summary>Returns the standard output, followed by the standard error.</summary>
    private async Task<string> RunAsync(int code, string command)
    {
        await using var process = InProcess.Start(["connector", .. command.Split(' '), "--http", _server.Http]);
        using var deadline = ChildProcess.Deadline();
        var output = await process.Output.ReadToEndAsync(deadline.Token);
        var actual = await process.Exit(deadline.Token);
        Assert.True(actual == code, $"{command} ended with {actual}: {output}{process.Errors}");
        return output + process.Errors;
    }
}
