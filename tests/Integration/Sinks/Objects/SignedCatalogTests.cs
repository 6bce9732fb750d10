using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Amazon.Runtime.Internal.Auth;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Millrace.Connect;
using Millrace.Connect.Objects.Iceberg;
using Millrace.Integration.Sinks.Warehouses;

namespace Millrace.Integration.Sinks.Objects;

public sealed class SignedCatalogTests
{
    [Fact]
    public async Task RequestsAreSignedForTheServiceAndAWrongKeyIsReported()
    {
        await using var catalog = new SignedCatalog();
        await catalog.StartAsync();
        var sink = new DirectSink(new IcebergSink(), catalog.Properties);
        await using (var task = (await sink.OpenAsync()).Task)
            await task.SetOffsetsAsync(new[] { DirectSink.Partition }.ToDictionary(id => id, _ => (long?)null),
                TestContext.Current.CancellationToken);
        Assert.Equal(["GET", "GET", "POST"], catalog.Accepted);

        var wrong = new DirectSink(new IcebergSink(), catalog.Properties, "iceberg.catalog.rest.secret-access-key=x");
        Assert.Contains("403: The signature does not match",
            (await Assert.ThrowsAsync<ConnectorException>(wrong.PreflightAsync)).Message, StringComparison.Ordinal);
    }

    /// <summary>Has the paths of S3 Tables, and computes the signature of what it receives with AWS's SDK.</summary>
    private sealed class SignedCatalog : FakeCloud
    {
        private const string Bucket = "arn:aws:s3tables:eu-west-1:111122223333:bucket/lake";

        public List<string> Accepted { get; } = [];

        public override Dictionary<string, string> Properties => new()
        {
            ["connector.class"] = "org.apache.iceberg.connect.IcebergSinkConnector",
            ["iceberg.tables"] = "db.t",
            ["iceberg.catalog.uri"] = $"{Url}/iceberg",
            ["iceberg.catalog.warehouse"] = Bucket,
            ["iceberg.catalog.rest.sigv4-enabled"] = "true",
            ["iceberg.catalog.rest.signing-name"] = "s3tables",
            ["iceberg.catalog.rest.signing-region"] = "eu-west-1",
            ["iceberg.catalog.rest.access-key-id"] = "key",
            ["iceberg.catalog.rest.secret-access-key"] = "secret",
            ["iceberg.catalog.rest.session-token"] = "session",
        };

        protected override (int Status, JsonNode Body) Handle(HttpRequest request, string body)
        {
            var target = request.HttpContext.Features.Get<IHttpRequestFeature>()!.RawTarget.Split('?');
            var names = Regex.Match($"{request.Headers.Authorization}", "SignedHeaders=([^,]+)").Groups[1].Value;
            var canonical = string.Join('\n', request.Method, target[0].Replace("%", "%25", StringComparison.Ordinal),
                target.ElementAtOrDefault(1),
                string.Concat(names.Split(';').Select(n => $"{n}:{request.Headers[n]}\n")),
                names, Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(body))));
            var time = DateTime.ParseExact(request.Headers["x-amz-date"]!, "yyyyMMddTHHmmssK",
                CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal);
            var expected =
                AWS4Signer.ComputeSignature("key", "secret", "eu-west-1", time, "s3tables", names, canonical);
            if (expected.ForAuthorizationHeader != request.Headers.Authorization
                || request.Headers["x-amz-security-token"] != "session")
                return (403, new JsonObject { ["message"] = "The signature does not match" });
            Accepted.Add(request.Method);
            return (200, JsonNode.Parse($$"""
                {"overrides":{"prefix":"{{Uri.EscapeDataString(Bucket)}}"},
                "metadata":{"properties":{"millrace.offset.lake.t-0":"1,0"} } }
                """)!);
        }
    }
}
