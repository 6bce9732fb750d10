using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Amazon.Runtime.Internal.Auth;
using Amazon.Util;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Millrace.Integration.Sinks.Warehouses;

namespace Millrace.Integration.Sinks.Stores;

/// <summary>
/// OpenSearch behind the habits of two services. Like Amazon's it requires signatures, which the AWS SDK checks. Like
/// Elastic Serverless it hides UUIDs, refuses settings of shards, and has the types flattened and dense_vector.
/// </summary>
internal sealed class HostedSearch(int port) : FakeCloud
{
    private static readonly HttpClient Http = new();

    /// <summary>The mapping of the vector, which OpenSearch gets as plain numbers.</summary>
    public string? Vector { get; private set; }

    public override Dictionary<string, string> Properties => new()
    {
        ["connection.url"] = Url,
        ["aws.region"] = "eu-west-1",
        ["aws.access_key_id"] = "id",
        ["aws.secret_access_key"] = "secret",
    };

    protected override (int Status, JsonNode Body) Handle(HttpRequest request, string body)
    {
        var target = request.HttpContext.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        if (request.Headers.Authorization != AuthorizationOf(request, target.Split('?')[0], body))
            return (403, new JsonObject { ["message"] = "The signature does not match" });
        if (Has("number_of_shards") || Has("flat_object"))
            return (400, new JsonObject { ["error"] = "not available" });
        if (Has("dense_vector"))
            (Vector, body) = (body, """{"properties":{"v":{"type":"float"}}}""");
        using var passed = new HttpRequestMessage(new(request.Method), $"http://127.0.0.1:{port}{target}");
        passed.Content = new StringContent(
            body.Replace("flattened", "flat_object", StringComparison.Ordinal), Encoding.UTF8, "application/json");
        using var response = Http.Send(passed);
        var hides = response.IsSuccessStatusCode && target.EndsWith("index.uuid", StringComparison.Ordinal);
        using var reader = new StreamReader(response.Content.ReadAsStream());
        var json = JsonNode.Parse(reader.ReadToEnd().Replace("flat_object", "flattened", StringComparison.Ordinal))!;
        foreach (var index in json.AsObject().Select(it => it.Value).OfType<JsonObject>())
            index.Remove("settings");
        return ((int)response.StatusCode, hides ? new JsonObject() : json);

        bool Has(string word) => body.Contains(word, StringComparison.Ordinal);
    }

    private static string AuthorizationOf(HttpRequest request, string path, string body)
    {
        string[] signed = ["host", "x-amz-content-sha256", "x-amz-date"];
        var query = request.Query.OrderBy(it => it.Key, StringComparer.Ordinal)
            .Select(it => $"{it.Key}={AWSSDKUtils.UrlEncode(it.Value, path: false)}");
        var canonical = string.Join('\n', request.Method,
            string.Join('/', path.Split('/').Select(part => AWSSDKUtils.UrlEncode(part, path: false))),
            string.Join('&', query), string.Concat(signed.Select(name => $"{name}:{request.Headers[name]}\n")),
            string.Join(';', signed), Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(body))));
        var time = DateTime.ParseExact($"{request.Headers["x-amz-date"]}", AWSSDKUtils.ISO8601BasicDateTimeFormat,
            CultureInfo.InvariantCulture, DateTimeStyles.AdjustToUniversal);
        return AWS4Signer.ComputeSignature("id", "secret", "eu-west-1", time, "es", string.Join(';', signed), canonical)
            .ForAuthorizationHeader;
    }
}
