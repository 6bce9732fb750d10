using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Millrace.Aspire;

/// <summary>Adds Millrace to an app host.</summary>
public static class MillraceBuilderExtensions
{
    /// <summary>The defaults are pinned, so that an update of the tool does not change an application.</summary>
    private const string Compatibility = "0.7";

    /// <summary>Runs <c>millrace server</c> from the PATH. <c>WithCommand</c> names another program.</summary>
    /// <param name="builder">The app host.</param>
    /// <param name="name">The name of the resource and of its connection string.</param>
    /// <param name="dataDirectory">Keeps the data between runs, relative to the app host's directory. By default each
    /// run starts empty, and deletes its streams and its data at the end.</param>
    public static IResourceBuilder<MillraceResource> AddMillrace(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, string? dataDirectory = null)
    {
        var server = new MillraceResource(name, builder.AppHostDirectory);
        var data = new DataDirectory(dataDirectory, builder.AppHostDirectory);
        builder.Eventing.Subscribe<BeforeStartEvent>((start, _) =>
        {
            var lifetime = start.Services.GetRequiredService<IHostApplicationLifetime>();
            lifetime.ApplicationStopped.Register(data.DeleteIfTemporary);
            return Task.CompletedTask;
        });
        return builder.AddResource(server)
            .WithAnnotation(data)
            .WithEndpoint(name: server.KafkaEndpoint.EndpointName, scheme: "tcp")
            .WithEndpoint(name: server.SqlEndpoint.EndpointName, scheme: "tcp")
            .WithHttpEndpoint(name: server.HttpEndpoint.EndpointName)
            .WithArgs(
                "server", "--data", data.Path, "--compatibility", Compatibility,
                "--kafka", ListenerOf(server.KafkaEndpoint),
                "--http", ListenerOf(server.HttpEndpoint),
                "--sql", ListenerOf(server.SqlEndpoint),
                "--set", ReferenceExpression.Create(
                    $"advertised.listeners=PLAINTEXT://{server.ConnectionStringExpression}"))
            .WithHttpHealthCheck("/readyz", endpointName: server.HttpEndpoint.EndpointName)
            .WithUrlForEndpoint(server.HttpEndpoint.EndpointName, _ => new() { Url = "/ui", DisplayText = "Console" })
            .ExcludeFromManifest();
    }

    /// <summary>
    /// Publishes a database's rows and changes, as <c>millrace stream</c> does, in the topics NAME.SCHEMA.TABLE, where
    /// NAME is that of the database's resource. A resource that waits for the server also waits for those topics.
    /// </summary>
    /// <param name="builder">The server.</param>
    /// <param name="database">A database of <c>AddPostgres</c>, whose server gets <c>wal_level=logical</c>, or any
    /// resource with a connection string that <c>millrace stream</c> takes.</param>
    public static IResourceBuilder<MillraceResource> WithStream(
        this IResourceBuilder<MillraceResource> builder, IResourceBuilder<IResourceWithConnectionString> database)
    {
        if (database.Resource is PostgresDatabaseResource { Parent: var postgres })
            builder.ApplicationBuilder.CreateResourceBuilder(postgres).WithArgs("-c", "wal_level=logical");
        builder.ApplicationBuilder.Services.AddHttpClient();
        var stream = new DatabaseStream(builder.Resource, database.Resource);
        return builder.WaitFor(database)
            .OnResourceReady((_, ready, cancellation) => stream.StartAsync(ready.Services, cancellation));
    }

    /// <summary>Aspire's proxy has the endpoint's own port, and forwards to this one.</summary>
    private static ReferenceExpression ListenerOf(EndpointReference endpoint) =>
        ReferenceExpression.Create($"127.0.0.1:{endpoint.Property(EndpointProperty.TargetPort)}");
}
