using System.Collections.Concurrent;
using System.IO.Compression;
using System.Security.Cryptography;
using Microsoft.AspNetCore.Http;

namespace Millrace.Web.Ui;

/// <summary>
/// Serves styles, scripts and fonts embedded in this assembly, so the console needs no files or external hosts.
/// </summary>
internal static class EmbeddedAssets
{
    private static readonly ConcurrentDictionary<string, Asset> Loaded = new(StringComparer.Ordinal);

    /// <summary>Sends an asset, or 304 if the browser's cached copy is current.</summary>
    public static async Task Serve(HttpContext context, string asset)
    {
        var (request, response) = (context.Request, context.Response);
        if (!Loaded.TryGetValue(asset, out var found) && Load(asset) is { } loaded)
            Loaded[asset] = found = loaded;
        if (found is null)
        {
            response.StatusCode = StatusCodes.Status404NotFound;
            return;
        }
        response.Headers.CacheControl = "no-cache";
        response.Headers.ETag = found.Tag;
        if (request.Headers.IfNoneMatch == found.Tag)
        {
            response.StatusCode = StatusCodes.Status304NotModified;
            return;
        }
        response.ContentType = found.Type;
        if (found.IsCompressed)
            response.Headers.ContentEncoding = "gzip";
        response.ContentLength = found.Bytes.Length;
        await response.Body.WriteAsync(found.Bytes, context.RequestAborted);
    }

    private static Asset? Load(string name)
    {
        using var stream = typeof(EmbeddedAssets).Assembly.GetManifestResourceStream("ui/" + name);
        if (stream is null)
            return null;
        var extension = Path.GetExtension(name);
        var isCompressed = extension != ".woff2";
        using var bytes = new MemoryStream();
        if (isCompressed)
        {
            using var gzip = new GZipStream(bytes, CompressionLevel.Optimal, leaveOpen: true);
            stream.CopyTo(gzip);
        }
        else
        {
            stream.CopyTo(bytes);
        }
        var content = bytes.ToArray();
        var tag = $"\"{Convert.ToHexStringLower(SHA256.HashData(content).AsSpan(0, 8))}\"";
        return new Asset(content, isCompressed, tag, extension switch
        {
            ".css" => "text/css; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            ".svg" => "image/svg+xml",
            ".woff2" => "font/woff2",
            _ => "text/plain; charset=utf-8",
        });
    }

    private sealed record Asset(byte[] Bytes, bool IsCompressed, string Tag, string Type);
}
