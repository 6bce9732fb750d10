using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Web;
using Microsoft.AspNetCore.Http;

namespace Millrace.Integration.Sinks.Warehouses;

/// <summary>
/// Google's token endpoint, and datasets.get, the methods of tables, jobs.query and jobs.getQueryResults as the
/// description of BigQuery's API has them. Every second query is incomplete at first, and a page has 100 rows.
/// </summary>
internal sealed class FakeBigQuery : FakeCloud
{
    private const int PageRows = 100;
    private readonly Dictionary<string, (string? Error, List<string?[]> Rows)> _jobs = [];

    public FakeGoogleSql Sql { get; } = new();

    public JsonObject Dataset { get; } = new() { ["location"] = "europe-west1" };

    /// <summary>The reason for which queries are refused; null while they run.</summary>
    public string? Refusal { get; set; }

    public override Dictionary<string, string> Properties => new()
    {
        ["connector.class"] = "com.wepay.kafka.connect.bigquery.BigQuerySinkConnector",
        ["project"] = "shop-1",
        ["defaultDataset"] = "data",
        ["bigquery.endpoint"] = Url,
        ["keySource"] = "JSON",
        ["keyfile"] = new JsonObject
        {
            ["type"] = "service_account",
            ["client_email"] = "sink@example.test",
            ["private_key"] = PrivateKey,
            ["token_uri"] = Url + "/token",
        }.ToJsonString(),
    };

    protected override (int Status, JsonNode Body) Handle(HttpRequest request, string body)
    {
        if (request.Path == "/token")
            return (string?)Claims(HttpUtility.ParseQueryString(body)["assertion"]!)?["iss"] == "sink@example.test"
                ? (200,
                    new JsonObject { ["access_token"] = "granted", ["expires_in"] = 3600, ["token_type"] = "Bearer" })
                : (400, new JsonObject { ["error"] = "invalid_grant" });
        if (request.Headers.Authorization != "Bearer granted")
            return Error(401, "authError", "Invalid credentials");
        if (Encoding.UTF8.GetByteCount(body) > 10_000_000)
            return Error(413, "invalid", "Request payload size exceeds the limit");
        var path = request.Path.Value!.Replace("/bigquery/v2/projects/shop-1/", "", StringComparison.Ordinal);
        return (request.Method, path.Split('/')) switch
        {
            ("GET", ["datasets", "data"]) => (200, Dataset),
            ("GET", ["datasets", "data", "tables", var id]) when Sql.Tables.TryGetValue(id, out var table) =>
                (200, table.Resource),
            ("GET", ["datasets", "data", "tables"]) => (200, JsonSerializer.SerializeToNode(
                new { tables = Sql.Tables.Keys.Select(tableId => new { tableReference = new { tableId } }) })!),
            ("DELETE", ["datasets", "data", "tables", var id]) when Sql.Tables.Remove(id) => (200, new JsonObject()),
            ("POST", ["datasets", "data", "tables"]) => Create(JsonNode.Parse(body)!),
            ("PATCH", ["datasets", "data", "tables", var id]) =>
                Patch(Sql.Tables[id].Resource, JsonNode.Parse(body)!.AsObject(), request.Headers.IfMatch),
            ("POST", ["queries"]) => Query(JsonNode.Parse(body)!),
            ("GET", ["queries", var job]) when request.Query["location"] == "europe-west1" =>
                Results(job, int.TryParse(request.Query["pageToken"], out var from) ? from : 0),
            _ => Error(404, "notFound", $"Not found: {path}"),
        };
    }

    private static (int, JsonNode) Error(int status, string reason, string message) => (status, new JsonObject
    {
        ["error"] = new JsonObject
        {
            ["code"] = status,
            ["message"] = message,
            ["errors"] = new JsonArray(new JsonObject { ["reason"] = reason, ["message"] = message }),
        },
    });

    private static (int, JsonNode) Patch(JsonNode table, JsonObject changes, string? etag)
    {
        if (changes["schema"] is not { } schema)
        {
            foreach (var (name, value) in changes)
                table[name] = value?.DeepClone();
            return (200, table);
        }
        if (etag != (string?)table["etag"])
            return Error(412, "conditionNotMet", "Precondition check failed");
        if (!Extends(schema, table["schema"]!))
            return Error(400, "invalid", "Provided Schema does not match Table");
        (table["schema"], table["etag"]) = (schema.DeepClone(), $"{Guid.NewGuid()}");
        return (200, table);

        static bool Extends(JsonNode next, JsonNode old) =>
            $"{next["name"]} {next["type"]}" == $"{old["name"]} {old["type"]}"
            && (old["fields"]?.AsArray() ?? []).Index()
                .All(field => Extends(next["fields"]![field.Index]!, field.Item!));
    }

    private (int, JsonNode) Create(JsonNode table)
    {
        var id = (string)table["tableReference"]!["tableId"]!;
        (table["etag"], table["type"]) = ($"{Guid.NewGuid()}", "TABLE");
        table["creationTime"] = $"{DateTime.UtcNow.Ticks}";
        table["expirationTime"] = Dataset["defaultTableExpirationMs"]?.DeepClone();
        return id.Contains('.') ? Error(400, "invalid", "Invalid table ID")
            : Sql.Tables.TryAdd(id, new FakeGoogleSql.Table(table, [])) ? (200, table)
            : Error(409, "duplicate", "Already Exists");
    }

    private (int, JsonNode) Query(JsonNode request)
    {
        if ((bool?)request["useLegacySql"] != false || (string?)request["location"] != "europe-west1")
            return Error(400, "invalidQuery", "Legacy SQL, or the wrong location");
        if (Refusal is not null)
            return Error(403, Refusal, Refusal);
        if ((bool?)request["dryRun"] == true)
            return (200, new JsonObject { ["jobComplete"] = true });
        var job = $"job_{_jobs.Count}";
        _jobs[job] = Sql.Run((string)request["query"]!, request["queryParameters"]!.AsArray()
            .ToDictionary(p => $"@{p!["name"]}", p => (string)p!["parameterValue"]!["value"]!));
        return _jobs.Count % 2 == 0 ? Results(job, 0)
            : (200, new JsonObject { ["jobComplete"] = false, ["jobReference"] = new JsonObject { ["jobId"] = job } });
    }

    private (int, JsonNode) Results(string job, int from) => _jobs[job] is (null, var rows) ? (200, new JsonObject
    {
        ["jobComplete"] = true,
        ["jobReference"] = new JsonObject { ["jobId"] = job },
        ["pageToken"] = from + PageRows < rows.Count ? $"{from + PageRows}" : null,
        ["rows"] = new JsonArray([.. rows.Skip(from).Take(PageRows).Select(row =>
            new JsonObject { ["f"] = new JsonArray([.. row.Select(cell => new JsonObject { ["v"] = cell })]) })]),
    }) : Error(400, "invalidQuery", _jobs[job].Error!);
}
