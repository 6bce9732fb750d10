using System.IO.Compression;
using System.Net;
using System.Text.Json.Nodes;
using Microsoft.Extensions.Logging;
using Millrace.Admin;
using Millrace.Admin.Topics;
using Millrace.Shared;
using OpenTelemetry.Exporter;
using OpenTelemetry.Logs;

namespace Millrace.Integration.Feeds;

public sealed partial class FeedTests
{
    [Fact]
    public async Task LinesArePostedWithGzipWithinTheLimit()
    {
        await CreateAsync("lines");
        var lines = Gzip("first line\r\n\n{second\nthird"u8);

        Assert.Equal(HttpStatusCode.BadRequest, await PostAsync(lines[..^10]));
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, await PostAsync(Gzip(new byte[5 << 20])));
        Assert.Equal(HttpStatusCode.OK, await PostAsync(lines));
        Assert.Equal(["first line", "{second", "third"], (await ValuesOfAsync("lines")).Select(it => $"{it}"));

        async Task<HttpStatusCode> PostAsync(byte[] body)
        {
            using var content = new ByteArrayContent(body);
            content.Headers.ContentEncoding.Add("gzip");
            using var response = await server.Http.PostAsync(
                new Uri("/topics/lines/records?lines", UriKind.Relative), content, Cancellation);
            return response.StatusCode;
        }
    }

    [Fact]
    public async Task OpenTelemetrysExporterWritesLogs()
    {
        await CreateAsync("logs");
        using var loggers = LoggerFactory.Create(logging => logging.AddOpenTelemetry(
            telemetry => telemetry.AddOtlpExporter(exporter =>
            {
                exporter.Endpoint = new Uri(server.Http.BaseAddress!, "/v1/logs");
                exporter.Protocol = OtlpExportProtocol.HttpProtobuf;
            })));

        loggers.CreateLogger("ward").LogWarning("{Bed} {Change} {Celsius}", "é", -5, 36.6);

        // The exporter sends its batches in the background.
        await Poll.Until(async () => (await ValuesOfAsync("logs")).Count > 0, () => "no log record has arrived");
        var log = Assert.Single(await ValuesOfAsync("logs"));
        var values = log["attributes"]!;
        Assert.Equal("é -5 36.6", $"{values["Bed"]} {values["Change"]} {values["Celsius"]}");
        Assert.Equal("13 ward dotnet",
            $"{log["severity_number"]} {log["scope"]!["name"]} {log["resource"]!["telemetry.sdk.language"]}");
    }

    [Fact]
    public async Task LogsInOtlpsJsonKeepTheirValues()
    {
        const string Post = "POST /topics/otlp/v1/logs";
        await CreateAsync("otlp");
        await server.RefusesAsync(400, "resourceLogs is missing", Post, """{"message":"x"}""");
        await server.RefusesAsync(400, "Nothing was written", Post, """{"resourceLogs":[1]}""");

        Assert.Equal(["{}"], await server.OkAsync(Post, """
            {"resourceLogs":[{"scopeLogs":[{"logRecords":[{"timeUnixNano":"1000000001","body":{"kvlistValue":{"values":
              [{"key":"a","value":{"arrayValue":{"values":[{"intValue":"9007199254740993"},{}]}}}]}}}]}]}]}
            """));

        var log = Assert.Single(await ValuesOfAsync("otlp"));
        Assert.Equal("1970-01-01T00:00:01.000000001Z", $"{log["time"]}");
        Assert.Equal("""{"a":[9007199254740993,null]}""", log["body"]!.ToJsonString());
    }

    [Fact]
    public async Task AJsonLogWithInvalidUtf8AndAnIdInBase64IsStored()
    {
        await CreateAsync("latin");
        using var content = new ByteArrayContent(System.Text.Encoding.Latin1.GetBytes("""
            {"resourceLogs":[{"scopeLogs":[{"logRecords":[{"spanId":"gMEgDJS+EXg=","body":{"stringValue":"café"}}]}]}]}
            """));
        content.Headers.ContentType = new("application/json");

        using var response = await server.Http.PostAsync(
            new Uri("/topics/latin/v1/logs", UriKind.Relative), content, Cancellation);

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        var log = Assert.Single(await ValuesOfAsync("latin"));
        Assert.Equal(("caf\uFFFD", "gMEgDJS+EXg="), ($"{log["body"]}", $"{log["span_id"]}"));
    }

    [Theory]
    [InlineData("name", """{"severityNumber":"SEVERITY_NUMBER_INFO"}""", "severityNumber")]
    [InlineData("time", """{"timeUnixNano":"18446744073709551615"}""", "timeUnixNano")]
    [InlineData("fraction", """{"attributes":[{"key":"n","value":{"intValue":1.5}}]}""", "intValue")]
    [InlineData("surrogate", """{"body":{"stringValue":"cut \ud83d"}}""", "")]
    public async Task AnOddLogRecordIsNamedAndTheOthersAreStored(string topic, string odd, string field)
    {
        await CreateAsync(topic);
        var post = $"POST /topics/{topic}/v1/logs";
        await server.RefusesAsync(400, "Log record 1 of 1", post, RequestOf(odd));

        var response = await server.OkAsync(post, RequestOf($$"""{"eventName":"a"},{{odd}},{"eventName":"b"}"""));

        var partial = JsonNode.Parse(response[0])!["partialSuccess"]!;
        Assert.Equal("1", $"{partial["rejectedLogRecords"]}");
        Assert.Matches($"Log record 2 of 3.*{field}", $"{partial["errorMessage"]}");
        Assert.Equal(["a", "b"], (await ValuesOfAsync(topic)).Select(it => $"{it["event_name"]}"));

        static string RequestOf(string logs) => $$"""{"resourceLogs":[{"scopeLogs":[{"logRecords":[{{logs}}]}]}]}""";
    }

    [Fact]
    public async Task ALogRecordThatIsNestedTooDeeplyIsAPartialSuccessInProtobuf()
    {
        await CreateAsync("nested");
        var deep = Enumerable.Range(0, 110).Aggregate(Field(1, "x"u8.ToArray()), (it, _) => Field(5, Field(1, it)));
        byte[] logs = [.. Field(2, Field(5, deep)), .. Field(2, Field(12, "a"u8.ToArray()))];
        using var content = new ByteArrayContent(Field(1, Field(2, logs)));
        content.Headers.ContentType = new("application/x-protobuf");

        using var response = await server.Http.PostAsync(
            new Uri("/topics/nested/v1/logs", UriKind.Relative), content, Cancellation);

        var body = await response.Content.ReadAsByteArrayAsync(Cancellation);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        var message = body[body.AsSpan().IndexOf("Log record 1 of 2"u8)..];
        Assert.Equal(Field(1, [1 << 3, 1, .. Field(2, message)]), body);
        Assert.Equal("a", $"{Assert.Single(await ValuesOfAsync("nested"))["event_name"]}");

        static byte[] Field(int number, byte[] value) => value.Length < 0x80
            ? [(byte)((number << 3) | 2), (byte)value.Length, .. value]
            : [(byte)((number << 3) | 2), (byte)(value.Length | 0x80), (byte)(value.Length >> 7), .. value];
    }

    [Fact]
    public async Task ARepeatedRequestIsStoredOnceAcrossAKill()
    {
        const string Body = """{"key":"foobar","value":1} {"key":"abc","value":2} {"value":3}""";
        await using var own = await MillraceServer.Start();
        using var admin = new KafkaCluster(own.Bootstrap);
        await admin.Topics.CreateAsync(new NewTopic("once", 4), cancellation: Cancellation);

        var first = await Task.WhenAll(PostAsync("a", Body), PostAsync("a", Body));
        await own.Kill();
        await own.StartAgain();

        Assert.Equal(first[0], first[1]);
        Assert.Equal(first[0], await PostAsync("a", Body));
        await PostAsync("b", Body);
        await PostAsync("a", """{"value":4}""");
        await PostAsync("c", """{"value":5}""", query: "");
        await PostAsync("c", """{"value":5}""", query: "");
        Assert.Equal(9, Connect.TopicReader.Read(own.Bootstrap, ["once"]).Count);

        async Task<string> PostAsync(string key, string body, string query = "?idempotent")
        {
            using var http = SecuredHttp.Client($"http://{own.Http}");
            return (await http.Send($"POST /topics/once/records{query}", body, ("Idempotency-Key", key))).Body;
        }
    }

    private static byte[] Gzip(ReadOnlySpan<byte> plain)
    {
        using var bytes = new MemoryStream();
        using (var gzip = new GZipStream(bytes, CompressionLevel.Fastest))
            gzip.Write(plain);
        return bytes.ToArray();
    }

    private async Task<List<JsonNode>> ValuesOfAsync(string topic) =>
        [.. (await server.OkAsync($"GET /topics/{topic}/records")).Select(line => JsonNode.Parse(line)!["value"]!)];
}
