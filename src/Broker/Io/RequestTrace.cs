using System.Text.Json;
using Millrace.Broker.Requests;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Io;

/// <summary>
/// One line for each request, for whoever looks for what a client does: who asked, what, how large, how long the
/// answer took, and the error codes in it.
/// </summary>
/// <remarks>
/// Owned by the node, used by the connections on all loops; it holds nothing of a request. A line is written when the
/// answer is, so in the order of answers, and none for a request whose client went before.
/// </remarks>
internal sealed class RequestTrace(Action<Notice> log)
{
    /// <summary>The answer is written, or there is none, which is <paramref name="sent"/> of 0. Sizes are those of the
    /// frames, without the four bytes of the length.</summary>
    public void Answered(PendingRequest request, int sent, TimeSpan latency, List<ErrorCode> codes)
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
