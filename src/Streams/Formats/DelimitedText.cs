using System.Text;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>One line of CSV with a delimiter of choice. An empty field is NULL, with or without quotes.</summary>
internal sealed class DelimitedText(char delimiter)
{
    private readonly StringBuilder _text = new();

    /// <exception cref="SqlException">The line has other fields than these.</exception>
    public void Read(ReadOnlySpan<byte> line, SqlType[] types, Datum[] values)
    {
        var rest = Encoding.UTF8.GetString(line).AsSpan().TrimEnd("\r\n");
        for (var i = 0; i < types.Length; i++)
        {
            var field = Take(ref rest);
            values[i] = field.Length == 0 ? default
                : types[i].Kind == TypeKind.Bytea ? Datum.Of(Convert.FromBase64String(field).AsSpan())
                : SqlText.Parse(field, types[i]);
            var isLast = i == types.Length - 1;
            if (isLast ? !rest.IsEmpty : !rest.StartsWith(delimiter))
                throw new SqlException(SqlState.InvalidText, $"the delimited text does not have {types.Length} fields");
            rest = isLast ? rest : rest[1..];
        }
    }

    public byte[] Write(SqlType[] types, Datum[] values)
    {
        _text.Clear();
        for (var i = 0; i < types.Length; i++)
        {
            var field = values[i].IsNull ? "" : types[i].Kind switch
            {
                TypeKind.Bytea => Convert.ToBase64String(values[i].Bytes),
                _ => JavaText.Of(values[i], types[i]),
            };

            // Without quotes, a single NULL would be a tombstone.
            var needsQuotes = values[i].IsNull ? types.Length == 1 : NeedsQuotes(field, isFirst: i == 0);
            if (i > 0)
                _text.Append(delimiter);
            _text.Append(needsQuotes ? SqlType.Quote(field) : field);
        }
        return Encoding.UTF8.GetBytes(_text.ToString());
    }

    /// <summary>ksqlDB quotes more than CSV needs, and equal keys must have equal bytes.</summary>
    private bool NeedsQuotes(string field, bool isFirst) =>
        (isFirst && !char.IsAsciiLetterOrDigit(field.FirstOrDefault()))
        || field is [<= '#', ..] or [.., <= ' '] || field.AsSpan().ContainsAny([delimiter, '"', '\r', '\n']);

    private string Take(ref ReadOnlySpan<char> rest)
    {
        _text.Clear();
        if (!rest.StartsWith('"'))
        {
            _text.Append(rest.IndexOf(delimiter) is >= 0 and var end ? rest[..end] : rest);
            rest = rest[_text.Length..];
            return _text.ToString();
        }

        // Two quotes in a row end one part and begin the next, and stand for one.
        for (var part = 0; rest.StartsWith('"'); part++)
        {
            var length = rest[1..].IndexOf('"');
            if (length < 0)
                throw new SqlException(SqlState.InvalidText, "a quote in the delimited text is not closed");
            _text.Append(part > 0 ? "\"" : "").Append(rest.Slice(1, length));
            rest = rest[(length + 2)..];
        }
        return _text.ToString();
    }
}
