using System.Buffers.Binary;
using System.Text;
using System.Text.Unicode;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>The SQLSTATE codes that only the wire protocol uses.</summary>
public static class PgState
{
    public const string Success = "00000";
    public const string Warning = "01000";
    public const string ProtocolViolation = "08P01";
    public const string InvalidEncoding = "22021";
    public const string InvalidBinary = "22P03";
    public const string ReadOnly = "25006";
    public const string NoTransaction = "25P01";
    public const string UndefinedStatement = "26000";
    public const string InvalidAuthorization = "28000";
    public const string InvalidPassword = "28P01";
    public const string UndefinedCursor = "34000";
    public const string InvalidSavepoint = "3B001";
    public const string UndefinedDatabase = "3D000";
    public const string DuplicateCursor = "42P03";
    public const string DuplicateStatement = "42P05";
    public const string TooManyConnections = "53300";
    public const string Shutdown = "57P01";
}

/// <summary>Reads the fields of a client's message in order. A malformed field is a <see cref="SqlException"/>.
/// </summary>
/// <param name="type">The message's first byte; '\0' for one that has none.</param>
public sealed class PgMessage(char type, ReadOnlyMemory<byte> body)
{
    private ReadOnlyMemory<byte> _rest = body;

    public char Type => type;

    /// <summary>Whether the body exceeded the limit and was discarded.</summary>
    public bool IsTooLarge { get; init; }

    public int Remaining => _rest.Length;

    public static SqlException Violation(string message) => new(PgState.ProtocolViolation, message);

    public static ReadOnlySpan<byte> Checked(ReadOnlySpan<byte> text) => Utf8.IsValid(text) ? text
        : throw new SqlException(PgState.InvalidEncoding, "invalid byte sequence for encoding \"UTF8\"");

    public ReadOnlyMemory<byte> Bytes(int count)
    {
        var bytes = count >= 0 && count <= _rest.Length ? _rest[..count]
            : throw Violation("insufficient data left in message");
        _rest = _rest[count..];
        return bytes;
    }

    public byte Byte() => Bytes(1).Span[0];

    public ushort Short() => BinaryPrimitives.ReadUInt16BigEndian(Bytes(2).Span);

    public int Int() => BinaryPrimitives.ReadInt32BigEndian(Bytes(4).Span);

    public long Long() => BinaryPrimitives.ReadInt64BigEndian(Bytes(8).Span);

    /// <summary>Reads a string that ends with a zero byte.</summary>
    public string Text() => _rest.Span.IndexOf((byte)0) is var end and >= 0
        ? Encoding.UTF8.GetString(Checked(Bytes(end + 1).Span[..end])) : throw Violation("invalid string in message");

    /// <summary>Reads a length and that many bytes; null for NULL.</summary>
    public ReadOnlyMemory<byte>? Value() => Int() is var length && length == -1 ? default(ReadOnlyMemory<byte>?)
        : Bytes(length);

    /// <summary>Reads a count of 16 bits and that many items.</summary>
    public List<T> List<T>(Func<T> read)
    {
        var items = new List<T>();
        for (int count = Short(); count > 0; count--)
            items.Add(read());
        return items;
    }

    public void End()
    {
        if (Remaining > 0)
            throw Violation("invalid message format");
    }
}
