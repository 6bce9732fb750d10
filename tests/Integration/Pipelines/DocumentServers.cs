using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>A MongoDB and a Millrace, which the first test of a class starts.</summary>
public sealed class DocumentServers : IAsyncDisposable
{
    internal MongoTarget? Mongo { get; set; }

    internal MillraceServer? Server { get; set; }

    public async ValueTask DisposeAsync()
    {
        if (Server is not null)
            await Server.DisposeAsync();
        if (Mongo is not null)
            await Mongo.DisposeAsync();
    }
}
