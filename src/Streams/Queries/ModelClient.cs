using System.Net;
using System.Runtime.InteropServices;
using System.Text.Json;
using Millrace.Base;
using Millrace.Credentials.Http;
using Millrace.Schemas.Json;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Queries;

/// <summary>Calls models by the protocol of TensorFlow Serving, KServe V1 and MLflow. Thread-safe.</summary>
/// <param name="http">Creates a client that reaches only the allowed hosts.</param>
public sealed class ModelClient(HttpFactory http) : IDisposable
{
    private const int Attempts = 3, MaxResponseBytes = 16 << 20, MaxQuotedBytes = 200;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly ExponentialBackoff Backoff = new(FirstMs: 200, MaxMs: 400);

    private readonly Lazy<HttpClient> _http =
        new(() => http.Create(new HttpOptions { Timeout = Timeout, MaxResponseBytes = MaxResponseBytes }));

    public void Dispose()
    {
        if (_http.IsValueCreated)
            _http.Value.Dispose();
    }

    /// <summary>A batch that the model refuses is halved, so that one bad row fails alone.</summary>
    internal Prediction[] Predict(ModelEndpoint endpoint, ArraySegment<Datum> instances, CancellationToken cancellation)
    {
        var (status, body) = Post(endpoint, RequestOf(instances), cancellation);
        if (status is >= HttpStatusCode.OK and < HttpStatusCode.MultipleChoices)
            return Parse(body, instances.Count) ?? throw new IOException($"the model at {endpoint} must respond with "
                + $"{{\"predictions\": [...]}} and one element for each of the {instances.Count} instances");
        var text = System.Text.Encoding.UTF8.GetString(body, 0, Math.Min(body.Length, MaxQuotedBytes));
        var message = $"the model at {endpoint} responded with status {(int)status}: "
            + string.Concat(text.Select(it => char.IsControl(it) ? ' ' : it)).Trim();
        if (status is not (HttpStatusCode.BadRequest or HttpStatusCode.RequestEntityTooLarge
            or HttpStatusCode.UnprocessableEntity))
            throw new IOException(message);
        var half = instances.Count / 2;
        return half == 0 ? [new Prediction(Datum.Of(message), IsRefused: true)]
            : [.. Predict(endpoint, instances[..half], cancellation),
                .. Predict(endpoint, instances[half..], cancellation)];
    }

    private static byte[] RequestOf(ArraySegment<Datum> instances)
    {
        var json = new JsonOutput();
        for (var i = 0; i < instances.Count; i++)
        {
            json.Raw(i == 0 ? "{\"instances\":["u8 : ","u8);
            json.Raw(instances[i].Bytes);
        }
        json.Raw("]}"u8);
        return json.ToArray();
    }

    private static Prediction[]? Parse(byte[] body, int count)
    {
        try
        {
            using var document = JsonDocument.Parse(body);
            return document.RootElement.TryGetProperty("predictions", out var list) && list.GetArrayLength() == count
                ? [.. list.EnumerateArray()
                    .Select(it => new Prediction(JsonValues.Read(JsonMarshal.GetRawUtf8Value(it), SqlType.Json)))]
                : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or SqlException)
        {
            return null;
        }
    }

    private (HttpStatusCode Status, byte[] Body) Post(
        ModelEndpoint endpoint, byte[] json, CancellationToken cancellation)
    {
        for (var attempt = 1; ; cancellation.WaitHandle.WaitOne(Backoff.Delay(attempt++ - 1)))
        {
            using var request = new HttpRequestMessage(HttpMethod.Post, endpoint.Address)
            {
                Content = new ByteArrayContent(json) { Headers = { ContentType = new("application/json") } },
            };
            try
            {
                using var response = _http.Value.Send(request, cancellation);
                if (attempt == Attempts || (int)response.StatusCode is not (429 or >= 500))
                    return (response.StatusCode,
                        response.Content.ReadAsByteArrayAsync(cancellation).GetAwaiter().GetResult());
            }
            catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
            {
                cancellation.ThrowIfCancellationRequested();
                if (attempt == Attempts || e is OperationCanceledException)
                    throw new IOException($"cannot call the model at {endpoint}: {e.Message}", e);
            }
        }
    }
}
