using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>COPY (query) TO STDOUT, whose rows clients show as they come.</summary>
internal sealed record CopyOut(Statement Query, bool IsCsv, bool HasHeader) : Statement
{
    public bool IsBinary { get; init; }
}

/// <param name="Holds">Whether the cursor outlasts the transaction.</param>
internal sealed record DeclareCursor(string Name, Statement Query, bool Holds) : Statement;

/// <param name="Timeout">How long to wait for a subscription's first row; null for no limit.</param>
internal sealed record FetchRows(string Cursor, long Count, TimeSpan? Timeout) : Statement
{
    /// <summary>Whether it is MOVE, which skips the rows.</summary>
    public bool Skips { get; init; }
}

/// <summary>One statement of a client's text.</summary>
/// <param name="Offset">What to add to the places of its errors.</param>
public sealed record PgCommand(Statement Statement, int Offset)
{
    /// <summary>Parses the dialect, and COPY, DECLARE, FETCH and MOVE, which exist only on a connection.</summary>
    /// <exception cref="SqlException">The text has an error, whose offset counts from the start of the text.
    /// </exception>
    public static List<PgCommand> Parse(string text)
    {
        if (text.Length > Limits.TextLength)
            throw new SqlException(
                SqlState.LimitExceeded, $"the SQL text has more than {Limits.TextLength} characters");
        var lexer = new Lexer(text);
        var commands = new List<PgCommand>();
        var tokens = new List<Token>();
        while (true)
        {
            tokens.Add(lexer.Next());
            if (tokens[^1].Kind != TokenKind.End && !EndsStatement(tokens))
                continue;
            if (tokens.Count > 1)
                commands.Add(new Reader(text, tokens).Read());
            if (tokens[^1].Kind == TokenKind.End)
                return commands;
            tokens.Clear();
        }
    }

    /// <summary>Whether the text ends with a semicolon that is outside any string, comment or function.</summary>
    public static bool IsComplete(string text)
    {
        try
        {
            var lexer = new Lexer(text);
            var tokens = new List<Token>();
            while (lexer.Next() is { Kind: not TokenKind.End } token)
            {
                tokens.Add(token);
                if (EndsStatement(tokens))
                    tokens.Clear();
            }
            return tokens.Count == 0;
        }
        catch (SqlException error)
        {
            return !error.IsUnterminated;
        }
    }

    /// <summary>The first semicolon after BEGIN ATOMIC ends only the function's body.</summary>
    private static bool EndsStatement(List<Token> tokens)
    {
        if (!IsSemicolon(tokens[^1]))
            return false;
        var hasBody = tokens is [{ Text: "create" }, { Text: "function" }, ..]
                or [{ Text: "create" }, { Text: "or" }, _, { Text: "function" }, ..]
            && tokens.Zip(tokens.Skip(1)).Any(pair => pair is ({ Text: "begin" }, { Text: "atomic" }));
        return !hasBody || tokens.Count(IsSemicolon) > 1;

        static bool IsSemicolon(Token token) => token is { Kind: TokenKind.Symbol, Text: ";" };
    }

    /// <param name="tokens">The statement's tokens, and the one that ends it.</param>
    private sealed class Reader(string text, List<Token> tokens)
    {
        private int _index, _offset;

        private Token Current => tokens[_index];

        private int Last => tokens.Count - 1;

        public PgCommand Read()
        {
            var statement = this switch
            {
                _ when Accept("copy") => Copy(),
                _ when Accept("declare") => Declare(),
                _ when Accept("fetch") => Fetch(),
                _ when Accept("move") => Fetch() with { Skips = true },
                _ => Inner(Last),
            };
            return _index == Last ? new PgCommand(statement, _offset) : throw Unexpected();
        }

        private bool Accept(string word)
        {
            var isNext = _index < Last && Current.Kind is TokenKind.Word or TokenKind.Symbol && Current.Text == word;
            _index += isNext ? 1 : 0;
            return isNext;
        }

        private void Expect(params ReadOnlySpan<string> words)
        {
            foreach (var word in words)
            {
                if (!Accept(word))
                    throw Unexpected();
            }
        }

        private SqlException Unexpected() => new(SqlState.SyntaxError,
            _index == Last ? "syntax error at end of input" : $"syntax error at or near \"{Current.Text}\"",
            Current.At);

        private string Name() =>
            Current.Kind is TokenKind.Word or TokenKind.QuotedName ? tokens[_index++].Text : throw Unexpected();

        /// <summary>Parses the tokens up to an index with the dialect's parser.</summary>
        private Statement Inner(int end, string prefix = "")
        {
            var from = _index < end ? Current.At.Offset : throw Unexpected();
            _offset = from - prefix.Length;
            _index = end;
            try
            {
                return Parser.Parse(prefix + text[from..tokens[end - 1].EndOffset]) is [var only] ? only
                    : throw new SqlException(SqlState.SyntaxError, "syntax error");
            }
            catch (SqlException error)
            {
                var at = error.At with { Offset = Math.Max(from, error.At.Offset + _offset) };
                throw new SqlException(error.State, error.Message, at) { Hint = error.Hint };
            }
        }

        private Statement Query(int end, string prefix = "") => Current.At is var at && Inner(end, prefix) is var query
            && query is SelectStatement or SubscribeStatement ? query
            : throw SqlException.Unsupported("COPY or DECLARE of anything but SELECT and SUBSCRIBE", at);

        private CopyOut Copy()
        {
            var to = tokens.FindLastIndex(token => token is { Kind: TokenKind.Word, Text: "to" });
            if (to < 0 || tokens[to + 1].Text != "stdout")
                throw SqlException.Unsupported("COPY other than TO STDOUT", tokens[0].At, "Use INSERT to add rows.");
            var isQuery = Accept("(");
            var query = isQuery ? Query(to - 1) : Query(to, "TABLE ");
            Expect(isQuery ? [")", "to", "stdout"] : ["to", "stdout"]);
            var isCsv = false;
            var isBinary = false;
            var hasHeader = false;
            while (_index < Last)
            {
                if (Accept("csv"))
                    isCsv = true;
                else if (Accept("binary"))
                    isBinary = true;
                else if (Accept("header"))
                    hasHeader = Accept("true") || Accept("on") || !(Accept("false") || Accept("off"));
                else if (!Array.Exists(["with", "(", ")", ",", "format", "text"], Accept))
                    throw SqlException.Unsupported($"the COPY option {Current.Text}", Current.At,
                        "There are FORMAT text, csv or binary, and HEADER.");
            }
            return isBinary && (isCsv || hasHeader)
                ? throw new SqlException(SqlState.SyntaxError, "cannot specify CSV or HEADER in BINARY mode")
                : new CopyOut(query, isCsv, hasHeader) { IsBinary = isBinary };
        }

        private DeclareCursor Declare()
        {
            var name = Name();
            if (Current is { Kind: TokenKind.Word, Text: "binary" or "scroll" })
                throw SqlException.Unsupported($"a {Current.Text.ToUpperInvariant()} cursor", Current.At);
            Accept("insensitive");
            Expect(Accept("no") ? ["scroll", "cursor"] : ["cursor"]);
            var holds = Accept("with");
            Expect(holds || Accept("without") ? ["hold", "for"] : ["for"]);
            return new DeclareCursor(name, Query(Last), holds);
        }

        private FetchRows Fetch()
        {
            if (Array.Exists(["prior", "first", "last", "absolute", "relative", "backward"], Accept))
                throw SqlException.Unsupported("moving a cursor anywhere but forward", tokens[_index - 1].At);
            _ = Accept("next") || Accept("forward");
            var count = Accept("all") ? long.MaxValue : 1;
            if (Current.Kind == TokenKind.Number)
                (count, _index) = long.TryParse(Current.Text, out var rows) && rows > 0 ? (rows, _index + 1)
                    : throw Unexpected();
            _ = Accept("from") || Accept("in");
            var name = Name();
            if (!Accept("with"))
                return new FetchRows(name, count, null);
            Expect("(", "timeout", "=");
            var timeout = Current.Kind == TokenKind.String && Times.TryParseInterval(Current.Text, out var micros)
                ? TimeSpan.FromMicroseconds(micros) : throw Unexpected();
            _index++;
            Expect(")");
            return new FetchRows(name, count, timeout);
        }
    }
}
