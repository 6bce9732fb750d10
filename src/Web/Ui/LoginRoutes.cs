using System.Text.RegularExpressions;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Millrace.Base;
using Millrace.Broker.Sasl;
using Millrace.Web.Access;

namespace Millrace.Web.Ui;

/// <summary>Logs users in to the console and out of it: by password, client certificate or OpenID Connect.</summary>
internal sealed partial class LoginRoutes(Gate gate, Action<Notice> log) : IDisposable
{
    public const string Path = ConsolePipeline.Path + "/login";
    private const int MaxFormBytes = 16 << 10;
    private static readonly TimeSpan OidcTimeout = TimeSpan.FromMinutes(10);

    private readonly HttpSettings _settings = gate.Security.Settings;
    private readonly OidcLogin? _oidc = gate.Security.Settings.Oidc is { } oidc ? new OidcLogin(oidc) : null;
    private readonly Cookie _begun = new("oidc", gate.Security.Settings);

    /// <summary>The handlers by method and path.</summary>
    public Dictionary<(string Method, string Path), RequestDelegate> Handlers() => new()
    {
        [("GET", Path)] = context => ShowAsync(context, StatusCodes.Status200OK,
            new(Next(context.Request.Query["next"]))
            {
                Note = context.Request.Query.ContainsKey("ended") ? "Your session has ended. Log in again." : null,
            }),
        [("POST", Path)] = LogInAsync,
        [("GET", Path + "/oidc")] = BeginOidcAsync,
        [("GET", Path + "/callback")] = FinishOidcAsync,
        [("POST", ConsolePipeline.Path + "/logout")] = context =>
        {
            gate.EndSession(context);
            return Redirect(context, Path);
        },
        [("GET", ConsolePipeline.Path + "/session")] = Results.NoContent().ExecuteAsync,
        [("POST", ConsolePipeline.Path + "/session")] = context =>
        {
            gate.SessionOf(context)?.Touch();
            context.Response.StatusCode = StatusCodes.Status204NoContent;
            return Task.CompletedTask;
        },
    };

    public static Task Redirect(HttpContext context, string url)
    {
        context.Response.StatusCode = StatusCodes.Status303SeeOther;
        context.Response.Headers.Location = url;
        return Task.CompletedTask;
    }

    public void Dispose() => _oidc?.Dispose();

    /// <summary>Accepts only the console's own pages, so that a link to the login cannot lead to another site.
    /// </summary>
    private static string Next(string? wanted) =>
        wanted is not null && ConsolePage().IsMatch(wanted) ? wanted : ConsolePipeline.Path;

    private async Task LogInAsync(HttpContext context)
    {
        if (await FormAsync(context) is not { } form)
        {
            await Gate.RefuseAsync(context, StatusCodes.Status400BadRequest,
                $"The body must be a form with user and password, of at most {MaxFormBytes} bytes");
            return;
        }

        var page = new LoginPage(Next(form["next"])) { User = $"{form["user"]}" };
        if (form.ContainsKey("certificate"))
        {
            await FinishAsync(
                context, gate.Authenticator.Certificate(context), page, "The browser sent no certificate.");
            return;
        }

        // The stamp is read first, so that a password change during the check ends the session too.
        var (logins, user) = (gate.Security.Logins, page.User);
        var stamp = logins.StampOf(user);
        var login = await gate.Authenticator.PasswordAsync(context, "Password", user, $"{form["password"]}");
        await FinishAsync(
            context, login, page, "The user or the password is wrong.", () => logins.StampOf(user) == stamp);
    }

    private static async Task<IFormCollection?> FormAsync(HttpContext context)
    {
        context.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = MaxFormBytes;
        try
        {
            return context.Request.HasFormContentType ? await context.Request.ReadFormAsync() : null;
        }
        catch (Exception malformed) when (malformed is IOException or InvalidDataException)
        {
            return null;
        }
    }

    private async Task BeginOidcAsync(HttpContext context)
    {
        var (next, verifier) = (Next(context.Request.Query["next"]), OidcLogin.NewVerifier());
        try
        {
            var url = _oidc is null ? Path : await _oidc.AuthorizationUrlAsync(verifier, CallbackUrl(context.Request));
            _begun.Write(context, $"{verifier} {next}", OidcTimeout);
            await Redirect(context, url);
        }
        catch (IOException failure)
        {
            log($"Cannot use the OpenID Connect provider: {failure.Message.As("reason")}");
            await ShowAsync(context, StatusCodes.Status502BadGateway,
                new(next) { Error = "The single sign-on provider is unavailable. The server's log has the reason." });
        }
    }

    private async Task FinishOidcAsync(HttpContext context)
    {
        var query = context.Request.Query;
        var (verifier, next) = _begun.Read(context)?.Split(' ') is [var first, var second] ? (first, second) : ("", "");
        _begun.Delete(context);
        var login = await gate.Authenticator.CheckAsync(context, "OIDC", null, async () =>
        {
            if (_oidc is null || verifier.Length == 0)
                return new Login(null, "this browser began no login in the last ten minutes");
            if (query.ContainsKey("error"))
                return new Login(null, "the provider refused the login");
            var result = await _oidc.FinishAsync(
                verifier, $"{query["state"]}", $"{query["code"]}", CallbackUrl(context.Request));
            if (result.Principal is null)
                log($"An OpenID Connect login failed: {result.Reason.As("reason")}");
            return result;
        });
        await FinishAsync(context, login, new(Next(next)), "Single sign-on failed. Try again.");
    }

    private Task FinishAsync(
        HttpContext context, LoginOutcome login, LoginPage page, string refusal, Func<bool>? isValid = null)
    {
        if (login.Caller is not { } caller)
            return login.IsLimited
                ? ShowAsync(context, StatusCodes.Status429TooManyRequests,
                    page with { Error = "Too many failed logins. Try again later." })
                : ShowAsync(context, StatusCodes.Status401Unauthorized, page with { Error = refusal });
        gate.StartSession(context, login.Method, caller, isValid);
        return Redirect(context, page.Next);
    }

    private Task ShowAsync(HttpContext context, int status, LoginPage page) => (page with
    {
        OffersOidc = _oidc is not null,
        CertificateUser = gate.Authenticator.Certificate(context).Caller?.Principal?.Name,
    }).WriteAsync(context.Response, status);

    private string CallbackUrl(HttpRequest request) =>
        (_settings.PublicUrl?.GetLeftPart(UriPartial.Authority) ?? $"{request.Scheme}://{request.Host}")
        + Path + "/callback";

    [GeneratedRegex(@"\A/ui([/?][!-~]{0,2000})?\z")]
    private static partial Regex ConsolePage();
}
