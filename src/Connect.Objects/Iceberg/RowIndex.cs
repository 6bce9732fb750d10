using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using Millrace.Connect.Objects.Columns;
using Millrace.Connect.Objects.Formats;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// Knows the file and position of each key's rows, so that an upsert can use position deletes, which all readers
/// understand. It learns only from committed snapshots, whoever wrote them. A key is 128 bits of a SHA-256.
/// </summary>
/// <param name="key">A struct of the id columns.</param>
internal sealed class RowIndex(Column key, Cells converter)
{
    private readonly HashSet<string> _manifests = [];
    private readonly Dictionary<string, IndexedFile> _files = [];
    private readonly Dictionary<UInt128, (IndexedFile File, int Position)> _rows = [];

    /// <summary>The earlier rows of keys that have several, as in a table that was appended to.</summary>
    private readonly Dictionary<UInt128, List<(IndexedFile File, int Position)>> _duplicates = [];
    private readonly JsonOutput _json = new();

    public long Count => _files.Values.Sum(file => file.Content.Rows - file.Deleted.Count);

    /// <summary>
    /// Chooses the id columns: the configured ones, else the table's, else the fields of a record's key.
    /// </summary>
    public static RowIndex Of(Table table, IReadOnlyList<string> configured, SinkRecord record, Cells? cells = null)
    {
        var names = configured.Count > 0 ? configured
            : table.IdentifierIds.Any() ? table.IdentifierIds.Select(id => table.Root.All.First(c => c.Id == id).Name)
            : record.Key.Struct?.Schema.Fields!.Select(field => field.Name) ?? [];
        var ids = configured.Count > 0 ? [] : table.IdentifierIds.ToList();
        var places = names.Select(name => table.Root.IndexOf(name)).ToList();
        Column[] columns = [.. table.Root.Children.Where((c, i) => places.Contains(i) && c.Children.Length == 0
            && (ids.Count == 0 || ids.Contains(c.Id))).Select(c => c with { IsRequired = true })];
        return columns.Length > 0 && columns.Length == places.Count
            ? new(table.Root with { Children = columns }, cells ?? Cells.Exact)
            : throw new ConnectorException($"an upsert needs id columns at the top level of table {table.Name}",
                "set iceberg.tables.default-id-columns to columns of the table");
    }

    /// <exception cref="FieldException">The record lacks an id column.</exception>
    public UInt128 KeyOf(SinkRecord record) => Hash(Value.OfItems([.. key.Children.Select(column =>
    {
        // An update lacks an unchanged large key in its row, but not in its key.
        var (schema, value) = new[] { record.Row, record.Key.Struct, record.Before }
            .Select(owner => owner.Find(column.Name) ?? InAnyCase(owner, column) ?? default)
            .FirstOrDefault(found => !found.Value.IsNull && !found.Value.IsUnchanged);
        return value.IsNull && key.Children.Length == 1 && record is { Row: null, Key.Struct: null }
            ? converter.Of(column, record.KeySchema, record.Key) : converter.Of(column, schema, value);
    })]));

    /// <summary>Whether the id columns have the same names and cells in another schema of the table.</summary>
    public bool IsFor(Table table) => key.Children.All(id => table.Root.Children
        .Any(column => column.Id == id.Id && column.Name == id.Name && column.Type == id.Type));

    /// <summary>The live rows of a key, the newest first.</summary>
    public IEnumerable<(IndexedFile File, int Position)> Find(UInt128 hash) =>
        !_rows.TryGetValue(hash, out var last) ? []
        : (_duplicates.GetValueOrDefault(hash) ?? []).Prepend(last)
            .Where(row => !row.File.Deleted.Contains(row.Position));

    /// <summary>Reads the manifests that are new. After a compaction, which removes some, it reads all.</summary>
    public async Task RefreshAsync(List<Value> manifests, TableFiles files, CancellationToken cancellation)
    {
        if (!_manifests.IsSubsetOf(manifests.Select(Manifests.PathOf)))
        {
            _manifests.Clear();
            _files.Clear();
            _rows.Clear();
            _duplicates.Clear();
        }
        var added = new List<ContentFile>();
        foreach (var manifest in manifests.Where(manifest => _manifests.Add(Manifests.PathOf(manifest))))
            added.AddRange(Manifests.Read(manifest, await files.GetAsync(Manifests.PathOf(manifest), cancellation)));
        if (added.Find(file => file.Content == 2 || file.Format != "PARQUET") is { } foreign)
            throw new ConnectorException($"{foreign.Path} holds equality deletes or is not Parquet, so an upsert "
                + "cannot find its rows", "compact the table to Parquet");
        var data = added.Where(file => file.Content == 0).Select(file => _files[file.Path] = new(file)).ToList();
        foreach (var deletes in added.Where(file => file.Content == 1))
            await ParquetInput.ReadAsync(Manifests.Positions, await files.GetAsync(deletes.Path, cancellation),
                (_, row) =>
                    _files.GetValueOrDefault(row.At(0).Text!)?.Deleted.Add((int)row.At(1).AsInt64), cancellation);
        foreach (var file in data.Where(file => file.Deleted.Count < file.Content.Rows))
            await ParquetInput.ReadAsync(key, await files.GetAsync(file.Content.Path, cancellation),
                (position, row) => Add(file, position, row), cancellation);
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

    private (Schema Schema, Value Value)? InAnyCase(Struct? owner, Column column) => !key.IgnoresCase ? null
        : owner?.Schema.Fields!.FirstOrDefault(f => f.Name.Equals(column.Name, StringComparison.OrdinalIgnoreCase))
            is { } field ? owner.Find(field.Name) : null;

    private void Add(IndexedFile file, int position, Value row)
    {
        if (file.Deleted.Contains(position))
            return;
        var hash = Hash(row);
        ref var place = ref CollectionsMarshal.GetValueRefOrAddDefault(_rows, hash, out var isKnown);
        if (isKnown && !place.File.Deleted.Contains(place.Position))
            (CollectionsMarshal.GetValueRefOrAddDefault(_duplicates, hash, out _) ??= []).Add(place);
        place = (file, position);
    }

    private UInt128 Hash(Value cells)
    {
        Span<byte> digest = stackalloc byte[SHA256.HashSizeInBytes];
        _json.Clear();
        cells.WriteJson(_json);
        SHA256.HashData(_json.Written, digest);
        return BinaryPrimitives.ReadUInt128LittleEndian(digest);
    }
}

/// <summary>A data file with the positions of its deleted rows.</summary>
internal sealed class IndexedFile(ContentFile content)
{
    public ContentFile Content => content;

    public HashSet<int> Deleted { get; } = [];
}
