using System.Net;
using Microsoft.AspNetCore.Builder;
using Millrace.Connect.Runtime;
using Millrace.Web.Metrics;
using Millrace.Web.Rest;

namespace Millrace.Web;

/// <summary>The HTTP port of a stand-alone worker: Kafka Connect's REST API, health probes and metrics.</summary>
public sealed class WorkerServer : IAsyncDisposable
{
    private readonly WebApplication _application;

    private WorkerServer(WebApplication application) => _application = application;

    /// <summary>The listen address. If port 0 was requested, it has the assigned port.</summary>
    public IPEndPoint Address => IPEndPoint.Parse(new Uri(_application.Urls.First()).Authority);

    /// <exception cref="IOException">The address is in use.</exception>
    public static async Task<WorkerServer> StartAsync(StandalonePort port, IConnectors connectors, WorkerInfo worker)
    {
        var application = ConnectorServer.Build(port, worker.WhyNotReady,
            () => MetricCatalogue.Read(connectors));
        ConnectRest.Map(application, connectors, worker);
        await application.StartAsync();
        return new WorkerServer(application);
    }

    public async ValueTask DisposeAsync()
    {
        await _application.StopAsync();
        await _application.DisposeAsync();
    }
}
