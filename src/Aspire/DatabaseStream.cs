using System.Text.Json.Nodes;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Millrace.Aspire;

/// <summary>A database's stream, which is created and deleted through the server's REST API.</summary>
internal sealed class DatabaseStream(MillraceResource server, IResourceWithConnectionString database)
{
    private static readonly TimeSpan DeleteTimeout = TimeSpan.FromSeconds(20);

    private bool _isDeletedAtStop;

    private string Name => database.Name;

    /// <summary>Creates the stream unless it exists, and waits until its topics have the rows.</summary>
    /// <exception cref="DistributedApplicationException">The server refuses it, or it has failed.</exception>
    public async Task StartAsync(IServiceProvider services, CancellationToken cancellation)
    {
        var log = services.GetRequiredService<ResourceLoggerService>().GetLogger(server);
        using var http = NewClient(services, Timeout.InfiniteTimeSpan);
        var source = await database.GetConnectionStringAsync(cancellation);
        using var created =
            await http.PostAsJsonAsync("pipelines", new { name = Name, source, target = "topics" }, cancellation);
        if (!created.IsSuccessStatusCode)
            throw Failure(log, await created.Content.ReadAsStringAsync(cancellation));

        // Without its data directory, nothing would ever read or drop the stream's replication slot.
        if (server.Annotations.OfType<DataDirectory>().Single().IsTemporary && !_isDeletedAtStop)
        {
            _isDeletedAtStop = true;
            services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping
                .Register(() => Delete(services, log));
        }

        var status = await http.GetFromJsonAsync<JsonObject>($"pipelines/{Name}?wait=true", cancellation);
        if ((string?)status?["state"] is not ("following" or "paused"))
            throw Failure(log, $"it is {status?["state"]}: {status?["problem"]}");
    }

    private void Delete(IServiceProvider services, ILogger log)
    {
        using var http = NewClient(services, DeleteTimeout);
        try
        {
            using var request = new HttpRequestMessage(HttpMethod.Delete, $"pipelines/{Name}");
            http.Send(request).EnsureSuccessStatusCode().Dispose();
        }
        catch (Exception failure) when (failure is HttpRequestException or OperationCanceledException)
        {
            log.LogWarning("Cannot delete the stream {Stream}: {Reason} Drop its replication slot in the database.",
                Name, failure.Message);
        }
    }

    private DistributedApplicationException Failure(ILogger log, string reason)
    {
        log.LogError("Cannot stream the database {Database}: {Reason}", Name, reason);
        return new($"{server.Name} cannot stream the database {Name}: {reason}");
    }

    private HttpClient NewClient(IServiceProvider services, TimeSpan timeout)
    {
        var http = services.GetRequiredService<IHttpClientFactory>().CreateClient();
        http.BaseAddress = new Uri(server.HttpEndpoint.Url);
        http.Timeout = timeout;
        return http;
    }
}
