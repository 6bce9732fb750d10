using Millrace.Base;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>Compacts a table and expires its snapshots after commits. A failure does not stop the task.</summary>
internal sealed class Maintenance(string name, string branch, RestCatalog catalog, Action<Notice> log)
{
    /// <summary>A table is compacted when a commit finds this many small manifests.</summary>
    private const int SmallManifests = 4;

    /// <summary>The commits after a failure that have no maintenance.</summary>
    private const int CommitsAfterFailure = 20;
    private int _skipped;

    /// <param name="parent">The table before the commit.</param>
    /// <param name="manifests">The manifests that the commit has kept.</param>
    public async Task RunAsync(Table parent, List<Value> manifests, CancellationToken cancellation)
    {
        if (_skipped-- > 0)
            return;
        _skipped = 0;
        try
        {
            if (manifests.Count(manifest => Manifests.IsSmall(parent, manifest)) >= SmallManifests
                && await catalog.LoadAsync(name, branch, cancellation) is { } table)
                await CompactAsync(table, cancellation);
            if (new Expiry(parent).IsDue && await catalog.LoadAsync(name, branch, cancellation) is { } current
                && new Expiry(current) is { IsDue: true } expiry)
                await expiry.CommitAsync(catalog, cancellation);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested)
        {
            _skipped = CommitsAfterFailure;
            log($"cannot maintain table {name.As("table")}: {e.Message.As("reason")}. Its rows are still written; "
                + $"if another engine maintains it, set iceberg.tables.maintenance-enabled=false");
        }
    }

    private async Task CompactAsync(Table table, CancellationToken cancellation)
    {
        using var files = new TableFiles(catalog, table);
        var content = await TableContent.ReadAsync(table, files, cancellation);
        if (!await new Compaction(table, files, content, cancellation).CommitAsync(catalog))
            await files.DeleteWrittenAsync(cancellation);
    }
}
