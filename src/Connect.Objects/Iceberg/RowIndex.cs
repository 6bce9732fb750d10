using System.Runtime.InteropServices;
using Millrace.Connect.Io;
using Millrace.Connect.Objects.Columns;
using Millrace.Connect.Objects.Formats;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// Knows the file and position of each key's rows, so that an upsert can use position deletes, which all readers
/// understand. It learns only from committed snapshots, whoever wrote them. A key is 128 bits of a SHA-256.
/// </summary>
internal sealed class RowIndex(RowKeys keys, DigestStore store)
{
    /// <summary>The paths of each manifest's files.</summary>
    private readonly Dictionary<string, string[]> _manifests = [];

    /// <summary>The data files that each delete file has rows of.</summary>
    private readonly Dictionary<string, HashSet<string>> _deletes = [];
    private readonly Dictionary<string, IndexedFile> _files = [];
    private readonly Dictionary<int, IndexedFile> _numbered = [];

    /// <summary>The earlier rows of keys that have several, as in a table that was appended to.</summary>
    private readonly Dictionary<UInt128, List<Place>> _duplicates = [];
    private readonly JsonOutput _json = new();
    private DigestMap<Place> _rows = store.NewMap<Place>();
    private int _lastNumber;

    public long Count => _files.Values.Sum(file => file.Content.Rows - file.Deleted.Count);

    public Column KeyColumns => keys.Columns;

    public IEnumerable<IndexedFile> Files => _files.Values;

    public IEnumerable<UInt128> Keys => _rows.Entries().Select(row => row.Key).Where(key => Find(key).Any());

    /// <summary>A commit waits for the index, and keys on disk are slow, so they may take a quarter of the memory.
    /// </summary>
    public static DigestStore NewStoreForWriter()
    {
        const int BytesPerKey = 100;
        return new(int.CreateSaturating(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4 / BytesPerKey));
    }

    /// <inheritdoc cref="RowKeys.CellsOf"/>
    public UInt128 KeyOf(SinkRecord record) => Hash(keys.CellsOf(record));

    public bool IsKey(Column column) => Array.Exists(keys.Columns.Children, id => id.Id == column.Id);

    /// <summary>Whether the id columns have the same names and cells in another schema of the table.</summary>
    public bool IsFor(Table table) => keys.Columns.Children.All(id => table.Root.Children
        .Any(column => column.Id == id.Id && column.Name == id.Name && column.Type == id.Type));

    /// <summary>The live rows of a key, the newest first.</summary>
    public IEnumerable<(IndexedFile File, int Position)> Find(UInt128 hash) =>
        _rows.Find(hash) is not { } last ? []
        : (_duplicates.GetValueOrDefault(hash) ?? []).Prepend(last).Where(IsLive)
            .Select(row => (_numbered[row.File], row.Position));

    /// <summary>Returns the keys' space to the store. The index is not used afterwards.</summary>
    public void Clear() => _rows.Clear();

    /// <summary>Reads the files that are new. If deleted rows have returned, as by a rollback, it reads all.</summary>
    public async Task RefreshAsync(List<Value> manifests, TableFiles files, CancellationToken cancellation)
    {
        var (added, removed) = await ReadManifestsAsync(manifests, files, cancellation);
        var earlier = Remove(removed);
        var data = added.Where(file => file.Content == 0).Select(Register).ToList();
        var unsure = earlier.Keys.Concat(data).Select(file => file.Content.Path).ToHashSet();
        foreach (var path in _deletes.Where(known => known.Value.Overlaps(unsure)).Select(known => known.Key)
            .Concat(added.Where(file => file.Content == 1).Select(file => file.Path)).ToList())
        {
            var targets = _deletes[path] = [];
            await Manifests.ReadPositionsAsync(path, files, (target, position) =>
            {
                targets.Add(target);
                _files.GetValueOrDefault(target)?.Deleted.Add(position);
            }, cancellation);
        }
        if (earlier.Any(file => !file.Value.IsSubsetOf(file.Key.Deleted)))
        {
            Remove([.. _files.Keys, .. _deletes.Keys]);
            _manifests.Clear();
            await RefreshAsync(manifests, files, cancellation);
            return;
        }
        foreach (var file in data.Where(file => file.Deleted.Count < file.Content.Rows))
            await ParquetInput.ReadAsync(keys.Columns, await files.GetAsync(file.Content.Path, cancellation),
                (position, row) => Add(file, position, row), cancellation);

        // Deleted keys stay in the index until they are half of it.
        if (_rows.Count > 2 * Count)
            RemoveDeletedKeys();
    }

    /// <summary>Reads the columns of the keys' rows. Keys without a row are left out.</summary>
    public async Task<Dictionary<UInt128, Value>> ReadAsync(
        IEnumerable<UInt128> hashes, Column columns, TableFiles files, CancellationToken cancellation)
    {
        var rows = new Dictionary<UInt128, Value>();
        foreach (var same in hashes.Distinct().SelectMany(hash => Find(hash).Take(1).Select(row => (hash, row)))
            .GroupBy(found => found.row.File))
        {
            var wanted = same.ToDictionary(found => found.row.Position, found => found.hash);
            await ParquetInput.ReadAsync(columns, await files.GetAsync(same.Key.Content.Path, cancellation),
                (at, row) =>
            {
                if (wanted.TryGetValue(at, out var hash))
                    rows[hash] = row;
            }, cancellation);
        }
        return rows;
    }

    /// <summary>Returns the files that are new, and the paths of those that have left the table.</summary>
    private async Task<(List<ContentFile> Added, List<string> Removed)> ReadManifestsAsync(
        List<Value> manifests, TableFiles files, CancellationToken cancellation)
    {
        var gone = new HashSet<string>();
        foreach (var path in _manifests.Keys.Except(manifests.Select(Manifests.PathOf)).ToList())
        {
            gone.UnionWith(_manifests[path]);
            _manifests.Remove(path);
        }
        var added = new List<ContentFile>();
        foreach (var manifest in manifests.Where(manifest => !_manifests.ContainsKey(Manifests.PathOf(manifest))))
        {
            var listed = Manifests.Read(manifest, await files.GetAsync(Manifests.PathOf(manifest), cancellation));
            _manifests[Manifests.PathOf(manifest)] = [.. listed.Select(file => file.Path)];
            added.AddRange(listed.Where(file => !gone.Remove(file.Path)));
        }
        if (added.Find(file => file.Content == 2 || file.Format != "PARQUET") is { } foreign)
            throw new ConnectorException($"{foreign.Path} holds equality deletes or is not Parquet, so an upsert "
                + "cannot find its rows", "compact the table to Parquet");
        return (added, [.. gone]);
    }

    /// <summary>Forgets files. Returns the data files that have lost a delete file, with their earlier deletes.
    /// </summary>
    private Dictionary<IndexedFile, HashSet<int>> Remove(List<string> paths)
    {
        var targets = new HashSet<string>();
        foreach (var path in paths)
        {
            if (_files.Remove(path, out var file))
                _numbered.Remove(file.Number);
            if (_deletes.Remove(path, out var some))
                targets.UnionWith(some);
        }
        var earlier = targets.Where(_files.ContainsKey).Select(path => _files[path])
            .ToDictionary(file => file, file => file.Deleted);
        foreach (var file in earlier.Keys)
            file.Deleted = [];
        return earlier;
    }

    private void Add(IndexedFile file, int position, Value row)
    {
        if (file.Deleted.Contains(position))
            return;
        var hash = Hash(row);
        if (_rows.Find(hash) is { } earlier && IsLive(earlier))
            (CollectionsMarshal.GetValueRefOrAddDefault(_duplicates, hash, out _) ??= []).Add(earlier);
        _rows.Set(hash, new Place(file.Number, position));
    }

    private void RemoveDeletedKeys()
    {
        var live = store.NewMap<Place>();
        foreach (var (hash, place) in _rows.Entries())
        {
            if (Find(hash).Any())
                live.Set(hash, place);
            else
                _duplicates.Remove(hash);
        }
        _rows.Clear();
        _rows = live;
    }

    private IndexedFile Register(ContentFile content)
    {
        var file = new IndexedFile(++_lastNumber, content with { Entry = default });
        return _files[content.Path] = _numbered[file.Number] = file;
    }

    private bool IsLive(Place row) =>
        _numbered.TryGetValue(row.File, out var file) && !file.Deleted.Contains(row.Position);

    private UInt128 Hash(Value cells)
    {
        _json.Clear();
        cells.WriteJson(_json);
        return DigestStore.DigestOf(_json.Written);
    }

    private readonly record struct Place(int File, int Position);
}

/// <summary>A data file with the positions of its deleted rows.</summary>
internal sealed class IndexedFile(int number, ContentFile content)
{
    public int Number => number;

    public ContentFile Content => content;

    public HashSet<int> Deleted { get; set; } = [];
}
