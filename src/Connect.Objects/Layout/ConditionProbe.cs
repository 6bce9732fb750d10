using Millrace.ObjectStores;

namespace Millrace.Connect.Objects.Layout;

/// <summary>Tries the conditional writes by which a task fences its predecessor.</summary>
internal static class ConditionProbe
{
    private const string Remedy = "use a store, or a version of it, that supports If-Match and If-None-Match on PUT";

    /// <exception cref="ConnectorException">The store ignores a condition, or refuses one that holds.</exception>
    public static async Task RunAsync(IObjectStore store, string root, CancellationToken cancellation)
    {
        var key = $"{root}_millrace/probe+{Guid.NewGuid():N}";
        var first = await store.ReplaceAsync(key, [1], version: null, cancellation);
        var acceptsCurrent = first is not null && await IsWrittenAsync(2, first);
        var acceptsStale = await IsWrittenAsync(3, first) || await IsWrittenAsync(4, version: null);
        await store.DeleteAsync(key, cancellation);
        if (!acceptsCurrent)
            throw new ConnectorException("the store refuses a conditional write whose condition holds", Remedy);
        if (acceptsStale)
            throw new ConnectorException("the store ignores conditional writes, so records could be repeated", Remedy);

        async Task<bool> IsWrittenAsync(byte content, string? version) =>
            await store.ReplaceAsync(key, [content], version, cancellation) is not null;
    }
}
