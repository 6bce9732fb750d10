using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Sas;
using Microsoft.AspNetCore.Http;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Objects.Layout;
using Millrace.Core.Tiering;
using Millrace.Integration.Sinks.Objects;
using Millrace.Integration.Sinks.Warehouses;
using Millrace.ObjectStores;
using Millrace.Shared;
using Millrace.Tiering;

namespace Millrace.Integration.Tiering;

/// <summary>What other services do differently, played by a proxy in front of MinIO and Azurite.</summary>
public sealed class StoreDialectTests
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task AnS3StoreMayHaveAPrivateCaAndRefuseChunksAndQuotedETags()
    {
        await using var server = await ObjectServer.StartAsync("s3");
        await using var proxy = new StoreProxy(server) { Faults = StoreProxy.Seeded(2) };
        await proxy.StartAsync();
        proxy.Dialect = request => request.Headers.ContainsKey("x-amz-decoded-content-length")
            ? HttpStatusCode.NotImplemented
            : $"{request.Headers.IfMatch}".StartsWith('"') ? HttpStatusCode.PreconditionFailed : null;

        await ObjectSinkTests.FenceAsync(new DirectSink(new S3Sink(), proxy.Properties, "flush.size=2"));
        Assert.Equal("0\n1\n2\n3\n4\n"u8.ToArray(),
            (await server.ReadAsync("topics/t/").ToListAsync(Cancellation)).SelectMany(it => it.Content));

        proxy.Dialect = request => request.Headers.IfMatch.Count > 0 ? HttpStatusCode.PreconditionFailed : null;
        var refusal = await Assert.ThrowsAsync<ConnectorException>(
            new DirectSink(new S3Sink(), proxy.Properties).PreflightAsync);
        Assert.Contains("refuses a conditional write", refusal.Problem, StringComparison.Ordinal);

        var url = RemoteStoreContract.UrlOf(
            "s3", new Dictionary<string, string>(proxy.Properties) { ["store.ssl.truststore.location"] = "" });
        Assert.Matches("certificate.*store.ssl.truststore.location", (await FailureOfReadAsync(url)).Message);
        await IsReachedAsync(url, $"AWS_CA_BUNDLE={proxy.CaFile}");
    }

    [Fact]
    public async Task NothingIsWrittenToABucketWithUnorderedLists()
    {
        await using var server = await ObjectServer.StartAsync("s3");
        await using var proxy = new StoreProxy(server);
        await proxy.StartAsync();
        proxy.Rewrite = body => Encoding.UTF8.GetBytes(Regex.Replace(
            Encoding.UTF8.GetString(body), "(<Contents>.*?</Contents>)(<Contents>.*</Contents>)", "$2$1"));
        using var store = RemoteLocation.Parse(RemoteStoreContract.UrlOf("s3", proxy.Properties)).Open();

        var refusal = await Assert.ThrowsAsync<RemoteStoreException>(
            () => new RemoteObjects(store).PutAsync("a", new RemoteBytes(new byte[1])));
        Assert.Contains("does not list its keys in order", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AnAzureAccountMayTakeOnlyTokensAndListDirectories()
    {
        await using var server = new AzuriteServer();
        await using var proxy = new StoreProxy(server);
        await using var entra = new Issuer();
        await Task.WhenAll(server.BootAsync(), proxy.StartAsync(), entra.StartAsync());
        var signed = server.Container.GenerateSasUri(BlobContainerSasPermissions.All, DateTimeOffset.UtcNow.AddDays(1));
        proxy.Dialect = request =>
        {
            request.QueryString += new QueryString(signed.Query);
            request.Headers.Remove("Authorization", out var login);
            return login == "Bearer token" ? null : HttpStatusCode.Forbidden;
        };
        Dictionary<string, string> own =
            new(proxy.Properties) { ["azblob.account.key"] = "", ["azblob.auth"] = "entra" };
        var url = RemoteStoreContract.UrlOf("azure", own);
        var ofClient = $"{url}&azblob.auth.url={entra.Url}&azblob.auth.id=client&azblob.auth.secret=";

        // Every address from which the SDK could request a token is the stand-in's.
        await IsReachedAsync(url, "AZURE_TOKEN_CREDENTIALS=ManagedIdentityCredential", "IDENTITY_HEADER=right",
            $"IDENTITY_ENDPOINT={entra.Url}", $"AZURE_POD_IDENTITY_AUTHORITY_HOST={entra.Url}",
            $"http_proxy={entra.Url}", $"https_proxy={entra.Url}", "no_proxy=127.0.0.1");
        Assert.Equal("azblob.auth.secret",
            Assert.Throws<ConfigException>(() => new DirectSink(new AzureBlobSink(), own)).Key);
        Assert.Equal(RemoteError.Refused, (await FailureOfReadAsync(ofClient + "wrong")).Error);

        var folder = new BlobUploadOptions { Metadata = new Dictionary<string, string> { ["hdi_isfolder"] = "true" } };
        await server.Container.GetBlobClient("our/logs/a").UploadAsync(BinaryData.Empty, folder, Cancellation);
        using var store = RemoteLocation.Parse(ofClient + "right").Open();
        await new RemoteObjects(store).PutAsync("a/empty", new RemoteBytes(default));
        Assert.Equal([new("a/empty", 0)], await new RemoteObjects(store).ListAsync("a", 1).ToListAsync(Cancellation));
    }

    [Fact]
    public async Task AMissingBucketOfGoogleIsNoMissingObject()
    {
        await using var server = await ObjectServer.StartAsync("gcs");
        var url = RemoteStoreContract.UrlOf("gcs", server.Properties);

        Assert.Equal(RemoteError.NotFound, (await FailureOfReadAsync(url)).Error);
        Assert.Equal(RemoteError.Refused, (await FailureOfReadAsync(url.Replace("gs://lake", "gs://absent"))).Error);
    }

    [Theory]
    [InlineData("", "eu-west-1")]
    [InlineData("s3.region=us-east-1", "us-east-1")]
    [InlineData("store.url=http://127.0.0.1", "us-east-1")]
    public void AmazonIsFirstAskedInTheWorkersRegion(string query, string region) => Assert.Equal(
        region, S3Kind.RegionOf(RemoteLocation.Parse($"s3://lake?{query}"), [query.Split('=')[0]], "eu-west-1"));

    private static async Task<RemoteStoreException> FailureOfReadAsync(string url)
    {
        using var store = RemoteLocation.Parse(url).Open();
        return await Assert.ThrowsAsync<RemoteStoreException>(() => new RemoteObjects(store).GetAsync("absent"));
    }

    private static async Task IsReachedAsync(string url, params string[] variables)
    {
        await using var restore =
            ChildProcess.Start("env", [.. variables, MillraceServer.Program, "restore", url, "--dry-run"]);
        await restore.Exit(Cancellation);
        await Poll.Until(() => restore.Errors.Length > 0, () => "the command has printed no error");
        Assert.Contains("has no backup", restore.Errors, StringComparison.Ordinal);
    }

    /// <summary>Entra's token endpoint, and that of a managed identity.</summary>
    private sealed class Issuer : FakeCloud
    {
        public override Dictionary<string, string> Properties => [];

        protected override (int Status, JsonNode Body) Handle(HttpRequest request, string body)
        {
            var isKnown = request.Headers["X-IDENTITY-HEADER"] == "right"
                || body.Contains("client_secret=right", StringComparison.Ordinal);
            if (!isKnown || !$"{request.QueryString}{body}".Contains("storage.azure.com", StringComparison.Ordinal))
                return (401, new JsonObject { ["error"] = "invalid_client" });
            var end = $"{DateTimeOffset.UtcNow.AddHours(1).ToUnixTimeSeconds()}";
            return (200,
                new JsonObject { ["access_token"] = "token", ["token_type"] = "Bearer", ["expires_on"] = end });
        }
    }
}
