using Aspire.Hosting.ApplicationModel;

namespace Millrace.Aspire;

/// <summary>A Millrace server that the app host runs as a process. Its connection string is Kafka's address.</summary>
public sealed class MillraceResource : ExecutableResource, IResourceWithConnectionString
{
    internal MillraceResource(string name, string workingDirectory)
        : base(name, "millrace", workingDirectory)
    {
    }

    /// <summary>The port for Kafka's clients.</summary>
    public EndpointReference KafkaEndpoint => field ??= new(this, "kafka");

    /// <summary>The port of the REST API, the schema registry and the console.</summary>
    public EndpointReference HttpEndpoint => field ??= new(this, "http");

    /// <summary>The port for PostgreSQL's clients.</summary>
    public EndpointReference SqlEndpoint => field ??= new(this, "sql");

    /// <summary>The value of a client's <c>bootstrap.servers</c>.</summary>
    public ReferenceExpression ConnectionStringExpression => AddressOf(KafkaEndpoint);

    /// <summary>The connection string with which Npgsql reads views.</summary>
    public ReferenceExpression SqlConnectionString =>
        ReferenceExpression.Create($"Host={AddressOf(SqlEndpoint)};Username=millrace;Database=millrace");

    /// <summary>A client would try ::1 first for localhost.</summary>
    private static ReferenceExpression AddressOf(EndpointReference endpoint) => ReferenceExpression.Create(
        $"{endpoint.Property(EndpointProperty.IPV4Host)}:{endpoint.Property(EndpointProperty.Port)}");
}
