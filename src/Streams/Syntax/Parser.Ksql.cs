namespace Millrace.Streams.Syntax;

public sealed partial class Parser
{
    /// <summary>
    /// Skips a statement that has syntax which only ksqlDB has; null for any other. The session translates its text,
    /// since that needs the catalog. The result has only the kind of statement and its object.
    /// </summary>
    private Statement? AcceptKsql()
    {
        if (!(Is("create") || Is("insert") || Is("select")) || !HasKsqlSyntax())
            return null;
        var start = _index;
        var none = new ValuesQuery(Current.At, []);
        Statement statement = new SelectStatement(none);
        if (Accept("insert", "into"))
        {
            statement = new InsertStatement(ParseName(), [], none, new Emit());
        }
        else if (Accept("create"))
        {
            Accept("or", "replace");
            Accept("source");
            var kind = Accept("stream") ? ObjectKind.Stream : Accept("table") ? ObjectKind.Table : throw Unexpected();
            Accept("if", "not", "exists");
            statement = new CreateRelation(kind, ParseLabel(), [], [], null);
        }
        while (Current.Kind != TokenKind.End && !Is(";"))
        {
            if (Is("emit") && _tokens[start].Text == "select")
                statement = new SubscribeStatement(none, new Emit(OnClose: Is("final", 1)));
            Advance();
        }
        return statement with { IsKsql = true };
    }

    private bool HasKsqlSyntax()
    {
        // The word before each open parenthesis.
        var callers = new Stack<string>();
        for (var i = 1; _index + i < _tokens.Count && !Is(";", i); i++)
        {
            var caller = callers.TryPeek(out var word) ? word : null;
            var isOption = caller == "with" && callers.Count == 1 && Is("create") && !IsConnector();
            var isFound = _tokens[_index + i] is { Kind: TokenKind.Word or TokenKind.Symbol } token && token.Text switch
            {
                "kafka_topic" or "value_format" => isOption && Is("=", i + 1) && !Is(".", i - 1),
                "window" => IsWindow(i + 1) || (IsWindow(i + 2) && _tokens[_index + i + 1].Kind == TokenKind.Word),
                "=>" => caller is "transform" or "filter" or "reduce",
                "within" => caller is null && IsNumber(Is("(", i + 1) ? i + 2 : i + 1),
                "partition" => caller is null && Is("by", i + 1),
                ":=" => caller is "struct" or "map",
                "->" => Is("*", i + 1),
                _ => false,
            };
            if (isFound)
                return true;
            if (Is("(", i))
                callers.Push(_tokens[_index + i - 1].Text);
            else if (Is(")", i))
                callers.TryPop(out _);
        }
        return false;

        bool IsWindow(int ahead) =>
            (Is("tumbling", ahead) || Is("hopping", ahead) || Is("session", ahead)) && Is("(", ahead + 1);

        bool IsNumber(int ahead) => _tokens[_index + ahead].Kind == TokenKind.Number;

        bool IsConnector() => Is("sink", 1) || (Is("source", 1) && !Is("stream", 2) && !Is("table", 2));
    }
}
