using System.Buffers;
using Millrace.Schemas.Json;

namespace Millrace.Schemas.Journal;

/// <summary>
/// How a cell holds its value. A literal is the value as an event has it. The numbers are stored, in three bits.
/// </summary>
internal enum CellKind
{
    Null = 0,
    Literal = 1,

    /// <summary>The source's text, which is also the literal.</summary>
    Digits = 2,

    /// <summary>The UTF-8 of a string, without escapes.</summary>
    String = 3,

    /// <summary>Bytes in PostgreSQL's text form: \x and hexadecimal digits.</summary>
    Hex = 4,

    /// <summary>A <see cref="String"/> cell with the source's text, and then the literal.</summary>
    TextAndLiteral = 5,

    /// <summary>A large value that an update lacks. The cell has the literal of its placeholder.</summary>
    Unchanged = 6,

    /// <summary>A cell for each field of a row.</summary>
    Row = 7,
}

/// <summary>One value of a stored row: a varint of its length and kind, and then its bytes.</summary>
internal readonly record struct Cell(CellKind Kind, ReadOnlyMemory<byte> Bytes)
{
    private const int KindBits = 3;
    private const int MaxHeadBytes = 5;

    public bool HasText => Kind is CellKind.Digits or CellKind.String or CellKind.Hex or CellKind.TextAndLiteral;

    /// <summary>The source's text of a cell that <see cref="HasText"/>.</summary>
    public ReadOnlyMemory<byte> Text
    {
        get
        {
            var rest = Bytes;
            return Kind == CellKind.TextAndLiteral ? Take(ref rest).Bytes : rest;
        }
    }

    /// <summary>The literal of a cell that stores one.</summary>
    public ReadOnlyMemory<byte> Literal
    {
        get
        {
            var rest = Bytes;
            if (Kind == CellKind.TextAndLiteral)
                Take(ref rest);
            return rest;
        }
    }

    /// <summary>Removes the first of some cells, and returns it.</summary>
    /// <exception cref="FormatException">The bytes end within it.</exception>
    public static Cell Take(ref ReadOnlyMemory<byte> cells)
    {
        var span = cells.Span;
        var head = 0L;
        for (var at = 0; at < MaxHeadBytes && at < span.Length; at++)
        {
            head |= (long)(span[at] & 0x7f) << (7 * at);
            if (span[at] >= 0x80)
                continue;
            var length = head >> KindBits;
            if (length >= span.Length - at)
                break;
            var cell = new Cell((CellKind)(head & ((1 << KindBits) - 1)), cells.Slice(at + 1, (int)length));
            cells = cells[(at + 1 + (int)length)..];
            return cell;
        }
        throw new FormatException("a cell of a stored row is truncated");
    }

    public static void Write(CellKind kind, ReadOnlySpan<byte> bytes, JsonOutput output)
    {
        output.Raw(HeadOf(kind, bytes.Length, stackalloc byte[MaxHeadBytes]));
        output.Raw(bytes);
    }

    /// <summary>Begins a cell whose bytes the caller writes, and returns its place for <see cref="End"/>.</summary>
    public static int Begin(JsonOutput output)
    {
        output.Raw((byte)0);
        return output.Length - 1;
    }

    public static void End(int place, CellKind kind, JsonOutput output)
    {
        var length = output.Length - place - 1;
        var head = HeadOf(kind, length, stackalloc byte[MaxHeadBytes]);
        output.Raw(head[1..]); // Makes room for a head of several bytes.
        var cell = output.Since(place).AsSpan();
        if (head.Length > 1)
            cell.Slice(1, length).CopyTo(cell[head.Length..]);
        head.CopyTo(cell);
    }

    /// <summary>Decodes a <see cref="CellKind.Hex"/>.</summary>
    /// <exception cref="FormatException">The text has another form.</exception>
    public byte[] FromHex()
    {
        var digits = Bytes.Span is [(byte)'\\', (byte)'x', .. var rest] ? rest : "?"u8;
        var bytes = GC.AllocateUninitializedArray<byte>(digits.Length / 2);
        return Convert.FromHexString(digits, bytes, out _, out _) == OperationStatus.Done ? bytes
            : throw new FormatException("the bytes of a stored row are not in hexadecimal form");
    }

    private static Span<byte> HeadOf(CellKind kind, int length, Span<byte> buffer)
    {
        var head = ((long)length << KindBits) | (long)kind;
        var count = 0;
        for (; head >= 0x80; head >>= 7)
            buffer[count++] = (byte)(head | 0x80);
        buffer[count] = (byte)head;
        return buffer[..(count + 1)];
    }
}
