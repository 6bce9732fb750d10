using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Ksql;

/// <summary>A cursor over the tokens of one of ksqlDB's statements.</summary>
internal sealed class KsqlTokens
{
    private static readonly Dictionary<string, long> Units = new()
    {
        ["millisecond"] = Times.Millisecond,
        ["second"] = Times.Second,
        ["minute"] = Times.Minute,
        ["hour"] = Times.Hour,
        ["day"] = Times.Day,
    };

    private readonly List<Token> _tokens = [];
    private readonly Dictionary<string, bool> _fields = [];
    private readonly Statement _statement;
    private int _depth;

    public KsqlTokens(Statement statement)
    {
        _statement = statement;
        var lexer = new Lexer(statement.Text);
        do
            _tokens.Add(lexer.Next());
        while (_tokens[^1].Kind != TokenKind.End);
    }

    public int Index { get; set; }

    public Token Current => _tokens[Index];

    public IReadOnlyList<Token> All => _tokens;

    /// <summary>The names in quotes that have no upper-case letter, and so keep their case in records.</summary>
    public HashSet<string> QuotedNames { get; } = [];

    /// <summary>The current token's place in the request.</summary>
    public Position At => new(_statement.At.Offset + Current.At.Offset, _statement.At.Line + Current.At.Line - 1,
        Current.At.Column + (Current.At.Line == 1 ? _statement.At.Column - 1 : 0));

    public bool IsName => Current.Kind == TokenKind.QuotedName
        || (Current.Kind == TokenKind.Word && !Parser.IsReserved(Current.Text));

    public static string Literal(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";

    public static string Interval(long micros) => $"INTERVAL '{micros / Times.Millisecond} milliseconds'";

    public bool Is(string text, int ahead = 0) => Index + ahead < _tokens.Count
        && _tokens[Index + ahead] is { Kind: TokenKind.Word or TokenKind.Symbol } token && token.Text == text;

    public bool Accept(params ReadOnlySpan<string> texts)
    {
        for (var i = 0; i < texts.Length; i++)
        {
            if (!Is(texts[i], i))
                return false;
        }
        Index += texts.Length;
        return true;
    }

    public void Expect(params ReadOnlySpan<string> texts)
    {
        if (!Accept(texts))
            throw Unexpected(string.Join(' ', texts).ToUpperInvariant());
    }

    public Token Advance() => Current.Kind == TokenKind.End ? throw Unexpected("more") : _tokens[Index++];

    /// <summary>ksqlDB's names without quotes are upper case, so the same name in quotes is too.</summary>
    public string Name()
    {
        var (kind, text, _, _) = Current.Kind is TokenKind.Word or TokenKind.QuotedName ? Advance()
            : throw Unexpected("a name");
        if (kind == TokenKind.Word || !text.Any(char.IsLower))
            return text.ToLowerInvariant();
        QuotedNames.Add(text);
        return text;
    }

    /// <summary>Reads the name of a struct's field. In ksqlDB a and `a` are two names, and here they are one.
    /// </summary>
    public string FieldName()
    {
        var at = At;
        var isLowerCase = Current.Kind == TokenKind.QuotedName && Current.Text.Any(char.IsLower);
        var name = Name();
        return _fields.TryAdd(name, isLowerCase) || _fields[name] == isLowerCase ? name
            : throw SqlException.Unsupported($"a field `{name}` beside a field {name.ToUpperInvariant()}", at);
    }

    /// <summary>Reads a number and its unit, and returns microseconds.</summary>
    public long Duration()
    {
        if (Current.Kind != TokenKind.Number || !int.TryParse(Current.Text, out var count))
            throw Unexpected("a whole number");
        Index++;
        if (!Units.TryGetValue(Current.Text.TrimEnd('s'), out var unit))
            throw Unexpected("MILLISECONDS, SECONDS, MINUTES, HOURS or DAYS");
        Index++;
        return Times.Checked((Int128)count * unit);
    }

    /// <summary>Reads a type. ksqlDB's DECIMAL, STRING, BYTES, ARRAY, MAP and STRUCT are this engine's too.</summary>
    public SqlType Type() => Nested(() =>
    {
        if (Accept("array", "<"))
            return Closed(SqlType.ArrayOf(Type()));
        if (Accept("map", "<"))
        {
            if (Type().Kind != TypeKind.Text)
                throw SqlException.Unsupported("a map whose keys are not text", At);
            Expect(",");
            return Closed(SqlType.MapOf(Type()));
        }
        if (Accept("struct", "<"))
            return Closed(SqlType.StructOf(Separated(() => new SqlField(FieldName(), Type()))));
        var at = At;
        var name = Name();
        if (name == "decimal")
            name += $"({string.Join(',', InParentheses(() => Separated(() => Advance().Text)))})";
        else
            Accept("(", "string", ")");
        return name is "boolean" or "int" or "integer" or "bigint" or "double" or "string" or "varchar" or "bytes"
            or "date" or "time" or "timestamp" || name.StartsWith("decimal(", StringComparison.Ordinal)
            ? Parser.ParseType(name) : throw SqlException.Unsupported($"the type {name} in ksqlDB's statements", at);
    });

    public List<T> Separated<T>(Func<T> read)
    {
        var items = new List<T>();
        do
            items.Add(read());
        while (Accept(","));
        return items;
    }

    public T InParentheses<T>(Func<T> read)
    {
        Expect("(");
        var result = read();
        Expect(")");
        return result;
    }

    public T Nested<T>(Func<T> read)
    {
        var result = ++_depth > Limits.Depth ? throw Limits.TooDeep(At) : read();
        _depth--;
        return result;
    }

    public SqlException Unexpected(string wanted) => new(SqlState.SyntaxError,
        Current.Kind == TokenKind.End ? "syntax error at end of input" : $"syntax error at or near \"{Current.Text}\"",
        At)
    {
        Hint = $"Expected {wanted}. The statement is read as one of ksqlDB; CREATE MATERIALIZED VIEW takes any query.",
    };

    /// <summary>The lexer takes the end of two types for an operator.</summary>
    private SqlType Closed(SqlType type)
    {
        if (Is(">>"))
            _tokens[Index] = Current with { Text = ">" };
        else
            Expect(">");
        return type;
    }
}
