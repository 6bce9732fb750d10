using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Millrace.Connect.Config;
using Millrace.Connect.Http.Warehouses;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>The methods of BigQuery's REST API (v2) that the sink uses.</summary>
internal sealed class BigQueryApi(ConnectorConfig config) : IDisposable
{
    private static readonly string[] TransientReasons =
    [
        "backendError", "internalError", "jobBackendError", "jobInternalError", "rateLimitExceeded",
        "jobRateLimitExceeded", "quotaExceeded", "tableUnavailable",
    ];

    /// <summary>What Google advises after an exhausted quota.</summary>
    private static readonly TimeSpan QuotaBackoff = TimeSpan.FromMinutes(10);
    private static readonly string[] TransientTexts = ["concurrent update", "outstanding against table", Script.Fenced];
    private readonly WarehouseHttp _http = new("BigQuery", config.Context.Http);
    private readonly GoogleLogin _login = new(config);
    private readonly string _root =
        $"{config[BigQueryProperties.Endpoint].TrimEnd('/')}/bigquery/v2/projects/{config[BigQueryProperties.Project]}";

    private string? _location;

    /// <summary>Null if the queries are not counted.</summary>
    public DailyBytes? Processed { get; init; }

    /// <summary>Returns where the default dataset is stored, which is where queries must run.</summary>
    public async Task<string> LocationAsync(CancellationToken cancellation) =>
        _location ??= (string?)(await DatasetAsync(cancellation))["location"] ?? "US";

    public async Task<JsonObject> DatasetAsync(CancellationToken cancellation) => Checked(
        await SendAsync(HttpMethod.Get, $"/datasets/{config[BigQueryProperties.DefaultDataset]}", null, cancellation),
        $"read dataset {config[BigQueryProperties.DefaultDataset]}");

    /// <summary>Returns a table's resource; null if there is no such table.</summary>
    public async Task<JsonObject?> TableAsync(TableName name, CancellationToken cancellation) =>
        await SendAsync(HttpMethod.Get, PathOf(name), null, cancellation) is { Status: not 404 } reply
            ? Checked(reply, $"read table {name}") : null;

    /// <summary>Creates a table, unless another task has just done so, and returns its resource.</summary>
    public async Task<JsonObject> CreateAsync(TableName name, JsonObject table, CancellationToken cancellation)
    {
        table["tableReference"] =
            new JsonObject { ["projectId"] = name.Project, ["datasetId"] = name.Dataset, ["tableId"] = name.Table };
        var reply = await SendAsync(
            HttpMethod.Post, $"/datasets/{name.Dataset}/tables", WarehouseHttp.Body(table), cancellation);
        return reply.Status != 409 ? Checked(reply, $"create table {name}") : await TableAsync(name, cancellation)
            ?? throw new SinkUnavailableException($"table {name} is being created");
    }

    /// <summary>Replaces a table's schema, if the table has not changed since it was read.</summary>
    /// <exception cref="FormatException">BigQuery does not allow the new columns.</exception>
    public async Task<JsonObject> PatchAsync(TableName name, JsonObject table, CancellationToken cancellation)
    {
        var body = WarehouseHttp.Body(new JsonObject { ["schema"] = table["schema"]!.DeepClone() });
        var reply = await SendAsync(HttpMethod.Patch, PathOf(name), body, cancellation, (string?)table["etag"]);
        return reply.Status == 400 ? throw new FormatException($"BigQuery refused the new columns: {reply.Problem}")
            : Checked(reply, $"add columns to table {name}");
    }

    public async Task ClearExpirationAsync(TableName name, CancellationToken cancellation) => Checked(
        await SendAsync(HttpMethod.Patch, PathOf(name),
            WarehouseHttp.Body(new JsonObject { ["expirationTime"] = null }), cancellation),
        $"clear the expiration of table {name}");

    public async Task DescribeAsync(TableName name, string description, CancellationToken cancellation) => Checked(
        await SendAsync(HttpMethod.Patch, PathOf(name),
            WarehouseHttp.Body(new JsonObject { ["description"] = description }), cancellation),
        $"change the description of table {name}");

    public async Task DeleteAsync(TableName name, CancellationToken cancellation)
    {
        if (await SendAsync(HttpMethod.Delete, PathOf(name), null, cancellation)
            is { IsOk: false, Status: not 404 } reply)
            Checked(reply, $"delete table {name}");
    }

    public async Task<List<string>> ListAsync(string dataset, CancellationToken cancellation)
    {
        var names = new List<string>();
        for (var next = ""; next is not null;)
        {
            var path = $"/datasets/{dataset}/tables?maxResults=1000{next}";
            var page = Checked(await SendAsync(HttpMethod.Get, path, null, cancellation), $"list dataset {dataset}");
            names.AddRange((page["tables"]?.AsArray() ?? []).Select(it => $"{it?["tableReference"]?["tableId"]}"));
            next = page["nextPageToken"] is { } token ? $"&pageToken={Uri.EscapeDataString($"{token}")}" : null;
        }
        return names;
    }

    /// <summary>Null for an account that may not list them, such as a Data Editor.</summary>
    public async Task<bool?> HasRowPoliciesAsync(TableName name, CancellationToken cancellation)
    {
        var reply = await SendAsync(HttpMethod.Get, $"{PathOf(name)}/rowAccessPolicies", null, cancellation);
        try
        {
            return reply.Status != 404
                && Checked(reply, $"list the policies of {name}")["rowAccessPolicies"] is JsonArray { Count: > 0 };
        }
        catch (ConnectorException) when (reply.Status == 403)
        {
            return null;
        }
    }

    /// <summary>Runs a script to its end, and returns the rows of its last statement.</summary>
    public async Task<List<string?[]>> QueryAsync(
        Script script, CancellationToken cancellation, bool isDryRun = false) =>
        await RowsAsync(script, isDryRun, cancellation).ToListAsync(cancellation);

    public async IAsyncEnumerable<string?[]> RowsAsync(
        Script script, bool isDryRun, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var location = await LocationAsync(cancellation);
        var reply = await SendAsync(HttpMethod.Post, "/queries", Request(script, location, isDryRun), cancellation);
        while (true)
        {
            var page = Checked(reply, "run a query");
            var (isComplete, next) = ((bool?)page["jobComplete"] == true || isDryRun, (string?)page["pageToken"]);
            foreach (var row in page["rows"]?.AsArray() ?? [])
                yield return [.. row!["f"]!.AsArray().Select(cell => (string?)cell!["v"])];
            var job = Uri.EscapeDataString((string?)page["jobReference"]?["jobId"] ?? "");
            var place = $"{job}?location={Uri.EscapeDataString(location)}";
            if (isComplete && next is null)
            {
                if (!isDryRun && long.TryParse($"{page["totalBytesProcessed"]}", out var bytes))
                    Processed?.Add(bytes, DateTime.UtcNow);

                // The list can hold mere warnings. Only the job tells whether it has failed.
                if (page["errors"] is JsonArray { Count: > 0 } && Checked(
                    await SendAsync(HttpMethod.Get, $"/jobs/{place}", null, cancellation), "read a job")
                    ["status"]?["errorResult"] is { } error)
                    throw Failure("run a query", $"{error["message"]}", (string?)error["reason"]);
                yield break;
            }
            reply = await SendAsync(HttpMethod.Get, $"/queries/{place}&timeoutMs=20000"
                + (next is null ? "" : "&pageToken=" + Uri.EscapeDataString(next)), null, cancellation);
        }
    }

    public void Dispose() => _http.Dispose();

    private static HttpContent Request(Script script, string location, bool isDryRun)
    {
        var body = new JsonOutput();
        body.Raw("""{"useLegacySql":false,"useQueryCache":false,"timeoutMs":20000,"parameterMode":"NAMED","""u8);
        body.Raw($"\"dryRun\":{(isDryRun ? "true" : "false")},\"requestId\":\"{Guid.NewGuid()}\",\"location\":");
        body.String(location);
        body.Raw(",\"query\":"u8);
        body.String(script.Text);
        body.Raw(",\"queryParameters\":["u8);
        for (var i = 0; i < script.Parameters.Count; i++)
        {
            body.Raw((i > 0 ? "," : "") + $"{{\"name\":\"p{i}\",");
            body.Raw("\"parameterType\":{\"type\":\"STRING\"},\"parameterValue\":{\"value\":"u8);
            body.String(script.Parameters[i]);
            body.Raw("}}"u8);
        }
        body.Raw("]}"u8);
        return WarehouseHttp.Body(body.ToArray());
    }

    private static string PathOf(TableName name) =>
        $"/datasets/{name.Dataset}/tables/{Uri.EscapeDataString(name.Table)}";

    private static JsonObject Checked(Reply reply, string action) => reply switch
    {
        { IsOk: true, Json: { } json } => json,
        { IsOk: true } or { Status: 412 } =>
            throw new SinkUnavailableException($"BigQuery could not {action}: {reply.Problem}"),
        _ => throw Failure(action, reply.Problem,
            (reply.Json?["error"] as JsonObject)?["errors"] is JsonArray and [{ } first, ..]
                ? (string?)first["reason"] : null),
    };

    private static Exception Failure(string action, string problem, string? reason) =>
        TransientReasons.Contains(reason)
            || TransientTexts.Any(text => problem.Contains(text, StringComparison.Ordinal))
            ? new SinkUnavailableException($"BigQuery could not {action}: {problem}")
            {
                RetryAfter = reason == "quotaExceeded" ? QuotaBackoff : null,
            }
            : new ConnectorException($"BigQuery refused to {action}: {problem}", "check project, defaultDataset, the "
                + "table's columns, and that the account has the roles BigQuery Data Editor and BigQuery Job User");

    private async Task<Reply> SendAsync(
        HttpMethod method, string path, HttpContent? body, CancellationToken cancellation, string? etag = null) =>
        await _http.SendAsync(method, _root + path, body,
            [("Authorization", "Bearer " + await _login.TokenAsync(cancellation)), ("If-Match", etag)], cancellation);
}
