using System.Text;

namespace Millrace.Connect.MySql.Ddl;

/// <summary>
/// Splits a statement into tokens, on demand. It accepts any text: an unclosed quote or comment ends with the text.
/// </summary>
internal sealed class Lexer(string sql, StatementContext context)
{
    private int _at;
    private bool _isInCodeComment;
    private bool _followsName;

    /// <summary>Where the last token begins in the text.</summary>
    public int TokenStart { get; private set; }

    public int TokenEnd => _at;

    public Token Next()
    {
        var before = _at;
        SkipSpace();
        TokenStart = _at;
        var token = Read(isAdjacent: before == _at);
        _followsName = token.IsName;
        return token;
    }

    private char At(int ahead) => _at + ahead < sql.Length ? sql[_at + ahead] : '\0';

    private static bool IsWordPart(char c) => char.IsAsciiLetterOrDigit(c) || c is '_' or '$' or > '\x7f';

    private Token Read(bool isAdjacent)
    {
        if (_at >= sql.Length)
            return new Token(TokenKind.End, "");
        switch (At(0))
        {
            case '`':
            case '"' when context.AnsiQuotes:
                return new Token(TokenKind.Name, Quoted(hasEscapes: false));
            case '\'' or '"':
                return new Token(TokenKind.Text, Quoted(!context.NoBackslashEscapes));
            case 'x' or 'X' or 'b' or 'B' or 'n' or 'N' when At(1) == '\'':
                var kind = char.ToLowerInvariant(sql[_at++]) switch
                {
                    'x' => TokenKind.Hex,
                    'b' => TokenKind.Bits,
                    _ => TokenKind.Text,
                };
                return new Token(kind, Quoted(!context.NoBackslashEscapes));
            case '.' when char.IsAsciiDigit(At(1)) && !(isAdjacent && _followsName):
            case >= '0' and <= '9' when !(isAdjacent && _at > 0 && sql[_at - 1] == '.'):
                return Number();
            case var c when IsWordPart(c):
                return Word(_at);
            default:
                return new Token(TokenKind.Symbol, sql[_at++].ToString());
        }
    }

    private Token Word(int start)
    {
        _at = start;
        while (IsWordPart(At(0)))
            _at++;
        return new Token(TokenKind.Word, sql[start.._at]);
    }

    /// <summary>Reads a number, or an identifier that begins with digits.</summary>
    private Token Number()
    {
        var start = _at;
        SkipDigits();
        var hasPoint = At(0) == '.';
        if (hasPoint)
        {
            _at++;
            SkipDigits();
        }
        if (At(0) is 'e' or 'E' && (char.IsAsciiDigit(At(1)) || (At(1) is '+' or '-' && char.IsAsciiDigit(At(2)))))
        {
            _at += 2;
            SkipDigits();
        }
        else if (!hasPoint && IsWordPart(At(0)))
        {
            var word = Word(start);
            return word.Text switch
            {
                ['0', 'x', _, ..] and var hex when hex[2..].All(char.IsAsciiHexDigit) => new(TokenKind.Hex, hex[2..]),
                ['0', 'b', _, ..] and var bits when bits[2..].All(c => c is '0' or '1') =>
                    new(TokenKind.Bits, bits[2..]),
                _ => word,
            };
        }
        return new Token(TokenKind.Number, sql[start.._at]);
    }

    private void SkipDigits()
    {
        while (char.IsAsciiDigit(At(0)))
            _at++;
    }

    private string Quoted(bool hasEscapes)
    {
        var quote = sql[_at++];
        var text = new StringBuilder();
        while (_at < sql.Length)
        {
            var c = sql[_at++];
            if (c == quote && At(0) != quote)
                break;
            if (c == quote)
                text.Append(sql[_at++]);
            else if (c == '\\' && hasEscapes && _at < sql.Length)
                text.Append(Unescaped(sql[_at++]));
            else
                text.Append(c);
        }
        return text.ToString();
    }

    private static string Unescaped(char c) => c switch
    {
        '0' => "\0",
        'b' => "\b",
        'n' => "\n",
        'r' => "\r",
        't' => "\t",
        'Z' => "\x1a",
        '%' or '_' => $"\\{c}",
        _ => c.ToString(),
    };

    /// <summary>
    /// Skips white space and comments. The content of a /*! comment is code: where a server did not execute one
    /// because of its version number, it logs a space in place of the exclamation mark.
    /// </summary>
    private void SkipSpace()
    {
        while (_at < sql.Length)
        {
            if (At(0) <= ' ')
            {
                _at++;
            }
            else if (At(0) == '#' || (At(0) == '-' && At(1) == '-' && At(2) <= ' '))
            {
                SkipPast("\n");
            }
            else if (_isInCodeComment && At(0) == '*' && At(1) == '/')
            {
                _at += 2;
                _isInCodeComment = false;
            }
            else if (At(0) != '/' || At(1) != '*')
            {
                return;
            }
            else if (At(2) == '!' || (context.IsMariaDb && At(2) == 'M' && At(3) == '!'))
            {
                _at += At(2) == '!' ? 3 : 4;
                _isInCodeComment = true;
                var digits = Enumerable.Range(0, 6).TakeWhile(i => char.IsAsciiDigit(At(i))).Count();
                _at += digits >= 5 ? digits : 0;
            }
            else
            {
                _at += 2;
                SkipPast("*/");
            }
        }
    }

    private void SkipPast(string end) =>
        _at = sql.IndexOf(end, _at, StringComparison.Ordinal) is var found and >= 0 ? found + end.Length : sql.Length;
}
