using System.Buffers.Binary;
using Millrace.Connect.ClickHouse.Sessions;
using Millrace.Connect.ClickHouse.Types;
using Millrace.Schemas.Data;
using static Millrace.Connect.ClickHouse.Sessions.SqlText;

namespace Millrace.Connect.ClickHouse.Writing;

/// <summary>The last version of a key.</summary>
/// <param name="Cells">Null if they were not read.</param>
internal sealed record StoredRow(long Version, bool IsDeleted, ArraySegment<byte>[]? Cells)
{
    /// <summary>Reads the rows of some keys, also the deleted ones, which FINAL would hide.</summary>
    /// <param name="maxBytes">A larger result fails with <see cref="ServerError.LargeResult"/>; 0 for no limit.</param>
    public static async Task<Dictionary<Value, StoredRow>> ReadAsync(Session session, RowEncoder encoder,
        HashSet<Value> keys, bool withCells, int maxBytes, CancellationToken cancellation)
    {
        var (table, rows) = (encoder.Table, new Dictionary<Value, StoredRow>());
        if (keys.Count == 0)
            return rows;
        var (version, deleted) = (Quoted(table.Columns[table.Version].Name), Quoted(table.Columns[table.Deleted].Name));
        var values = table.Columns.Where(_ => withCells)
            .Select(column => column.IsStored ? $", formatRow('RowBinary', {Quoted(column.Name)})" : ", ''");
        ArraySegment<byte> input = await session.RunAsync($"""
            SELECT formatRow('RowBinary', {encoder.KeyColumns}), {Versions.OfRecord(version)}, {deleted}
                {string.Concat(values)}
            FROM {session.Qualified(table.Name)} WHERE {encoder.HasKeyIn(keys)}
            ORDER BY {version} DESC LIMIT 1 BY {encoder.KeyColumns}
            SETTINGS max_result_bytes = {maxBytes}, result_overflow_mode = 'throw' FORMAT RowBinary
            """, cancellation);
        while (input.Count > 0)
        {
            var key = Value.OfBytes(RowBinary.TakeSized(ref input));
            var row = rows[key] = new StoredRow(
                BinaryPrimitives.ReadInt64LittleEndian(RowBinary.Take(ref input, sizeof(long))),
                RowBinary.Take(ref input, 1)[0] != 0,
                withCells ? encoder.NewCells() : null);
            for (var i = 0; i < row.Cells?.Length; i++)
                row.Cells[i] = RowBinary.TakeSized(ref input);
        }
        return rows;
    }
}
