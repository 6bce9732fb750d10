using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using static Millrace.Web.Rest.RestBodies;

namespace Millrace.Web.Rest;

/// <summary>
/// The routes that create a connector or change its properties. A request that names connector.class gets Kafka
/// Connect's checks of the body and the database. One without it is PostgreSQL's short form, which only Millrace has.
/// </summary>
internal sealed class ConfigRoutes(IConnectors connectors)
{
    private const string Form = "The body must have the form {\"name\":\"shop\",\"config\":{...}}";
    private static readonly TimeSpan ConnectionTimeout = TimeSpan.FromSeconds(30);

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost("/connectors", (HttpRequest request) =>
            WithConnectorAsync(request, json => CreateAsync(request, json)));
        routes.MapPut("/connectors/{name}/config", (string name, HttpRequest request) =>
            WithConnectorAsync(request, json => PutAsync(request, name, json, null)));
        routes.MapPatch("/connectors/{name}/config", (string name, HttpRequest request) =>
            WithConnectorAsync(request, json => PatchAsync(name, json)));
    }

    private async Task<IResult> CreateAsync(HttpRequest request, ConnectorJson json)
    {
        if (!json.IsWrapped && json.Properties.Keys.All(key => key == "name"))
            return Refused((400, Form));
        if (json.UnknownMember is { } member && json.Properties.ContainsKey(ConfigErrors.ClassProperty))
            return Refused((400, $"Unrecognized field \"{member}\". {Form}; move the field into config"));
        if (json.Name is not { Length: > 0 } name)
            return Refused((400,
                ConfigErrors.Listing("Invalid value  for configuration name: String may not be empty")));
        var target = TargetState.Started;
        if (json.InitialState is { } word && !word.Equals("RUNNING", StringComparison.OrdinalIgnoreCase)
            && !(Enum.TryParse(word, ignoreCase: true, out target) && Enum.IsDefined(target)))
            return Refused((400, $"initial_state: is {word}; expected RUNNING, PAUSED or STOPPED"));
        return ConnectRest.Find(connectors, name) is not null ? Refused((409, $"Connector {name} already exists"))
            : await PutAsync(request, name, json, target);
    }

    private async Task<IResult> PutAsync(HttpRequest request, string name, ConnectorJson json, TargetState? target)
    {
        var given = Given(json);
        if (given.TryGetValue("name", out var other) && other != name)
            return Refused((400,
                $"Connector name configuration ({other}) doesn't match connector name in the URL ({name})"));
        var isNew = ConnectRest.Find(connectors, name) is null;
        if (isNew && target is null or TargetState.Started && given.ContainsKey(ConfigErrors.ClassProperty)
            && Flag(request, "checkConnection", true)
            && await WhyUnreachableAsync(name, given, request.HttpContext.RequestAborted) is { } why)
            return Refused((400, ConfigErrors.Listing($"Error while validating connector config: {why}")));
        if (await connectors.PutAsync(name, given, target, json.Warnings) is { } refusal)
            return Explained(refusal, name, given);
        if (isNew)
            request.HttpContext.Response.Headers.Location = $"/connectors/{Uri.EscapeDataString(name)}";
        return Info(name, isNew ? StatusCodes.Status201Created : StatusCodes.Status200OK);
    }

    private async Task<IResult> PatchAsync(string name, ConnectorJson json)
    {
        if (await connectors.PatchAsync(name, json.Properties, json.Warnings) is not { } refusal)
            return Info(name, StatusCodes.Status200OK);
        var kept = connectors.Properties(name)?.Where(property => !json.Properties.ContainsKey(property.Key));
        return kept is null ? Refused(refusal) : Explained(refusal, name, Given(json).Concat(kept).ToDictionary());
    }

    private IResult Info(string name, int code) =>
        ConnectRest.Find(connectors, name) is { } views ? Json(views.Info(), code) : ConnectRest.NotFound(name);

    /// <summary>A refusal has only the properties' names, so validation is repeated for Connect's form.</summary>
    private IResult Explained(ConnectorRefusal refusal, string name, Dictionary<string, string> given)
    {
        try
        {
            if (refusal.Kind == RefusalKind.Invalid)
                _ = connectors.Resolve(new Dictionary<string, string>(given) { ["name"] = name });
        }
        catch (ConfigException invalid) when (invalid.Problems.All(problem =>
            refusal.InvalidProperties?.Contains(Secrets.ShownKey(problem.Key))
            ?? ReleasedTexts.ListsProblem(refusal.Message, problem.Remedy)))
        {
            return Refused((400, ConfigErrors.Of(invalid, given, connectors.Plugins)));
        }
        catch (ConfigException)
        {
            // The worker refused something else first, such as the name or a masked password.
        }

        return Refused(refusal);
    }

    /// <summary>Returns null if the database accepts a connection, or if the properties are invalid.</summary>
    public async Task<string?> WhyUnreachableAsync(
        string name, Dictionary<string, string> given, CancellationToken aborted)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        timeout.CancelAfter(ConnectionTimeout);
        ResolvedConfig? resolved = null;
        try
        {
            resolved = connectors.Resolve(new Dictionary<string, string>(given) { ["name"] = name });
            await connectors.Plugins.Of(given).CheckConnectionAsync(resolved.Config, timeout.Token);
            return null;
        }
        catch (ConfigException)
        {
            return null;
        }
        catch (ConnectorException refused)
        {
            return resolved!.Redact($"{refused.Problem}. To fix it: {refused.Remedy}").ReplaceLineEndings(" ");
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            return $"the database did not respond within {ConnectionTimeout.TotalSeconds} s";
        }
    }
}
