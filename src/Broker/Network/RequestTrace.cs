using System.Text.Json;
using Millrace.Base;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Network;

/// <summary>
/// Logs one line per request: client, API, sizes, latency and error codes.
/// Owned by the node and used on all loops; it keeps no request state. A line is logged when the response is written,
/// so lines are in response order, and a request whose client has disconnected gets none.
/// </summary>
internal sealed class RequestTrace(Action<Notice> log)
{
    /// <summary>
    /// Logs a completed request. <paramref name="sent"/> is 0 if it has no response. Sizes exclude the four-byte size
    /// prefix.
    /// </summary>
    public void OnCompleted(PendingRequest request, int sent, TimeSpan latency, List<ErrorCode> codes)
    {
        var header = request.Header;
        var connection = request.Connection;
        var (host, port) = (connection.ClientHost, connection.ClientPort);
        var client = JsonEncodedText.Encode(header.ClientId);
        var software = $"{connection.Software.Name}/{connection.Software.Version}";
        object api = Apis.Find(header.ApiKey) is { } known ? known.Key : header.ApiKey;
        var (version, correlation, received) = (header.ApiVersion, header.CorrelationId, request.Bytes);
        var ms = latency.TotalMilliseconds;
        var errors = codes.Count == 0 ? nameof(ErrorCode.None) : string.Join(',', codes.CountBy(error => error)
            .Select(code => code.Value == 1 ? $"{code.Key}" : $"{code.Key}*{code.Value}"));
        log.Info($"request {host.As("host")}:{port.As("port")} client=\"{client.As("client")}\" "
            + $"software={software.As("software")} api={api.As("api")} version={version.As("version")} "
            + $"correlation={correlation.As("correlation")} in={received.As("received")} out={sent.As("sent")} "
            + $"ms={ms.As("ms"):F3} errors={errors.As("errors")}");
    }
}
