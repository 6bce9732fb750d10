using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Millrace.Broker.Metrics;
using Millrace.Connect.Runtime;
using Millrace.Web.Access;
using Millrace.Web.Findings;
using Millrace.Web.Metrics;
using Millrace.Web.Rest;
using Millrace.Web.Ui;

namespace Millrace.Web;

/// <summary>
/// The HTTP port of a connector that runs without a server: health, metrics and status under the routes of
/// <see cref="WebServer"/>. No route changes the connector or shows its properties.
/// </summary>
public sealed class ConnectorServer : IAsyncDisposable
{
    private readonly WebApplication _application;

    private ConnectorServer(WebApplication application) => _application = application;

    /// <summary>The listen address. If port 0 was requested, it has the assigned port.</summary>
    public string Address => new Uri(_application.Urls.First()).Authority;

    /// <param name="port">Where to listen, and who may log in.</param>
    /// <param name="connector">The connector's name.</param>
    /// <param name="status">Returns the connector's current status.</param>
    /// <param name="properties">The connector's properties, which say what findings are accepted.</param>
    /// <exception cref="IOException">The address is in use.</exception>
    public static async Task<ConnectorServer> StartAsync(StandalonePort port, string connector,
        Func<ConnectorStatus> status, IReadOnlyDictionary<string, string>? properties = null)
    {
        var application = Build(port, () => WhyNotReady(status()),
            () => [.. ConnectorMetrics.Read([OwnHealth().Apply(Report())]), .. FindingMetrics.Read(OwnHealth())]);
        application.MapGet("/connectors", () => new[] { connector });
        application.MapGet("/connectors/{name}/status", (string name) => name != connector
            ? ConnectRest.NoStatus(name)
            : RestBodies.Json(new ConnectorViews(Report(), null).Status(OwnHealth())));
        await application.StartAsync();
        return new ConnectorServer(application);

        ConnectorReport Report() => ConnectorReports.Of(connector, status());

        HealthReport OwnHealth() =>
            new(new Lineage([Report()], [], [], _ => properties).WrongResults(), new Dictionary<string, double>());
    }

    public async ValueTask DisposeAsync()
    {
        await _application.StopAsync();
        await _application.DisposeAsync();
    }

    /// <summary>Builds an application with the health probes and the connectors' metrics.</summary>
    internal static WebApplication Build(
        StandalonePort port, Func<string?> whyNotReady, Func<IEnumerable<MetricFamily>> metrics)
    {
        var application = WebServer.Build(port.Settings.Address, port.Tls);
        application.Use(next => context =>
        {
            RequestGuard.Protect(context.Response);
            return RequestGuard.Refusal(context.Request, port.Settings.HostNames) is not { } refusal ? next(context)
                : Results.Text(refusal, statusCode: StatusCodes.Status403Forbidden).ExecuteAsync(context);
        });
        if (port.Settings.RequiresLogin)
            RequireLogins(application, port);
        application.Map("/livez", () => Health.Respond(null));
        application.Map("/readyz", () => Health.Respond(whyNotReady()));
        application.Map("/healthz", () => Health.Respond(whyNotReady()));
        application.MapGet("/metrics", async context =>
        {
            context.Response.ContentType = PrometheusText.ContentType;
            await PrometheusText.WriteAsync(context.Response.BodyWriter, [.. metrics(), .. ProcessMetrics.Read()]);
        });
        return application;
    }

    private static void RequireLogins(WebApplication application, StandalonePort port)
    {
        var gate = new Gate(new HttpSecurity(node: null, port.Settings, port.Logins));
        application.Lifetime.ApplicationStopped.Register(gate.Dispose);
        application.UseRouting();
        application.Use(next => context =>
            gate.AdmitAsync(context, (context.GetEndpoint() as RouteEndpoint)?.RoutePattern.RawText, next));
    }

    private static string? WhyNotReady(ConnectorStatus status) => status.State switch
    {
        ConnectorState.Snapshot or ConnectorState.Streaming => null,
        ConnectorState.Starting => "The connector is starting.",
        ConnectorState.Retrying => $"The connector is retrying: {status.Message}",
        ConnectorState.Failed => $"The connector has failed: {status.Message}",
        _ => "The connector has stopped.",
    };
}
