using Millrace.Schemas.Data;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// One attempt to merge a table's small manifests, data files and delete files, in a snapshot that changes no row.
/// A data file is merged only with files that together are half its size, so a row is rewritten a few times in its
/// life, and not at each compaction.
/// </summary>
internal sealed class Compaction(Table table, TableFiles files, TableContent content, CancellationToken cancellation)
{
    /// <summary>Files below this size are merged whatever the size of the others.</summary>
    private const long TinyBytes = 1 << 20;

    /// <summary>The rows of a new file are in memory, which these two bound.</summary>
    private const long MaxBytes = 32 << 20;
    private const long MaxCells = 4_000_000;

    /// <summary>The task writes no records meanwhile, so later partitions wait for the next compaction.</summary>
    private const long MaxBytesOfAllPartitions = 256 << 20;

    /// <summary>A file is rewritten once one of this many of its rows is deleted.</summary>
    private const int DeletedShare = 3;
    private readonly Snapshot _snapshot = new(table, files, cancellation);
    private readonly long _maxRows = MaxCells / table.Root.All.Count();
    private readonly List<ContentFile> _removed = [];
    private readonly List<ContentFile> _added = [];

    /// <summary>Returns false if another commit has won.</summary>
    public async Task<bool> CommitAsync(RestCatalog catalog)
    {
        var partitions =
            content.Files.Where(file => file.SpecId == table.DefaultSpecId).GroupBy(file => file.Partition);
        foreach (var partition in content.HasKnownDeletes ? partitions : [])
        {
            if (_removed.Sum(file => file.Bytes) < MaxBytesOfAllPartitions)
                await CompactAsync(partition.Key, [.. partition]);
        }
        return (_removed.Count == 0 && content.Mergeable <= 2)
            || await _snapshot.CommitAsync(catalog, content.Replace(_removed, _added));
    }

    private async Task CompactAsync(Value partition, List<ContentFile> all)
    {
        var data = all.FindAll(file => file.Content == 0);
        var deletes = all.FindAll(file => file.Content == 1);
        var candidates = data.Where(content.CanRemove).OrderBy(file => file.Bytes).ToList();
        var isScattered = deletes.Count > data.Count;
        if (deletes.Sum(file => file.Rows) > MaxCells || (!isScattered && Choose(candidates, []).Count == 0))
            return;
        var deleted = await content.ReadDeletesAsync(deletes, cancellation);
        var rows = new List<Value>();
        foreach (var file in Choose(candidates, deleted))
        {
            if (await content.ReadRowsAsync(file, deleted.GetValueOrDefault(file.Path), cancellation) is not { } live)
                continue;
            rows.AddRange(live);
            data.Remove(file);
            _removed.Add(file);
        }
        if (rows.Count > 0)
            _added.Add(await _snapshot.WriteAsync(0, table.DefaultSpecId, partition, table.Root, rows));
        _removed.AddRange(deletes);
        _added.AddRange(await _snapshot.WriteDeletesAsync(data.SelectMany(
            file => (deleted.GetValueOrDefault(file.Path) ?? []).Select(position => (file, position)))));
    }

    /// <param name="candidates">The smallest first.</param>
    private List<ContentFile> Choose(List<ContentFile> candidates, Dictionary<string, HashSet<int>> deleted)
    {
        var chosen = new List<ContentFile>();
        long bytes = 0;
        long rows = 0;
        foreach (var file in candidates)
        {
            var isSmall = chosen.Count == 0 || file.Bytes <= Math.Max(TinyBytes, 2 * bytes);
            if ((!isSmall && !IsSparse(file)) || bytes + file.Bytes > MaxBytes || rows + file.Rows > _maxRows)
                continue;
            chosen.Add(file);
            bytes += file.Bytes;
            rows += file.Rows;
        }
        return chosen is [var only] && !IsSparse(only) ? [] : chosen;

        bool IsSparse(ContentFile file) => deleted.GetValueOrDefault(file.Path)?.Count * DeletedShare >= file.Rows;
    }
}
