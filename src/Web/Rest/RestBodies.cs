using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;

namespace Millrace.Web.Rest;

/// <summary>Reads request bodies of the REST API within its limits, and refuses others in Kafka Connect's form.
/// </summary>
internal static class RestBodies
{
    private const int MaxBytes = 1 << 20;
    private const int MaxProperties = 10_000;
    private const int MaxPatterns = UserPattern.MaxPerRequest;
    private const int MaxKeyLength = 1000;

    /// <summary>JSON options that allow NaN, which is the average of zero samples.</summary>
    public static readonly JsonSerializerOptions SnakeCase = new(JsonSerializerDefaults.Web)
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        NumberHandling = JsonNumberHandling.AllowNamedFloatingPointLiterals,
        Converters = { new JsonStringEnumConverter<Connect.Severity>(JsonNamingPolicy.SnakeCaseLower) },
    };

    public static IResult Json(object body, int code = StatusCodes.Status200OK) =>
        Results.Json(body, SnakeCase, statusCode: code);

    /// <summary>Responds with the refusal, or else with the code and no body.</summary>
    public static IResult Respond(ConnectorRefusal? refusal, int code) =>
        refusal is null ? Results.StatusCode(code) : Refused(refusal);

    /// <summary>Reads a query parameter as Kafka Connect does: any value but "true" is false.</summary>
    public static bool Flag(HttpRequest request, string name, bool standard = false) => request.Query[name]
        is [{ } text, ..] ? text.Equals("true", StringComparison.OrdinalIgnoreCase) : standard;

    /// <summary>Returns the request's properties without the null ones, which count as unset.</summary>
    public static Dictionary<string, string> Given(ConnectorJson json) =>
        json.Properties.Where(p => p.Value is not null).ToDictionary(p => p.Key, p => p.Value!);

    public static IResult Refused(ConnectorRefusal refusal) => Refused((StatusOf(refusal), refusal.Message));

    public static int StatusOf(ConnectorRefusal refusal) => refusal.Kind switch
    {
        RefusalKind.Invalid => StatusCodes.Status400BadRequest,
        RefusalKind.Forbidden => StatusCodes.Status403Forbidden,
        RefusalKind.NotFound => StatusCodes.Status404NotFound,
        RefusalKind.Conflict => StatusCodes.Status409Conflict,
        RefusalKind.TooLarge => StatusCodes.Status413PayloadTooLarge,
        _ => StatusCodes.Status500InternalServerError,
    };

    public static IResult Refused((int Code, string Message) problem) =>
        Results.Json(new { error_code = problem.Code, message = problem.Message }, statusCode: problem.Code);

    /// <summary>Handles a request whose body is a connector's JSON.</summary>
    public static Task<IResult> WithConnectorAsync(HttpRequest request, Func<ConnectorJson, Task<IResult>> handle) =>
        WithBytesAsync(request, async body =>
        {
            if (!MayBeJson(request))
                return RestConventions.StatusOnly(StatusCodes.Status415UnsupportedMediaType);
            ConnectorJson json;
            try
            {
                json = ConnectorJson.Parse(body);
            }
            catch (ConfigException wrong)
            {
                return Refused((400, $"The body must be a JSON object: {wrong.Message}"));
            }
            if (json.Properties.Count > MaxProperties)
                return Refused((400, $"The body has {json.Properties.Count} properties; the limit is {MaxProperties}"));
            if (ConnectorConfig.CountPatterns(Given(json)) is > MaxPatterns and var patterns)
                return Refused((400, $"The body's lists have {patterns} expressions; the limit is {MaxPatterns}"));
            return json.Lines.FirstOrDefault(p => p.Key.Length > MaxKeyLength) is { Key: not null } longKey
                ? Refused((400, $"line {longKey.Value}: a property's name is longer than {MaxKeyLength} characters"))
                : await handle(json);
        });

    /// <summary>Handles a request whose body is any JSON object.</summary>
    public static Task<IResult> WithObjectAsync(HttpRequest request, Func<JsonObject, Task<IResult>> handle) =>
        WithTextAsync(request, async text =>
        {
            if (!MayBeJson(request))
                return RestConventions.StatusOnly(StatusCodes.Status415UnsupportedMediaType);
            JsonNode? body;
            try
            {
                body = JsonNode.Parse(text, documentOptions: new()
                {
                    MaxDepth = ConnectorJson.MaxDepth,
                    AllowDuplicateProperties = false,
                });
                _ = body?.ToJsonString(); // strings are decoded lazily, and half a surrogate pair fails only then
            }
            catch (Exception wrong) when (wrong is JsonException or InvalidOperationException)
            {
                return Refused((400, $"The body must be a JSON object: {wrong.Message}"));
            }
            return body is JsonObject members ? await handle(members)
                : Refused((400, "The body must be a JSON object"));
        });

    /// <summary>Handles a request whose body is text in UTF-8, UTF-16 or UTF-32.</summary>
    public static Task<IResult> WithTextAsync(HttpRequest request, Func<string, Task<IResult>> handle) =>
        WithBytesAsync(request, body => SettingsText.ToUtf8(body).ToArray() is var utf8
            && System.Text.Unicode.Utf8.IsValid(utf8) ? handle(Encoding.UTF8.GetString(utf8))
                : Task.FromResult(Refused((400, "The body is not UTF-8; send it as UTF-8"))));

    /// <summary>
    /// Whether the content type is JSON, or one that HTTP clients send when a program sets none: curl's form type,
    /// and the text/plain with a charset of .NET and JavaScript.
    /// </summary>
    private static bool MayBeJson(HttpRequest request) =>
        (request.ContentType ?? "").ToUpperInvariant().Split(';', StringSplitOptions.TrimEntries) switch
        {
            ["" or "APPLICATION/X-WWW-FORM-URLENCODED" or "APPLICATION/OCTET-STREAM", ..] => true,
            ["TEXT/PLAIN", _, ..] => true,
            var parts => parts[0].EndsWith("JSON", StringComparison.Ordinal),
        };

    private static async Task<IResult> WithBytesAsync(HttpRequest request, Func<byte[], Task<IResult>> handle)
    {
        // The server's own limit would close the connection, and a client that is still sending would miss the 413.
        request.HttpContext.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = null;
        using var body = new MemoryStream();
        var chunk = new byte[16 << 10];
        var isTooLarge = request.ContentLength > MaxBytes;
        while (!isTooLarge && await request.Body.ReadAsync(chunk) is var count and > 0)
        {
            body.Write(chunk, 0, count);
            isTooLarge = body.Length > MaxBytes;
        }
        return isTooLarge ? Refused((413, $"The body is larger than the limit of {MaxBytes} bytes"))
            : await handle(body.ToArray());
    }
}
