using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Http;
using Millrace.Connect;
using Millrace.Connect.Objects.Iceberg;
using Millrace.Connect.Sinks;
using Millrace.Integration.Sinks.Warehouses;
using Millrace.ObjectStores;

namespace Millrace.Integration.Sinks.Objects;

/// <summary>Tokens, delegated access and regions, which neither SeaweedFS nor MinIO has.</summary>
public sealed class StoreLoginTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task ARevokedTokenIsReplacedOnce()
    {
        await using var server = new TokenCatalog();
        await server.StartAsync();
        using var catalog = new RestCatalog(new DirectSink(new IcebergSink(), server.Properties).Config);
        await catalog.ConnectAsync(Cancellation);
        server.Oldest = 2;
        Assert.Empty(await catalog.ListAsync(Cancellation));
        Assert.Equal("vended-credentials", server.Delegation);

        server.Oldest = int.MaxValue;
        await Assert.ThrowsAsync<ConnectorException>(() => catalog.ListAsync(Cancellation));
        Assert.Equal(3, server.Logins);
    }

    [Fact]
    public void ATablesSettingsComeFirstAndRemoteSigningIsRefused()
    {
        var table = new Dictionary<string, string>
        {
            ["client.region"] = "eu-west-1",
            ["s3.endpoint"] = "http://inner",
            ["s3.remote-signing-enabled"] = "true",
        };
        var own = new Dictionary<string, string> { ["client.region"] = "us-east-2", ["s3.endpoint"] = "http://outer" };
        var refusal = Assert.Throws<ConnectorException>(() => TableStorage.Of("b", table, own));
        Assert.Contains("s3.remote-signing-enabled", refusal.Problem, StringComparison.Ordinal);

        own["s3.access-key-id"] = "own";
        Assert.Equal(("eu-west-1", "http://outer", "own"), Reached());
        table["s3.access-key-id"] = "vended";
        Assert.Equal(("eu-west-1", "http://inner", "vended"), Reached());

        (string, string, string) Reached()
        {
            var settings = TableStorage.Of("b", table, own);
            return (settings.Region, settings.Endpoint, settings.AccessKey);
        }
    }

    [Fact]
    public async Task ABucketIsFoundInItsOwnRegionUnlessOneIsGiven()
    {
        await using var server = new RegionalBucket();
        await server.StartAsync();
        var given = new S3Settings("lake", "us-east-1", server.Url, "key", "secret") { SendsChecksums = false };
        using var strict = S3Store.Open(given, new SinkStoreContext(new()));
        using var found = S3Store.Open(
            given with { FindsRegion = true, Acl = "bucket-owner-full-control" }, new SinkStoreContext(new()));

        await Assert.ThrowsAsync<ConnectorException>(() => strict.ReplaceAsync("a", [1], null, Cancellation));
        await found.PutAsync("a", "whole"u8.ToArray(), Cancellation);
        Assert.Contains("whole", server.Content, StringComparison.Ordinal);
        Assert.Equal("bucket-owner-full-control", server.Acl);
    }

    private sealed class TokenCatalog : FakeCloud
    {
        /// <summary>The first token that is valid. A token is the number of its login.</summary>
        public int Oldest { get; set; }

        public int Logins { get; private set; }

        public string? Delegation { get; private set; }

        public override Dictionary<string, string> Properties => new()
        {
            ["connector.class"] = "org.apache.iceberg.connect.IcebergSinkConnector",
            ["iceberg.tables"] = "db.t",
            ["iceberg.catalog.uri"] = Url,
            ["iceberg.catalog.credential"] = "id:secret",
            ["iceberg.catalog.audience"] = "lake",
        };

        protected override (int Status, JsonNode Body) Handle(HttpRequest request, string body)
        {
            if (request.Path == "/v1/oauth/tokens" && body.Contains("audience=lake", StringComparison.Ordinal))
                return (200, new JsonObject { ["access_token"] = $"{++Logins}" });
            Delegation = request.Headers["X-Iceberg-Access-Delegation"];
            var isValid = int.TryParse($"{request.Headers.Authorization}".Split(' ')[^1], out var token);
            return (isValid && token >= Oldest ? 200 : 401, new JsonObject());
        }
    }

    private sealed class RegionalBucket : FakeCloud
    {
        public string? Content { get; private set; }

        public string? Acl { get; private set; }

        public override Dictionary<string, string> Properties => [];

        protected override (int Status, JsonNode Body) Handle(HttpRequest request, string body)
        {
            request.HttpContext.Response.Headers["x-amz-bucket-region"] = "us-west-2";
            if (!$"{request.Headers.Authorization}".Contains("/us-west-2/s3/", StringComparison.Ordinal))
                return (301, new JsonObject());
            Content = body;
            Acl = request.Headers["x-amz-acl"];
            return (200, new JsonObject());
        }
    }
}
