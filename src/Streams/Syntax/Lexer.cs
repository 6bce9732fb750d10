using System.Text;
using System.Text.Unicode;
using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

internal enum TokenKind
{
    End,

    /// <summary>A keyword or an unquoted name, in lower case.</summary>
    Word,
    QuotedName,
    String,
    Number,
    Parameter,
    Symbol,
}

internal readonly record struct Token(TokenKind Kind, string Text, Position At, int EndOffset);

/// <summary>Splits SQL text into tokens by PostgreSQL's rules. Names may also be in backticks, as in Flink.</summary>
internal sealed class Lexer(string text)
{
    private static readonly string[] LongSymbols =
    [
        "-|-", "<<=", ">>=",
        "!~~*", "->>", "#>>", "!~*", "!~~", "~~*", "||/", "::", "<=", ">=", "<>", "!=", "||", "->", "#>", "=>", "!~",
        "~*", "@>", "<@", "~~", "?|", "?&", "#-", "&&", "<<", ">>", "^@", "|/", ":=", "@?", "@@",
    ];

    private int _at = text.StartsWith('\uFEFF') ? 1 : 0;
    private (int Offset, int Line, int Start) _counted = (0, 1, 0);

    public Token Next()
    {
        SkipSpace();
        var at = Here();
        var (kind, value) = _at == text.Length ? (TokenKind.End, "") : text[_at] switch
        {
            '\'' => (TokenKind.String, Quoted(at, hasEscapes: false)),
            'e' or 'E' when Peek(1) == '\'' && ++_at > 0 => (TokenKind.String, Quoted(at, hasEscapes: true)),
            'u' or 'U' when Peek(1) == '&' && Peek(2) is '\'' or '"' =>
                (Peek(2) == '"' ? TokenKind.QuotedName : TokenKind.String, UnicodeQuoted(at)),
            '"' or '`' => (TokenKind.QuotedName, Quoted(at, hasEscapes: false)),
            '$' when char.IsAsciiDigit(Peek(1)) && ++_at > 0 => (TokenKind.Parameter, While(char.IsAsciiDigit)),
            '$' when DollarTag() is { } tag => (TokenKind.String, DollarQuoted(tag, at)),
            var c when char.IsAsciiDigit(c) || (c == '.' && char.IsAsciiDigit(Peek(1))) =>
                (TokenKind.Number, Number(at)),
            var c when char.IsLetter(c) || c == '_' => (TokenKind.Word, While(IsInName).ToLowerInvariant()),
            _ => (TokenKind.Symbol, Symbol()),
        };
        if (kind is TokenKind.Word or TokenKind.QuotedName && value.Length is 0 or > Limits.NameLength)
            throw new SqlException(SqlState.InvalidName, $"a name must have 1 to {Limits.NameLength} characters", at);
        return new Token(kind, value, at, _at);
    }

    private static bool IsInName(char c) => char.IsLetterOrDigit(c) || c is '_' or '$';

    private static SqlException Unterminated(string what, Position at) =>
        new(SqlState.SyntaxError, $"unterminated {what}", at) { IsUnterminated = true };

    private static SqlException BadEscape(Position at) =>
        new(SqlState.SyntaxError, "an escape in the string is no character", at);

    private char Peek(int ahead = 0) => _at + ahead < text.Length ? text[_at + ahead] : '\0';

    private Position Here()
    {
        for (; _counted.Offset < _at; _counted.Offset++)
        {
            if (text.AsSpan(_counted.Offset) is ['\n', ..] or ['\r', not '\n', ..])
            {
                _counted.Line++;
                _counted.Start = _counted.Offset + 1;
            }
        }
        return new Position(_at, _counted.Line, _at - _counted.Start + 1);
    }

    private string While(Func<char, bool> matches)
    {
        var start = _at;
        while (_at < text.Length && matches(text[_at]))
            _at++;
        return text[start.._at];
    }

    private void SkipSpace()
    {
        while (true)
        {
            While(char.IsWhiteSpace);
            if (Peek() == '-' && Peek(1) == '-')
                While(c => c is not ('\n' or '\r'));
            else if (Peek() == '/' && Peek(1) == '*')
                SkipComment(Here());
            else
                return;
        }
    }

    private void SkipComment(Position at)
    {
        var depth = 0;
        do
        {
            if (_at >= text.Length)
                throw Unterminated("/* comment", at);
            var step = (Peek(), Peek(1)) switch { ('/', '*') => 1, ('*', '/') => -1, _ => 0 };
            depth += step;
            _at += 1 + Math.Abs(step);
        }
        while (depth > 0);
    }

    private string Symbol()
    {
        var symbol = Array.Find(LongSymbols, it => text.AsSpan(_at).StartsWith(it)) ?? text[_at].ToString();
        _at += symbol.Length;
        return symbol;
    }

    private string Number(Position at)
    {
        While(char.IsAsciiDigit);
        _at += Peek() == '.' ? 1 : 0;
        While(char.IsAsciiDigit);
        if (Peek() is 'e' or 'E' && char.IsAsciiDigit(Peek(Peek(1) is '+' or '-' ? 2 : 1)))
            _at += 2;
        While(char.IsAsciiDigit);
        return IsInName(Peek())
            ? throw new SqlException(SqlState.SyntaxError, "trailing junk after numeric literal", at)
            : text[at.Offset.._at];
    }

    /// <summary>The $$ or $tag$ at the current place; null if there is none.</summary>
    private string? DollarTag()
    {
        var length = 1;
        while (char.IsLetterOrDigit(Peek(length)) || Peek(length) == '_')
            length++;
        return Peek(length) == '$' ? text.Substring(_at, length + 1) : null;
    }

    private string DollarQuoted(string tag, Position at)
    {
        var end = text.IndexOf(tag, _at + tag.Length, StringComparison.Ordinal);
        _at = end < 0 ? throw Unterminated("dollar-quoted string", at) : end + tag.Length;
        return text[(at.Offset + tag.Length)..end];
    }

    /// <summary>Reads U&amp;'...' with an optional UESCAPE.</summary>
    private string UnicodeQuoted(Position at)
    {
        _at += 2;
        var value = Quoted(at, hasEscapes: false);
        var end = _at;
        var escape = "\\";
        SkipSpace();
        if (While(IsInName).Equals("uescape", StringComparison.OrdinalIgnoreCase))
        {
            SkipSpace();
            escape = Peek() == '\'' ? Quoted(at, hasEscapes: false) : "";
            end = _at;
        }
        _at = end;
        var isValid = escape is [not ('+' or '\'' or '"' or ' ') and var only] && !char.IsAsciiHexDigit(only);
        return (isValid ? UnicodeEscapes.Decode(value, escape[0], hasLetters: false) : null) ?? throw BadEscape(at);
    }

    private string Quoted(Position at, bool hasEscapes)
    {
        var quote = text[_at++];
        var value = new StringBuilder();
        while (_at < text.Length)
        {
            var c = text[_at++];
            if (c == '\\' && hasEscapes && _at < text.Length)
                value.Append(Escaped(at));
            else if (c != quote || Peek() == quote)
                value.Append(c == quote ? text[_at++] : c);
            else if (quote != '\'' || !Continues())
                return !hasEscapes || UnicodeEscapes.IsWellFormed($"{value}") ? $"{value}" : throw BadEscape(at);
        }
        throw Unterminated(quote == '\'' ? "quoted string" : "quoted identifier", at);
    }

    /// <summary>Moves into the next string if only spaces with a line break precede it, which joins the two.</summary>
    private bool Continues()
    {
        var end = _at;
        var continues = While(char.IsWhiteSpace).Contains('\n') && Peek() == '\'';
        _at = continues ? _at + 1 : end;
        return continues;
    }

    /// <summary>Reads what follows a backslash.</summary>
    private string Escaped(Position at)
    {
        if (Peek() is 'u' or 'U' && (Peek() == 'u' ? 4 : 8) is var digits)
        {
            if (UnicodeEscapes.CodeOf(text.AsSpan(_at + 1), digits) is null)
                throw new SqlException(SqlState.InvalidEscape, $"the escape needs {digits} hexadecimal digits", at);
            var character = UnicodeEscapes.Character(text.AsSpan(_at + 1), digits) ?? throw BadEscape(at);
            _at += digits + 1;
            return character;
        }
        if (!IsEscapedByte(0))
            return text[_at++] switch
            {
                'n' => "\n",
                't' => "\t",
                'r' => "\r",
                'b' => "\b",
                'f' => "\f",
                var other => $"{other}",
            };

        // Bytes in a row can form one character.
        List<byte> bytes = [EscapedByte()];
        while (Peek() == '\\' && IsEscapedByte(1) && ++_at > 0)
            bytes.Add(EscapedByte());
        return Utf8.IsValid([.. bytes]) && !bytes.Contains(0) ? Encoding.UTF8.GetString([.. bytes])
            : throw BadEscape(at);
    }

    private bool IsEscapedByte(int ahead) =>
        Peek(ahead) is >= '0' and <= '7' || (Peek(ahead) == 'x' && char.IsAsciiHexDigit(Peek(ahead + 1)));

    private byte EscapedByte()
    {
        var isHex = Peek() == 'x';
        var end = _at + 3;
        _at += isHex ? 1 : 0;
        var digits = While(c => _at < end && (isHex ? char.IsAsciiHexDigit(c) : c is >= '0' and <= '7'));
        return (byte)Convert.ToInt32(digits, isHex ? 16 : 8);
    }
}
