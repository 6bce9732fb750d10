using System.Text;

namespace Millrace.Streams.Values;

/// <summary>Parses the text of an array, such as <c>{1,NULL,"a b"}</c> or <c>{{1},{2}}</c>.</summary>
internal sealed class ArrayText(string text)
{
    private const string Spaces = " \t\r\n\v\f";

    private int _at;

    /// <summary>Returns NULL if the text is no array.</summary>
    /// <exception cref="SqlException">An element is no value of its type.</exception>
    public static Datum Parse(string text, SqlType element)
    {
        var reader = new ArrayText(text);
        return reader.ReadArray(element) is { } items && reader.Peek() is null ? Datum.Of(items) : default;
    }

    /// <summary>The next character after any spaces; null at the end.</summary>
    private char? Peek()
    {
        while (_at < text.Length && Spaces.Contains(text[_at]))
            _at++;
        return _at < text.Length ? text[_at] : null;
    }

    private bool Accept(char expected)
    {
        var isThere = Peek() == expected;
        _at += isThere ? 1 : 0;
        return isThere;
    }

    private Datum[]? ReadArray(SqlType element)
    {
        if (!Accept('{'))
            return null;
        if (Accept('}'))
            return [];
        var items = new List<Datum>();
        do
        {
            if (ReadElement(element) is not { } item)
                return null;
            items.Add(item);
        }
        while (Accept(','));
        return Accept('}') ? [.. items] : null;
    }

    private Datum? ReadElement(SqlType type)
    {
        if (Peek() == '{')
        {
            var inner = type.Kind == TypeKind.Array ? type.Element! : throw SqlException.Unsupported(
                $"an array of several dimensions as {type}[]", hint: $"Use the type {type}[][].");
            return ReadArray(inner) is { } items ? Datum.Of(items) : null;
        }
        var isQuoted = Accept('"');
        var item = new StringBuilder();
        var lastEscaped = 0;
        for (; _at < text.Length && text[_at] != '"' && (isQuoted || text[_at] is not (',' or '{' or '}')); _at++)
        {
            var isEscaped = text[_at] == '\\' && _at + 1 < text.Length;
            item.Append(text[isEscaped ? ++_at : _at]);
            lastEscaped = isEscaped ? item.Length : lastEscaped;
        }
        if (isQuoted)
            return Accept('"') ? SqlText.Parse(item.ToString(), type) : null;
        while (item.Length > lastEscaped && Spaces.Contains(item[^1]))
            item.Length--;
        var isNull = lastEscaped == 0 && item.ToString().Equals("NULL", StringComparison.OrdinalIgnoreCase);
        return item.Length == 0 ? null : isNull ? default(Datum) : SqlText.Parse(item.ToString(), type);
    }
}
