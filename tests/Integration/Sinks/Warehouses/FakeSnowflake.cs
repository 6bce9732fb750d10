using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Web;
using Microsoft.AspNetCore.Http;

namespace Millrace.Integration.Sinks.Warehouses;

/// <summary>
/// Snowpipe Streaming as its REST reference describes it, and the SQL API for the statements that the sink sends.
/// Rows are committed only at the second status request after their append, and a kill or a reopening discards the
/// others. A member without a column is ignored, and a row that contains REFUSED counts as an error.
/// </summary>
internal sealed class FakeSnowflake : FakeCloud
{
    private const string Name = "\"(?:[^\"]|\"\")+\"";
    private readonly Dictionary<string, (int, JsonNode)> _statements = [];

    public Dictionary<string, Table> Tables { get; } = [];

    /// <summary>The comments of the warehouse's tables, by their names.</summary>
    public Dictionary<string, string> Comments { get; } = [];

    public ConcurrentQueue<string> Submitted { get; } = [];

    /// <summary>Executes the statements that name a warehouse.</summary>
    public FakeWarehouse? Warehouse { get; set; }

    /// <summary>The scope that the OAuth server requires.</summary>
    public string? Scope { get; set; }

    public override Dictionary<string, string> Properties => new()
    {
        ["connector.class"] = "com.snowflake.kafka.connector.SnowflakeSinkConnector",
        ["snowflake.url.name"] = Url,
        ["snowflake.user.name"] = "loader",
        ["snowflake.private.key"] = PrivateKey,
        ["snowflake.database.name"] = "shop",
        ["snowflake.schema.name"] = "data",
    };

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        lock (Gate)
        {
            foreach (var channel in Tables.Values.SelectMany(table => table.Channels.Values))
                channel.Reset("ERR_CHANNEL_MUST_BE_REOPENED");
        }
    }

    protected override (int Status, JsonNode Body) Handle(HttpRequest request, string body)
    {
        var (path, token) = (request.Path.Value!, $"{request.Headers.Authorization}".Split(' ')[^1]);
        if (path == "/oauth/token-request")
            return token == Convert.ToBase64String("app:secret"u8)
                && HttpUtility.ParseQueryString(body)["refresh_token"] == "again"
                && HttpUtility.ParseQueryString(body)["scope"] == Scope
                ? (200, new JsonObject { ["access_token"] = "oauth" }) : Error(400, "invalid_client");
        var pipe = Regex.Match(path, "^/v2/streaming(?:/data)?/databases/SHOP/schemas/DATA/pipes/([^/:]+)(.+)$");
        if (pipe.Success ? token != "scoped" : !IsUser(token, request.Headers["X-Snowflake-Authorization-Token-Type"]))
            return Error(401, "390144");
        if (pipe.Success)
            return Tables.TryGetValue(Resolved(pipe.Groups[1].Value)[..^"-STREAMING".Length], out var table)
                ? Stream(request, table, pipe.Groups[2].Value, body) : Error(404, "ERR_PIPE_DOES_NOT_EXIST");
        return path.Split('/') switch
        {
            [_, "v2", "streaming", "hostname"] => (200, new JsonObject { ["hostname"] = request.Host.Value }),
            [_, "oauth", "token"] when HttpUtility.ParseQueryString(body)["scope"] == request.Host.Value =>
                (200, new JsonObject { ["token"] = "scoped" }),
            [_, "api", "v2", "statements"] => Submit(JsonNode.Parse(body)!),
            [_, "api", "v2", "statements", var handle] => _statements[handle],
            _ => Error(404, "NOT_FOUND"),
        };
    }

    private static (int, JsonNode) Error(int status, string code) =>
        (status, new JsonObject { ["code"] = code, ["message"] = code });

    private static (int Status, JsonNode Body) Data(IEnumerable<string?[]> rows) =>
        (200, new JsonObject { ["data"] = JsonSerializer.SerializeToNode(rows) });

    private static string Unquoted(string name) => name[1..^1].Replace("\"\"", "\"", StringComparison.Ordinal);

    private static string Resolved(string name) => name[0] == '"' ? Unquoted(name) : name.ToUpperInvariant();

    private static bool IsUser(string token, string? type)
    {
        using var key = Key();
        var issuer = $"127.LOADER.SHA256:{Convert.ToBase64String(SHA256.HashData(key.ExportSubjectPublicKeyInfo()))}";
        return type == "OAUTH" ? token == "oauth" : type == "KEYPAIR_JWT" && Claims(token) is { } claims
            && (string?)claims["iss"] == issuer && (string?)claims["sub"] == "127.LOADER";
    }

    private static (int, JsonNode) Stream(HttpRequest request, Table table, string rest, string body)
    {
        if (rest == ":bulk-channel-status")
            return (200, new JsonObject
            {
                ["channel_statuses"] = new JsonObject(JsonNode.Parse(body)!["channel_names"]!.AsArray()
                    .Select(name => $"{name}").Where(table.Channels.ContainsKey)
                    .Select(name => KeyValuePair.Create(name, (JsonNode?)table.Channels[name].Commit(table)))),
            });
        var name = rest.Split('/')[2].ToUpperInvariant();
        if (request.Method == "PUT")
            table.Channels.TryAdd(name, new Channel());
        if (!table.Channels.TryGetValue(name, out var channel))
            return Error(404, "ERR_CHANNEL_DOES_NOT_EXIST");
        if (request.Method == "DELETE")
            table.Channels.Remove(name);
        else if (request.Method == "PUT")
            channel.Reset("ACTIVE");
        else if (request.Query["continuationToken"] != channel.Continuation)
            return Error(400, "STALE_CONTINUATION_TOKEN_SEQUENCER");
        else if (Encoding.UTF8.GetByteCount(body) > 4 << 20 || !body.EndsWith('\n'))
            return Error(400, "INVALID_PAYLOAD");
        else
            channel.Append(request.Query["endOffsetToken"]!, body);
        return (200, new JsonObject
        {
            ["next_continuation_token"] = channel.Continuation,
            ["channel_status"] = channel.Status("rows_error_count"),
        });
    }

    /// <summary>The first statement is still running when it is submitted.</summary>
    private (int, JsonNode) Submit(JsonNode request)
    {
        var handle = $"{Guid.NewGuid()}";
        var sql = $"{request["statement"]}";
        Submitted.Enqueue(sql);
        _statements[handle] = (string?)request["warehouse"] == "W" ? Compute(Warehouse!, sql) : Execute(sql);
        return _statements.Count > 1 ? _statements[handle] : (202, new JsonObject { ["statementHandle"] = handle });
    }

    /// <summary>The streamed rows that are committed move to the warehouse first.</summary>
    private (int, JsonNode) Compute(FakeWarehouse warehouse, string sql)
    {
        if (sql.StartsWith("CREATE TABLE", StringComparison.Ordinal))
            Execute(Regex.Replace(sql, @"(?<=\(|, )[A-Z_]+", "\"$0\""));
        try
        {
            foreach (var (name, table) in Tables)
            {
                table.Rows.ForEach(row => warehouse.Insert(name, row));
                table.Rows.Clear();
            }
            return Comment(warehouse, sql) ?? Data(warehouse.Run(sql));
        }
        catch (InvalidOperationException e)
        {
            return Error(422, e.Message.Contains("Table with name", StringComparison.Ordinal) ? "002003" : e.Message);
        }
    }

    /// <summary>Keeps the tables' comments. Returns null for a statement that the warehouse is to run.</summary>
    private (int, JsonNode)? Comment(FakeWarehouse warehouse, string sql)
    {
        const string Qualified = "\"SHOP\".\"DATA\".";
        const string Moving = $"^(?:DROP|ALTER) TABLE (?:IF EXISTS )?{Qualified}({Name})";
        var names = Regex.Match(sql, $"{Moving}(?: RENAME TO {Qualified}({Name}))?$").Groups;
        if (names[0].Success && Comments.Remove(Unquoted(names[1].Value), out var moved) && names[2].Success)
            Comments[Unquoted(names[2].Value)] = moved;
        if (Regex.Match(sql, $"^COMMENT ON TABLE {Qualified}({Name}) IS '(.*)'$") is { Success: true, Groups: var set })
        {
            Comments[Unquoted(set[1].Value)] = Regex.Unescape(set[2].Value);
            return Data([]);
        }
        if (!sql.StartsWith("SHOW TABLES ", StringComparison.Ordinal))
            return null;
        var shown = Data(warehouse.Run("SELECT table_name FROM duckdb_tables()")
            .Select(row => new[] { row[0], Comments.GetValueOrDefault($"{row[0]}", "") }));
        shown.Body["resultSetMetaData"] = JsonNode.Parse("""{"rowType":[{"name":"name"},{"name":"comment"}]}""");
        return shown;
    }

    private (int, JsonNode) Execute(string sql)
    {
        if (sql is "DESCRIBE SCHEMA \"SHOP\".\"DATA\"" or "SHOW TERSE TABLES IN SCHEMA \"SHOP\".\"DATA\"")
            return Data(Tables.Keys.Select(name => new[] { "", name }));
        if (sql == "SHOW TABLES IN SCHEMA \"SHOP\".\"DATA\"")
        {
            var shown = Data(Tables.Select(table =>
                new[] { table.Value.Evolves ? "Y" : "N", table.Key, table.Value.LogsErrors ? "ON" : "OFF" }));
            shown.Body["resultSetMetaData"] = JsonNode.Parse("""
                {"rowType":[{"name":"enable_schema_evolution"},{"name":"name"},{"name":"error_logging"}]}
                """);
            return shown;
        }
        var parts = Regex.Match(sql, $"^([A-Z_() ]+) \"SHOP\".\"DATA\".({Name})(.*)$").Groups;
        if (!parts[0].Success)
            return Error(422, "002003");
        var (verb, name) = (parts[1].Value, Unquoted(parts[2].Value));
        if (verb == "CREATE TABLE IF NOT EXISTS" && !Tables.TryAdd(name, new Table()))
            return Data([]);
        if (!Tables.TryGetValue(name, out var table))
            return Error(422, "002003");
        table.LogsErrors |= sql.EndsWith(" ERROR_LOGGING = TRUE", StringComparison.Ordinal);
        if (Regex.Match(sql, $"ALTER COLUMN ({Name}) SET DATA TYPE (.+)") is { Success: true, Groups: var change })
            table.Columns[Unquoted(change[1].Value)] = (change[2].Value, false);
        foreach (Match column in Regex.Matches(parts[3].Value, $@"({Name}) ([A-Z_]+(?:\([0-9,]+\))?)( NOT NULL)?"))
            table.Columns.TryAdd(Unquoted(column.Groups[1].Value), (column.Groups[2].Value, column.Groups[3].Success));
        return verb switch
        {
            "DESCRIBE TABLE" => Data(table.Columns.Select(
                column =>
                    new[] { column.Key, column.Value.Type, "COLUMN", column.Value.IsRequired ? "N" : "Y", null })),
            "SELECT TO_JSON(RECORD_CONTENT) FROM" =>
                Data(table.Rows.Select(row => new[] { row["RECORD_CONTENT"]!.ToJsonString() })),
            "CREATE TABLE IF NOT EXISTS" or "ALTER TABLE" or "DROP TABLE" => Data([]),
            _ => Error(422, "001003"),
        };
    }

    public sealed class Table
    {
        public OrderedDictionary<string, (string Type, bool IsRequired)> Columns { get; } = [];

        public bool Evolves { get; set; }

        public bool IsStuck { get; set; }

        public bool LogsErrors { get; set; }

        public List<JsonObject> Rows { get; } = [];

        public Dictionary<string, Channel> Channels { get; } = [];
    }

    public sealed class Channel
    {
        private readonly Queue<(string Token, string Rows, int Poll)> _appends = [];
        private (string Code, string? Token, int Errors, string? ErrorToken) _state;
        private int _polls;

        public string Continuation { get; private set; } = "";

        public void Reset(string code)
        {
            _appends.Clear();
            (_state.Code, Continuation) = (code, $"{Guid.NewGuid()}&+");
        }

        public void Append(string token, string rows)
        {
            _appends.Enqueue((token, rows, _polls));
            Continuation = $"{Guid.NewGuid()}&+";
        }

        public JsonObject Commit(Table table)
        {
            for (; !table.IsStuck && _appends.TryPeek(out var append) && append.Poll < _polls; _appends.Dequeue())
            {
                _state.Token = append.Token;
                foreach (var line in append.Rows.Split('\n')[..^1])
                {
                    if (line.Contains("REFUSED", StringComparison.Ordinal))
                        (_state.Errors, _state.ErrorToken) = (_state.Errors + 1, append.Token);
                    else
                        table.Rows.Add(new JsonObject(JsonNode.Parse(line)!.AsObject()
                            .Where(member => table.Columns.ContainsKey(member.Key))
                            .Select(member => KeyValuePair.Create(member.Key, member.Value?.DeepClone()))));
                }
            }
            _polls++;
            return Status("rows_errors");
        }

        public JsonObject Status(string errors) => new()
        {
            ["channel_status_code"] = _state.Code,
            ["last_committed_offset_token"] = _state.Token,
            [errors] = _state.Errors,
            ["last_error_offset_upper_bound"] = _state.ErrorToken,
            ["last_error_message"] = _state.Errors > 0 ? "Failed to cast" : null,
        };
    }
}
