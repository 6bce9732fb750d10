using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Millrace.Connect.Config;

namespace Millrace.Web;

/// <summary>
/// Kafka Connect's REST API over the connectors of this server. /connectors/NAME/signals is our own.
/// </summary>
internal static class ConnectRest
{
    private const string Worker = "millrace";
    private const string Plugin = "io.debezium.connector.postgresql.PostgresConnector";

    public static void Map(IEndpointRouteBuilder routes, IConnectors connectors)
    {
        MapReads(routes, connectors);
        MapChanges(routes, connectors);
        routes.MapPost("/connectors/{name}/signals", async (string name, HttpRequest request) =>
            await connectors.SendAsync(name, await new StreamReader(request.Body).ReadToEndAsync()) is { } problem
                ? Refused(problem) : Results.Accepted());
        routes.MapGet("/connector-plugins", () => new[]
        {
            new { @class = Plugin, type = "source", version = $"{typeof(ConnectRest).Assembly.GetName().Version}" },
        });
        routes.MapPut("/connector-plugins/{plugin}/config/validate", async (HttpRequest request) =>
            await ReadAsync(request) is { } properties ? Results.Json(Validate(properties)) : NoObject());
    }

    private static void MapReads(IEndpointRouteBuilder routes, IConnectors connectors)
    {
        routes.MapGet("/connectors", (HttpRequest request) =>
        {
            var expand = request.Query["expand"];
            return expand.Count == 0 ? Results.Json(connectors.States.Select(connector => connector.Name))
                : Results.Json(connectors.States.ToDictionary(connector => connector.Name, connector =>
                    expand.Where(part => part is "info" or "status").Distinct().ToDictionary(part => part!, part =>
                        part == "info" ? Info(connectors, connector.Name) : Status(connector))), WebServer.SnakeCase);
        });
        routes.MapGet("/connectors/{name}", (string name) => Of(connectors, name, _ => Info(connectors, name)));
        routes.MapGet("/connectors/{name}/config", (string name) =>
            Of(connectors, name, _ => connectors.Properties(name)!));
        routes.MapGet("/connectors/{name}/status", (string name) => Of(connectors, name, Status));
        routes.MapGet("/connectors/{name}/tasks", (string name) => Of(connectors, name, _ =>
            new[] { new { id = new { connector = name, task = 0 }, config = connectors.Properties(name) } }));
        routes.MapGet("/connectors/{name}/tasks/0/status", (string name) => Of(connectors, name, Task));
        routes.MapGet("/connectors/{name}/topics", (string name) => Of(connectors, name, connector =>
            new Dictionary<string, object> { [name] = new { topics = connector.Topics.Select(t => t.Topic) } }));
    }

    private static void MapChanges(IEndpointRouteBuilder routes, IConnectors connectors)
    {
        routes.MapPost("/connectors", (HttpRequest request) => CreateAsync(connectors, request));
        routes.MapPut("/connectors/{name}/config", async (string name, HttpRequest request) =>
            await ReadAsync(request) is { } properties
                ? await PutAsync(connectors, name, Given(properties), null) : NoObject());
        routes.MapPatch("/connectors/{name}/config", async (string name, HttpRequest request) =>
        {
            if (await ReadAsync(request) is not { } changes)
                return NoObject();
            if (connectors.Properties(name) is not { } before)
                return NotFound(name);
            return await PutAsync(connectors, name,
                Given(before.ToDictionary(p => p.Key, p => (string?)p.Value).Concat(changes)), null);
        });
        routes.MapDelete("/connectors/{name}", async (string name) =>
            Answer(await connectors.DeleteAsync(name, dropSlot: false), StatusCodes.Status204NoContent));
        foreach (var (verb, target, code) in new[]
        {
            ("pause", TargetState.Paused, 202), ("resume", TargetState.Started, 202),
            ("stop", TargetState.Stopped, 204),
        })
            routes.MapPut($"/connectors/{{name}}/{verb}", async (string name) =>
                Answer(await connectors.TargetAsync(name, target), code));
        foreach (var path in new[] { "restart", "tasks/0/restart" })
            routes.MapPost($"/connectors/{{name}}/{path}", async (string name) =>
                Answer(await connectors.RestartAsync(name), StatusCodes.Status204NoContent));
    }

    private static async Task<IResult> CreateAsync(IConnectors connectors, HttpRequest request)
    {
        try
        {
            using var body = await JsonDocument.ParseAsync(request.Body);
            if (body.RootElement.ValueKind != JsonValueKind.Object
                || !body.RootElement.TryGetProperty("name", out var name) || name.GetString() is not { Length: > 0 } id
                || !body.RootElement.TryGetProperty("config", out var config) || Read(config) is not { } properties)
                return Refused((400, "A connector looks like {\"name\":\"shop\",\"config\":{...}}"));
            if (connectors.Properties(id) is not null)
                return Refused((409, $"Connector {id} already exists"));
            var target = TargetState.Started;
            if (body.RootElement.TryGetProperty("initial_state", out var state) && state.GetString() is { } word
                && word != "RUNNING" && !(Enum.TryParse(word, ignoreCase: true, out target) && Enum.IsDefined(target)))
                return Refused((400, $"initial_state: is {word}; there are RUNNING, PAUSED and STOPPED"));
            return await PutAsync(connectors, id, Given(properties), target);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return NoObject();
        }
    }

    private static async Task<IResult> PutAsync(IConnectors connectors, string name,
        IReadOnlyDictionary<string, string> properties, TargetState? target)
    {
        var isNew = connectors.Properties(name) is null;
        return await connectors.PutAsync(name, properties, target) is { } problem ? Refused(problem)
            : isNew ? Results.Created($"/connectors/{Uri.EscapeDataString(name)}", Info(connectors, name))
            : Results.Json(Info(connectors, name));
    }

    /// <summary>The last value of each name counts; null takes it away.</summary>
    private static Dictionary<string, string> Given(IEnumerable<KeyValuePair<string, string?>> properties)
    {
        var given = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in properties)
        {
            if (value is null)
                given.Remove(name);
            else
                given[name] = value;
        }

        return given;
    }

    /// <summary>Null where the body is no JSON object.</summary>
    private static async Task<Dictionary<string, string?>?> ReadAsync(HttpRequest request)
    {
        try
        {
            using var body = await JsonDocument.ParseAsync(request.Body);
            return Read(body.RootElement);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <summary>Numbers and flags may stand there as such.</summary>
    private static Dictionary<string, string?>? Read(JsonElement json) => json.ValueKind != JsonValueKind.Object ? null
        : json.EnumerateObject().DistinctBy(p => p.Name).ToDictionary(p => p.Name, p => p.Value.ValueKind switch
        {
            JsonValueKind.Null => null,
            JsonValueKind.String => p.Value.GetString(),
            _ => p.Value.GetRawText(),
        });

    private static IResult Of(IConnectors connectors, string name, Func<ConnectorState, object> answer) =>
        connectors.States.FirstOrDefault(connector => connector.Name == name) is { } found
            ? Results.Json(answer(found), WebServer.SnakeCase) : NotFound(name);

    private static IResult Answer((int Code, string Message)? problem, int code) =>
        problem is { } refused ? Refused(refused) : Results.StatusCode(code);

    private static IResult NotFound(string name) => Refused((404, $"No status found for connector {name}"));

    private static IResult NoObject() => Refused((400, "The body must be a JSON object"));

    private static IResult Refused((int Code, string Message) problem) =>
        Results.Json(new { error_code = problem.Code, message = problem.Message }, statusCode: problem.Code);

    private static object Info(IConnectors connectors, string name) => new
    {
        name,
        config = connectors.Properties(name),
        tasks = new[] { new { connector = name, task = 0 } },
        type = "source",
    };

    private static object Task(ConnectorState connector) =>
        new { id = 0, state = connector.State, worker_id = Worker, trace = connector.Trace };

    private static object Status(ConnectorState connector) => new
    {
        name = connector.Name,
        connector = new { state = connector.State, worker_id = Worker },
        tasks = new[] { Task(connector) },
        type = "source",
        snapshot = connector.Snapshot,
        source = connector.Source,
        topics = connector.Topics,
        gaps = connector.Gaps,
        findings = connector.Findings.Select(f => new { name = f.Name, problem = f.Problem, cure = f.Cure }),
    };

    private static object Validate(Dictionary<string, string?> properties)
    {
        ConfigException? wrong = null;
        try
        {
            _ = ConnectorConfig.Of(Given(properties));
        }
        catch (ConfigException e)
        {
            wrong = e;
        }

        return new
        {
            name = Plugin,
            error_count = wrong is null ? 0 : 1,
            groups = Array.Empty<string>(),
            configs = ConnectorConfig.Properties.Select(property => new
            {
                definition = new
                {
                    name = property.Name,
                    type = "STRING",
                    required = false,
                    importance = "MEDIUM",
                    documentation = property.Documentation,
                    display_name = property.Name,
                },
                value = new
                {
                    name = property.Name,
                    value = properties.GetValueOrDefault(property.Name),
                    recommended_values = Array.Empty<string>(),
                    errors = wrong?.Key == property.Name ? [wrong.Message] : Array.Empty<string>(),
                    visible = true,
                },
            }),
        };
    }
}
