using Millrace.Client.Routing;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Queries;

namespace Millrace.Streams.Sources;

/// <summary>What the sources of a node get from its engine.</summary>
/// <param name="Server">A client with the server's own permissions.</param>
internal sealed record SourceServices(SqlHost Host, RequestRouter Server, CatalogTopic Catalog)
{
    /// <summary>Waits until a source's store has what its database has committed, or returns why it cannot.</summary>
    public required Func<CatalogEntry, CancellationToken, Task<string?>> AwaitDatabase { get; init; }

    /// <summary>Stops the views over topics that the catalog no longer wants.</summary>
    public required Func<Task> Reconcile { get; init; }

    /// <summary>Changes the catalog unless the source has been dropped. It blocks.</summary>
    public Catalog Change(CatalogEntry source, Func<Catalog, Catalog> change, CancellationToken cancellation) =>
        Catalog.ChangeAsync(latest => Task.FromResult(change(Require(source, latest))), cancellation)
            .GetAwaiter().GetResult();

    /// <summary>Returns a catalog with every change that was complete before the call. It blocks.</summary>
    public Catalog Latest(CatalogEntry source, CancellationToken cancellation) => Require(
        source, Host.NodeId is null ? Catalog.Current : Catalog.RefreshAsync(cancellation).GetAwaiter().GetResult());

    private static Catalog Require(CatalogEntry source, Catalog catalog) =>
        catalog.Entries.GetValueOrDefault(source.Name)?.Id == source.Id ? catalog
            : throw new IOException("the source has been dropped");
}
