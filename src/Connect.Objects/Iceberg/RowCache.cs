using Millrace.Connect.Objects.Formats;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// The recently read rows of data files. Rows are mostly requested in the order of their files, a few at a time, and
/// each read decodes a whole file. Owned by one task.
/// </summary>
internal sealed class RowCache
{
    private const int MaxBytes = 32 << 20, MaxPartBytes = 24 << 20;
    private const int BytesPerCell = 40;

    /// <summary>The least recently used file comes first.</summary>
    private readonly OrderedDictionary<(string Path, int SchemaId), Part> _parts = [];

    /// <summary>Returns the rows at these positions, and some of those that follow.</summary>
    public async Task<Dictionary<int, Value>> ReadAsync(
        Table table, TableFiles files, string path, HashSet<int> positions, CancellationToken cancellation)
    {
        if (!_parts.Remove((path, table.SchemaId), out var part) || !positions.All(part.Rows.ContainsKey))
        {
            var (rows, bytes, first) = (new Dictionary<int, Value>(), 0L, positions.Min());
            await ParquetInput.ReadAsync(table.Root, await files.GetAsync(path, cancellation), (at, row) =>
            {
                if (!positions.Contains(at) && (at < first || bytes > MaxPartBytes))
                    return;
                rows[at] = row;
                bytes += BytesOf(row);
            }, cancellation);
            part = new Part(rows, bytes);
        }
        while (_parts.Count > 0 && _parts.Values.Sum(kept => kept.Bytes) + part.Bytes > MaxBytes)
            _parts.RemoveAt(0);
        _parts[(path, table.SchemaId)] = part;
        return part.Rows;
    }

    private static long BytesOf(Value cell) => BytesPerCell + cell.Kind switch
    {
        DataKind.String => cell.Utf8.Length,
        DataKind.Bytes => cell.AsBytes.Length,
        DataKind.Array => cell.Items.Sum(BytesOf),
        _ => 0,
    };

    private sealed record Part(Dictionary<int, Value> Rows, long Bytes);
}
