using Microsoft.AspNetCore.Components.Endpoints;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Millrace.Base;
using Millrace.Core.Audit;
using Millrace.Web.Access;

namespace Millrace.Web.Ui;

/// <summary>
/// Admits the requests below /ui once authentication is configured. Only a session opens the console, because only a
/// session can end when its user is idle.
/// </summary>
internal sealed class ConsoleGate : IDisposable
{
    private const string Assets = ConsolePipeline.Path + "/assets";
    private const string Transport = ConsolePipeline.Path + "/_blazor";

    private readonly Gate _gate;
    private readonly LoginRoutes _logins;
    private readonly Dictionary<(string Method, string Path), RequestDelegate> _handlers;

    public ConsoleGate(Gate gate, Action<Notice> log)
    {
        (_gate, _logins) = (gate, new LoginRoutes(gate, log));
        _handlers = _logins.Handlers();
    }

    /// <summary>Serves the login's routes, and passes the other requests of a session to the pages.</summary>
    public async Task HandleAsync(HttpContext context, RequestDelegate pages)
    {
        var request = context.Request;
        var handler = _handlers.GetValueOrDefault((request.Method, request.Path.Value!));
        var template = handler is null ? null : request.Path.Value;
        context.Response.Headers.CacheControl = "no-store";
        if (request.Path.StartsWithSegments(Assets, out var asset) && asset.HasValue)
            (template, handler) = (Assets + "/{**asset}", _ => EmbeddedAssets.Serve(context, asset.Value[1..]));
        if (RouteTable.Find(request.Method, template) == RouteRule.Open)
            await handler!(context);
        else if (_gate.SessionOf(context) is not { } session)
            await AskForLoginAsync(context);
        else if (!Gate.IsRead(request) && request.Headers.Origin.Count == 0)
            await DenyAsync(context, session.User, "A change with a session cookie needs an Origin header");
        else if (handler is null)
            await WhileOpenAsync(context, session, pages);
        else if (RouteTable.Find(request.Method, template) == RouteRule.LoggedIn)
            await handler(context);
        else
            await DenyAsync(context, session.User, "There is no such route");
    }

    /// <summary>
    /// Applies the rule of the endpoint that the pages' own routing found. A denied page gets its empty frame, in which
    /// <see cref="PageGuard"/> shows the reason.
    /// </summary>
    public static Task CheckEndpointAsync(HttpContext context, RequestDelegate next)
    {
        var (request, session) = (context.Request, CircuitSession.Of(context.User)!);
        var page = context.GetEndpoint() is RouteEndpoint endpoint
            && endpoint.Metadata.GetMetadata<ComponentTypeMetadata>() is not null ? endpoint.RoutePattern : null;
        var template = page is not null ? ConsolePipeline.Path + page.RawText
            : (request.PathBase + request.Path).StartsWithSegments(Transport) ? Transport + "/{**transport}" : null;
        if (RouteTable.Find(request.Method, template) is not { } rule)
            return DenyAsync(context, session.User, "There is no such route");
        if (page is not null)
            session.Touch();
        if (rule.Missing(session.User, Gate.FirstParameter(context)) is not null)
            context.Response.StatusCode = StatusCodes.Status403Forbidden;
        return next(context);
    }

    public void Dispose() => _logins.Dispose();

    private static Task DenyAsync(HttpContext context, Caller caller, string reason)
    {
        caller.Audit(AuditKind.Access, Gate.ActionOf(context.Request), isAllowed: false, detail: reason);
        return Gate.RefuseAsync(context, StatusCodes.Status403Forbidden, reason);
    }

    /// <summary>Closes a circuit's connection when its session ends.</summary>
    private static async Task WhileOpenAsync(HttpContext context, Session<Caller> session, RequestDelegate pages)
    {
        context.User = CircuitSession.UserOf(session);
        // The pages' pipeline takes over this context's features.
        var lifetime = context.Features.Get<Microsoft.AspNetCore.Http.Features.IHttpRequestLifetimeFeature>()!;
        var handling = pages(context);
        if (await Task.WhenAny(handling, session.Ended) != handling)
            lifetime.Abort();
        await handling;
    }

    /// <summary>A 401 here has no Basic challenge, which would make the browser show a dialog of its own.</summary>
    private static Task AskForLoginAsync(HttpContext context)
    {
        var request = context.Request;
        if (request.Path == ConsolePipeline.Path + "/logout")
            return LoginRoutes.Redirect(context, LoginRoutes.Path);
        return !Gate.IsRead(request) || request.Path.StartsWithSegments(Transport)
            || request.Path == ConsolePipeline.Path + "/session"
            ? Gate.RefuseAsync(context, StatusCodes.Status401Unauthorized, $"Log in at {LoginRoutes.Path}")
            : LoginRoutes.Redirect(
                context, $"{LoginRoutes.Path}?next={Uri.EscapeDataString(request.Path + request.QueryString)}");
    }
}
