using System.Buffers;
using System.Buffers.Text;
using System.Runtime.CompilerServices;
using System.Text;

namespace Millrace.Schemas.Json;

/// <summary>
/// A growing buffer of JSON text, written in the form of Kafka Connect's JsonConverter: UTF-8, characters outside the
/// BMP as two escapes, control characters escaped, '/' not. Reused record after record by one thread.
/// </summary>
public sealed class JsonOutput
{
    private const string Hex = "0123456789ABCDEF";
    private const int FirstBytes = 1024;

    /// <summary>The buffer of one larger record is not kept for the next.</summary>
    private const int MaxKeptBytes = 32 << 20;

    private static readonly SearchValues<char> Plain = SearchValues.Create(Encoding.ASCII.GetString(PlainBelow(0x80)));

    /// <summary>A search among ASCII bytes is faster than one among any bytes.</summary>
    private static readonly SearchValues<byte> PlainAscii = SearchValues.Create(PlainBelow(0x80));
    private static readonly SearchValues<byte> PlainUtf8 = SearchValues.Create(PlainBelow(0xF0));

    private byte[] _buffer = new byte[FirstBytes];
    private int _length;

    public ReadOnlySpan<byte> Written => _buffer.AsSpan(0, _length);

    public int Length => _length;

    /// <summary>Describes the last non-null value that was written as null; null if there was none.</summary>
    public string? Loss { get; private set; }

    /// <summary>Whether a value since <see cref="Clear"/> was written in a form from which it cannot be restored.
    /// </summary>
    public bool IsInexact { get; set; }

    /// <summary>The first byte since <see cref="Clear"/> that was not UTF-8, and was written as U+FFFD.</summary>
    public byte? UnmappedByte { get; set; }

    /// <summary>Whether such a byte's two hexadecimal digits follow the U+FFFD, which keeps keys apart.</summary>
    public bool ShowsUnmappedBytes { get; set; }

    public void Clear()
    {
        if (_buffer.Length > MaxKeptBytes)
            _buffer = new byte[FirstBytes];
        _length = 0;
        Loss = null;
        IsInexact = false;
        UnmappedByte = null;
        ShowsUnmappedBytes = false;
    }

    public void Truncate(int length) => _length = length;

    public byte[] ToArray() => Written.ToArray();

    /// <summary>The bytes written from an offset on; valid until <see cref="Clear"/>.</summary>
    public ArraySegment<byte> Since(int length) => new(_buffer, length, _length - length);

    public void Raw(byte value)
    {
        Reserve(1);
        _buffer[_length++] = value;
    }

    /// <summary>Writes bytes that are already JSON. Inlined, so that copies of constants are optimized.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Raw(ReadOnlySpan<byte> bytes)
    {
        Reserve(bytes.Length);
        bytes.CopyTo(_buffer.AsSpan(_length));
        _length += bytes.Length;
    }

    /// <summary>Writes text that is already JSON.</summary>
    public void Raw(string text)
    {
        Reserve(text.Length * 3);
        _length += Encoding.UTF8.GetBytes(text, _buffer.AsSpan(_length));
    }

    public void Null() => Raw("null"u8);

    /// <summary>Writes null in place of a value that its schema cannot represent.</summary>
    /// <param name="loss">Describes the lost value and the setting that would keep it.</param>
    public void Null(string loss)
    {
        Loss = loss;
        IsInexact = true;
        Null();
    }

    public void Bool(bool value) => Raw(value ? "true"u8 : "false"u8);

    public void Long(long value)
    {
        Reserve(20);
        Utf8Formatter.TryFormat(value, _buffer.AsSpan(_length), out var written);
        _length += written;
    }

    public void String(string text)
    {
        if (text.AsSpan().ContainsAnyExcept(Plain))
        {
            Escaped(text);
            return;
        }
        Reserve(text.Length + 2);
        _buffer[_length++] = (byte)'"';
        Ascii.FromUtf16(text, _buffer.AsSpan(_length), out var written);
        _length += written;
        _buffer[_length++] = (byte)'"';
    }

    private void Escaped(string text)
    {
        Span<byte> utf8 = text.Length <= 128 ? stackalloc byte[384] : new byte[text.Length * 3];
        String(utf8[..Encoding.UTF8.GetBytes(text, utf8)]);
    }

    public void String(ReadOnlySpan<byte> utf8)
    {
        Raw((byte)'"');
        StringPart(utf8);
        Raw((byte)'"');
    }

    /// <summary>Writes a piece of a string value, escaped, without its quotation marks.</summary>
    public void StringPart(ReadOnlySpan<byte> utf8)
    {
        var plain = PlainAscii;
        while (true)
        {
            var next = utf8.IndexOfAnyExcept(plain);
            if (next < 0)
            {
                Raw(utf8);
                return;
            }
            Raw(utf8[..next]);
            utf8 = utf8[next..];
            if (utf8[0] < 0x80 || plain == PlainUtf8)
            {
                utf8 = utf8[Escape(utf8)..];
                continue;
            }

            // Only text that is not ASCII is validated, once.
            utf8 = ReplaceUnmapped(utf8);
            plain = PlainUtf8;
        }
    }

    public void Base64(ReadOnlySpan<byte> bytes)
    {
        Reserve(System.Buffers.Text.Base64.GetMaxEncodedToUtf8Length(bytes.Length) + 2);
        _buffer[_length++] = (byte)'"';
        System.Buffers.Text.Base64.EncodeToUtf8(bytes, _buffer.AsSpan(_length), out _, out var written);
        _length += written;
        _buffer[_length++] = (byte)'"';
    }

    /// <summary>Writes the text up to its last byte that is not UTF-8; returns the rest, which is valid.</summary>
    private ReadOnlySpan<byte> ReplaceUnmapped(ReadOnlySpan<byte> text)
    {
        while (UnmappedBytes.Find(text) is var (at, length, value))
        {
            StringPart(text[..at]);
            Raw("\uFFFD"u8);
            if (ShowsUnmappedBytes)
                Raw([(byte)Hex[value >> 4], (byte)Hex[value & 15]]);
            UnmappedByte ??= value;
            text = text[(at + length)..];
        }
        return text;
    }

    /// <summary>Writes the special character that <paramref name="utf8"/> starts with; returns its length.</summary>
    private int Escape(ReadOnlySpan<byte> utf8)
    {
        var first = utf8[0];
        switch (first)
        {
            case (byte)'"': Raw("\\\""u8); return 1;
            case (byte)'\\': Raw("\\\\"u8); return 1;
            case (byte)'\b': Raw("\\b"u8); return 1;
            case (byte)'\f': Raw("\\f"u8); return 1;
            case (byte)'\n': Raw("\\n"u8); return 1;
            case (byte)'\r': Raw("\\r"u8); return 1;
            case (byte)'\t': Raw("\\t"u8); return 1;
        }
        if (first < 0x20)
        {
            Unicode(first);
            return 1;
        }
        Rune.DecodeFromUtf8(utf8, out var rune, out var consumed);
        Span<char> pair = stackalloc char[2];
        rune.EncodeToUtf16(pair);
        Unicode(pair[0]);
        Unicode(pair[1]);
        return consumed;
    }

    private void Unicode(int unit)
    {
        Raw("\\u"u8);
        for (var shift = 12; shift >= 0; shift -= 4)
            Raw((byte)Hex[(unit >> shift) & 15]);
    }

    private void Reserve(int count)
    {
        if (_buffer.Length - _length < count)
            Grow(count);
    }

    /// <summary>Leaves space after a large value, so that the rest of its record does not double the buffer.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private void Grow(int count)
    {
        var wanted = Math.Max(2L * _buffer.Length, (long)_length + count + (count / 16));
        Array.Resize(ref _buffer, (int)Math.Min(wanted, Array.MaxLength));
    }

    /// <summary>The bytes below a limit that a string has as they are.</summary>
    private static byte[] PlainBelow(int end) =>
        [.. Enumerable.Range(' ', end - ' ').Where(code => code is not ('"' or '\\')).Select(code => (byte)code)];
}
