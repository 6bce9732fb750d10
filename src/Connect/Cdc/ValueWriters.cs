using System.Buffers;
using System.Text;
using Millrace.Protocol.Records;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc;

/// <summary>
/// The writers that a journal's readers know too. <see cref="RowCells"/> recognises them, and stores their values
/// without converting them.
/// </summary>
internal static class ValueWriters
{
    /// <summary>For a number whose text is its JSON.</summary>
    public static readonly ValueWriter Digits = (text, output) => output.Raw(text);

    /// <summary>For text in UTF-8.</summary>
    public static readonly ValueWriter String = (text, output) => output.String(text);

    /// <summary>For PostgreSQL's bytea.</summary>
    public static readonly ValueWriter HexAsBase64 = WriteHexAsBase64;

    /// <summary>Decodes PostgreSQL's bytea, and returns the number of its bytes.</summary>
    public static int FromHex(ReadOnlySpan<byte> text, Span<byte> bytes)
    {
        if (text is not [(byte)'\\', (byte)'x', .. var digits]
            || Convert.FromHexString(digits, bytes, out _, out var written) != OperationStatus.Done)
            throw new FormatException("bytea is not in hexadecimal form: " + Encoding.ASCII.GetString(text[..2]));
        return written;
    }

    private static void WriteHexAsBase64(ReadOnlySpan<byte> text, JsonOutput output)
    {
        var bytes = RecordPool.Rent(text.Length / 2);
        output.Base64(bytes.AsSpan(0, FromHex(text, bytes)));
        RecordPool.Return(bytes);
    }
}
