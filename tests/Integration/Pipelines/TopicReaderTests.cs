using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Each client of the manual reads what Confluent.Kafka reads, with its default settings and codecs.</summary>
public sealed class TopicReaderTests(TopicsOfEachKind topics) : IClassFixture<TopicsOfEachKind>
{
    [Theory]
    [InlineData("kafkajs")]
    [InlineData("platformatic")]
    [InlineData("kafka")]
    [InlineData("confluent_kafka")]
    [InlineData("kcat")]
    [InlineData("console consumer")]
    [InlineData("streams")]
    public async Task AClientReadsEachKindOfTopic(string client)
    {
        var missing = (await topics.ValuesAsync()).ToList();
        await using var reader = ChildProcess.Start("env", CommandOf(client, topics.Server, TopicsOfEachKind.Names));
        using var deadline = ChildProcess.Deadline();
        while (missing.Count > 0 && await reader.Output.ReadLineAsync(deadline.Token) is { } line)
            missing.Remove(line == "" ? "null" : line);
        Assert.True(missing.Count == 0, $"{missing.Count} records were not read: {reader.Errors}");
    }

    /// <summary>Kafka's console consumer is also the Java client with its defaults.</summary>
    private static string[] CommandOf(string client, MillraceServer server, string[] names) => client switch
    {
        "kafkajs" or "platformatic" =>
            [SystemPrograms.RequireNode(), Script("js", "defaults.mjs"), client, server.Bootstrap, .. names],
        "kafka" or "confluent_kafka" =>
            [SystemPrograms.RequirePython(client), Script("py", "defaults.py"), client, server.Bootstrap, .. names],
        "kcat" => [SystemPrograms.Require("kcat"), "-ub", server.Bootstrap, "-o", "beginning", "-G", client, .. names],
        "streams" => Java.Command("PrintValues", [server.Bootstrap, $"{server.Data}-streams", .. names]),
        _ => Java.Command("org.apache.kafka.tools.consumer.ConsoleConsumer",
            "--bootstrap-server", server.Bootstrap, "--from-beginning", "--include", string.Join('|', names)),
    };

    private static string Script(string folder, string file) => Checkout.File("tests", "Clients", folder, file);
}
