using System.Buffers;
using System.Text.Json;
using System.Text.Unicode;
using Millrace.Schemas.Data;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

internal sealed partial class JsonRow
{
    /// <summary>The digits that cannot overflow a long.</summary>
    private const int MaxDigits = 18;

    /// <summary>The bytes that end a string without escapes, or that it must not have.</summary>
    private static readonly SearchValues<byte> StringStops =
        SearchValues.Create([(byte)'"', (byte)'\\', .. Enumerable.Range(0, ' ').Select(code => (byte)code)]);

    /// <summary>
    /// Reads an object that has the fields of the previous one in the same order, without tokenizing its names, plain
    /// strings and integers. Returns false for any other text and for any error, which <see cref="Read"/> then handles.
    /// </summary>
    public bool TryReadKnown(ReadOnlySpan<byte> json, Datum[] row)
    {
        if (_listsJsonNulls || fields.AreChangeEvents || fields.Overrides.Count > 0)
            return false;
        try
        {
            var separator = (byte)'{';
            foreach (var (name, column) in _members)
            {
                if (json.IsEmpty || json[0] != separator)
                    break;
                json = AfterSpace(json[1..]);
                if (json.Length < name.Length + 4 || json[0] != '"' || json[name.Length + 1] != '"'
                    || json[name.Length + 2] != ':' || !json[1..].StartsWith(name))
                    return false;
                json = AfterSpace(json[(name.Length + 3)..]);
                var length = json is [(byte)'"', ..] ? PlainString(json, column, row) : Integer(json, column, row);
                json = json[(length > 0 ? length : AnyValue(json, column, row))..];
                separator = (byte)',';
            }
            return separator == ',' && json is [(byte)'}'];
        }
        catch (Exception e) when (e is JsonException or SqlException or InvalidOperationException or FormatException)
        {
            return false;
        }
    }

    private static ReadOnlySpan<byte> AfterSpace(ReadOnlySpan<byte> json) => json is [(byte)' ', ..] ? json[1..] : json;

    /// <summary>Returns the length of the value, or 0 if it needs the general reader.</summary>
    private int PlainString(ReadOnlySpan<byte> json, int found, Datum[] row)
    {
        var length = json[1..].IndexOfAny(StringStops);
        if (length < 0 || json[length + 1] != '"')
            return 0;
        if (found < 0)
            return length + 2;
        var index = fields.Columns[found].Index;
        var type = fields.Columns[found].Column.Type;
        var text = json.Slice(1, length);
        if (_schemas[found] is not null
            || (fields.Placeholders is not null && fields.IsPlaceholder(Value.OfUtf8(Buffered(text)))))
            return 0;
        if (type.Kind == TypeKind.Text && Utf8.IsValid(text))
            row[index] = Casts.Fit(Datum.Of(text), type);
        else if (type.IsTimestamp)
            row[index] = SqlText.Parse(text, type);
        else
            return 0;
        return length + 2;
    }

    /// <summary>Returns the length of the value, or 0 if it needs the general reader.</summary>
    private int Integer(ReadOnlySpan<byte> json, int found, Datum[] row)
    {
        var length = 0;
        var value = 0L;
        for (; length < json.Length && length < MaxDigits && char.IsAsciiDigit((char)json[length]); length++)
            value = (value * 10) + json[length] - '0';
        if (length == 0 || (length > 1 && json[0] == '0') || json[length..] is not [(byte)',' or (byte)'}', ..]
            || (found >= 0 && !fields.Columns[found].Column.Type.IsInteger))
            return 0;
        if (found >= 0)
            row[fields.Columns[found].Index] = Casts.Fit(Datum.Of(value), fields.Columns[found].Column.Type);
        return length;
    }

    private int AnyValue(ReadOnlySpan<byte> json, int found, Datum[] row)
    {
        // The value is one level below the record, whose depth has the default limit.
        var reader = new Utf8JsonReader(json, new JsonReaderOptions { MaxDepth = 63 });
        reader.Read();
        if (found < 0)
            reader.Skip();
        else
            ReadValue(ref reader, found, "", _schemas[found], row);
        return (int)reader.BytesConsumed;
    }
}
