using System.Net;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Millrace.Admin;
using Millrace.Base;
using Millrace.Broker.Hosting;
using Millrace.Core.Model;
using Millrace.Registry.Model;
using Millrace.Registry.Operations;
using Millrace.Registry.Rest;
using Millrace.Registry.Storage;
using Millrace.Schemas.Lookup;
using Millrace.Web.Access;

namespace Millrace.Web.Subjects;

/// <summary>The server's schema registry. None of its code is loaded before its first use. Thread-safe.</summary>
public sealed class RegistryHost(Node node, HttpSettings http, RegistrySettings settings, Action<Notice> log)
    : IDisposable
{
    private readonly Lock _lock = new();
    private IDisposable? _store;

    public RegistrySettings Settings => settings;

    /// <summary>Opens the registry with the rights of a principal, or of the server for null.</summary>
    public ISchemaRegistry Open(string? principal) => new LocalRegistry(principal is null
        ? new RegistrySession(Store(), RegistryAccess.All)
        : SessionOf(new Caller(KafkaPrincipal.Parse(principal) ?? KafkaPrincipal.User(principal), IPAddress.Loopback,
            new HttpSecurity(node, http))));

    public void Dispose()
    {
        lock (_lock)
            _store?.Dispose();
    }

    internal RegistrySession SessionOf(Caller caller) => new(Store(), new SubjectAccess(caller));

    /// <summary>Handles an admitted request of the REST API.</summary>
    internal async Task HandleAsync(HttpContext context)
    {
        var (request, response) = (context.Request, context.Response);
        var target = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        var result = await RegistryApi.HandleAsync(SessionOf(Caller.Current),
            new ApiRequest(request.Method, target.StartsWith('/') ? target : new Uri(target).PathAndQuery, request.Body)
            {
                ContentType = request.ContentType,
                Accept = request.Headers.Accept,
                Host = $"{request.Host}",
            }, context.RequestAborted);
        (response.StatusCode, response.ContentType) = (result.Status, result.ContentType);
        if (result.ContentType is null)
            return;
        response.ContentLength = result.Body.Length;
        await response.Body.WriteAsync(result.Body, context.RequestAborted);
    }

    private SchemaStore Store()
    {
        lock (_lock)
        {
            if (_store is SchemaStore open)
                return open;
            using var cluster = settings.BootstrapServers is { } other
                ? new KafkaCluster(other, settings.ClientProperties)
                : new KafkaCluster($"{node.InProcessAddress}", node.ClientPropertiesOf(null));
            return (SchemaStore)(_store = new SchemaStore(cluster.Settings, new RegistryOptions(log)
            {
                Topic = settings.Topic,
                ReplicationFactor = settings.ReplicationFactor,
                Timeout = TimeSpan.FromMilliseconds(settings.TimeoutMs),
                Level = settings.Level,
                ValidatesNewSchemas = settings.ValidatesNewSchemas,
                IsModeMutable = settings.IsModeMutable,
                ClusterName = settings.ClusterName,
            }));
        }
    }
}
