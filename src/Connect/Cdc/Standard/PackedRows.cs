using System.Buffers;
using System.Buffers.Binary;

namespace Millrace.Connect.Cdc.Standard;

/// <summary>
/// The rows of a standard view's blocks. A row is its number of values, and then each value's length and bytes. A value
/// without bytes has the complement of its kind as its length.
/// </summary>
internal static class PackedRows
{
    public static void Write(Row row, ArrayBufferWriter<byte> block)
    {
        WriteNumber(row.Count, block);
        for (var column = 0; column < row.Count; column++)
        {
            var kind = row.Kind(column);
            var text = kind == ValueKind.Text ? row.Text(column) : default;
            WriteNumber(kind == ValueKind.Text ? text.Length : ~(int)kind, block);
            block.Write(text);
        }
    }

    /// <summary>Makes a row refer to the values of the first packed row, and returns the bytes after that.</summary>
    public static ReadOnlyMemory<byte> Read(ReadOnlyMemory<byte> rows, Row row)
    {
        row.Reset(rows);
        var bytes = rows.Span;
        var at = sizeof(int);
        for (var left = BinaryPrimitives.ReadInt32LittleEndian(bytes); left > 0; left--)
        {
            var length = BinaryPrimitives.ReadInt32LittleEndian(bytes[at..]);
            at += sizeof(int);
            if (length < 0)
                row.Add((ValueKind)~length);
            else
                row.Add(ValueKind.Text, at, length);
            at += Math.Max(length, 0);
        }
        return rows[at..];
    }

    private static void WriteNumber(int number, ArrayBufferWriter<byte> block)
    {
        BinaryPrimitives.WriteInt32LittleEndian(block.GetSpan(sizeof(int)), number);
        block.Advance(sizeof(int));
    }
}
