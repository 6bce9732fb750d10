using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

/// <summary>
/// A recursive-descent parser. It remembers the tokens that it tried at the current place, so that a syntax error names
/// what was expected and the nearest keyword.
/// </summary>
public sealed partial class Parser
{
    private const int MaxListed = 6;

    /// <summary>The words that cannot be a name without quotes.</summary>
    private static readonly HashSet<string> Reserved =
    [
        "all", "and", "array", "as", "asc", "between", "case", "cast", "create", "cross", "desc", "distinct", "else",
        "emit", "end", "except", "false", "fetch", "for", "from", "full", "group", "having", "ilike", "in", "inner",
        "intersect", "into", "is", "join", "lateral", "left", "like", "limit", "natural", "not", "null", "offset", "on",
        "or", "order", "outer", "primary", "right", "select", "table", "then", "true", "union", "using", "when",
        "where", "window", "with",
    ];

    private readonly string _text;
    private readonly List<Token> _tokens = [];
    private readonly List<string> _expected = [];
    private int _index;
    private int _depth;
    private int _parameters;

    private Parser(string text)
    {
        if (text.Length > Limits.TextLength)
            throw new SqlException(SqlState.LimitExceeded, $"the SQL text has more than {Limits.TextLength} characters",
                new Position(0, 1, 1));
        _text = text;
        AddTokens(text);
    }

    private Token Current => _tokens[_index];

    private bool IsName => Current.Kind == TokenKind.QuotedName
        || (Current.Kind == TokenKind.Word && !Reserved.Contains(Current.Text));

    /// <summary>Parses statements that are separated by semicolons.</summary>
    /// <exception cref="SqlException">The text has an error or exceeds a limit.</exception>
    public static IReadOnlyList<Statement> Parse(string text) => new Parser(text).ParseAll();

    /// <summary>Whether a word in lower case needs quotes to be a name.</summary>
    public static bool IsReserved(string word) => Reserved.Contains(word);

    /// <exception cref="SqlException">The text is no type.</exception>
    public static SqlType ParseType(string text) => new Parser(text).ParseType();

    private void AddTokens(string text)
    {
        var lexer = new Lexer(text);
        do
            _tokens.Add(lexer.Next());
        while (_tokens[^1].Kind != TokenKind.End);
    }

    private List<Statement> ParseAll()
    {
        var statements = new List<Statement>();
        while (Current.Kind != TokenKind.End)
        {
            if (Accept(";"))
                continue;
            _parameters = 0;
            var at = Current.At;
            statements.Add((ParseNaming() ?? ParseStatement()) with
            {
                At = at,
                Text = _text[at.Offset.._tokens[_index - 1].EndOffset],
                ParameterCount = _parameters,
            });
            if (Current.Kind != TokenKind.End)
                Expect(";");
        }
        return statements;
    }

    private Token Advance()
    {
        _expected.Clear();
        return Current.Kind == TokenKind.End ? throw Unexpected() : _tokens[_index++];
    }

    /// <summary>Whether a token is this keyword or symbol.</summary>
    private bool Is(string text, int ahead = 0) => _index + ahead < _tokens.Count
        && _tokens[_index + ahead] is { Kind: TokenKind.Word or TokenKind.Symbol } token && token.Text == text;

    /// <summary>Consumes the keywords or symbols if all of them follow.</summary>
    private bool Accept(params ReadOnlySpan<string> texts)
    {
        for (var i = 0; i < texts.Length; i++)
        {
            if (Is(texts[i], i))
                continue;
            if (i == 0)
                _expected.Add(texts[0]);
            return false;
        }
        _expected.Clear();
        _index += texts.Length;
        return true;
    }

    private void Expect(params ReadOnlySpan<string> texts)
    {
        foreach (var text in texts)
        {
            if (!Accept(text))
                throw Unexpected();
        }
    }

    private void Refuse(string word, string what, string? hint = null)
    {
        if (Is(word))
            throw SqlException.Unsupported(what, Current.At, hint);
    }

    private SqlException Unexpected(string? wanted = null)
    {
        var options = _expected.Distinct().Select(it => it.ToUpperInvariant()).ToList();
        var near = Current.Kind == TokenKind.Word
            ? SqlException.Nearest(Current.Text, options.Where(it => it.Length > 2)) : null;

        // A misspelt keyword is often taken for an alias, and the error comes one token later.
        if (near is null && _index > 1 && _tokens[_index - 1] is { Kind: TokenKind.Word, Text.Length: > 3 } before
            && !Reserved.Contains(before.Text) && _tokens[_index - 2].Text != "as" && wanted is null)
            near = SqlException.Nearest(before.Text, ["FROM", "WHERE", "GROUP", "ORDER", "HAVING", "LIMIT", "JOIN"]);
        wanted ??= options.Count is > 0 and <= MaxListed ? string.Join(" or ", options) : null;
        var shown = _text[Current.At.Offset..Math.Min(Current.EndOffset, Current.At.Offset + Limits.NameLength)];
        return new SqlException(SqlState.SyntaxError,
            Current.Kind == TokenKind.End ? "syntax error at end of input" : $"syntax error at or near \"{shown}\"",
            Current.At)
        {
            Hint = Remedies.ForSyntax(Spelling(_index - 1), Spelling(_index))
                ?? near ?? (wanted is null ? null : $"Expected {wanted}."),
        };

        string Spelling(int index) =>
            index >= 0 && _tokens[index] is { Kind: TokenKind.Word or TokenKind.Symbol } token ? token.Text : "";
    }

    private T Nested<T>(Func<T> parse)
    {
        if (++_depth > Limits.Depth)
            throw Limits.TooDeep(Current.At);
        var result = parse();
        _depth--;
        return result;
    }

    private List<T> Separated<T>(Func<T> parse)
    {
        var items = new List<T>();
        do
            items.Add(parse());
        while (Accept(","));
        return items;
    }

    private T InParentheses<T>(Func<T> parse)
    {
        Expect("(");
        var result = Nested(parse);
        Expect(")");
        return result;
    }

    private Name ParseName() => IsName ? ParseLabel() : throw Unexpected("a name");

    /// <summary>Parses a name in a place where reserved words are allowed.</summary>
    private Name ParseLabel() => Current is { Kind: TokenKind.Word or TokenKind.QuotedName } token
        ? new Name(Advance().Text, token.At) : throw Unexpected("a name");

    private List<Name> ParseNames() => Is("(") ? InParentheses(() => Separated(ParseName)) : [];

    private int ParseInteger(int min, int max)
    {
        var at = Current.At;
        return Current.Kind != TokenKind.Number ? throw Unexpected("a number")
            : int.TryParse(Advance().Text, out var value) && value >= min && value <= max ? value
            : throw new SqlException(SqlState.InvalidParameter, $"the number must be from {min} to {max}", at);
    }
}
