using System.Text;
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
        ["->>", "#>>", "!~*", "::", "<=", ">=", "<>", "!=", "||", "->", "#>", "=>", "!~", "~*", "@>", "<@"];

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
            '"' or '`' => (TokenKind.QuotedName, Quoted(at, hasEscapes: false)),
            '$' when char.IsAsciiDigit(Peek(1)) && ++_at > 0 => (TokenKind.Parameter, While(char.IsAsciiDigit)),
            '$' when Peek(1) == '$' => (TokenKind.String, DollarQuoted(at)),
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
        new(SqlState.SyntaxError, $"unterminated {what}", at);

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

    private string DollarQuoted(Position at)
    {
        var end = text.IndexOf("$$", _at + 2, StringComparison.Ordinal);
        _at = end < 0 ? throw Unterminated("dollar-quoted string", at) : end + 2;
        return text[(at.Offset + 2)..end];
    }

    private string Quoted(Position at, bool hasEscapes)
    {
        var quote = text[_at++];
        var value = new StringBuilder();
        while (_at < text.Length)
        {
            var c = text[_at++];
            if (c == quote && Peek() != quote)
                return value.ToString();
            if (_at < text.Length && (c == quote || (c == '\\' && hasEscapes)))
                c = text[_at++] switch
                {
                    'n' => '\n',
                    't' => '\t',
                    'r' => '\r',
                    'b' => '\b',
                    'f' => '\f',
                    'u' or 'U' or 'x' or (>= '0' and <= '7') =>
                        throw SqlException.Unsupported("a numeric escape in a string", at, "Use chr(code)."),
                    var other => other,
                };
            value.Append(c);
        }
        throw Unterminated(quote == '\'' ? "quoted string" : "quoted identifier", at);
    }
}
