using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

public sealed partial class Parser
{
    private static readonly string[] SessionVerbs =
    [
        "set", "reset", "begin", "start", "commit", "end", "rollback", "abort", "discard", "deallocate", "close",
        "unlisten", "savepoint", "release",
    ];

    private static readonly string[] RefusedVerbs =
    [
        "update", "delete", "merge", "truncate", "copy", "grant", "revoke", "vacuum", "analyze", "refresh", "listen",
        "notify", "declare", "fetch", "prepare", "execute", "call", "do", "lock", "comment",
    ];

    private Statement ParseStatement()
    {
        if (AcceptKsql() is { } ksql)
            return ksql;
        if (Current.Kind == TokenKind.Word && RefusedVerbs.Contains(Current.Text))
            throw SqlException.Unsupported(Current.Text.ToUpperInvariant(), Current.At);
        if (Current.Kind == TokenKind.Word && SessionVerbs.Contains(Current.Text))
            return new SessionStatement(Advance().Text, RestOfStatement());
        if (Accept("create"))
            return Is("index") || Is("unique") ? ParseCreateIndex() : ParseCreate();
        if (Accept("drop", "function"))
            return new DropStatement(ObjectKind.Function, IfExists: Accept("if", "exists"), Name: ParseFunctionName(),
                Cascades: !Accept("restrict") && Accept("cascade"));
        if (Is("function", 2) && _tokens[_index + 3].Kind is TokenKind.Word or TokenKind.QuotedName
            && Accept("show", "create", "function"))
            return new DescribeStatement(ParseFunctionName(), ShowsDefinition: true);
        if (Is("model", 2) && _tokens[_index + 3].Kind is TokenKind.Word or TokenKind.QuotedName
            && Accept("show", "create", "model"))
            return new DescribeStatement(ParseRelationName(), ShowsDefinition: true);
        if (Accept("drop", "index"))
            return ParseDropIndex();
        if (Accept("drop"))
            return new DropStatement(Accept("query") ? ObjectKind.Query : ParseKind("DROP"),
                IfExists: Accept("if", "exists"), Name: ParseRelationName(),
                Cascades: !Accept("restrict") && Accept("cascade"));
        if (Accept("insert"))
            return ParseInsert();
        if (Accept("subscribe"))
            return ParseSubscribe();
        if (Accept("test"))
            return ParseTest();
        if (Accept("import"))
            return ParseImport();
        if (Accept("verify"))
            return ParseVerify();
        if (Accept("explain"))
            return ParseExplain();
        if (Accept("show"))
            return Accept("create") ? new DescribeStatement(ParseObjectName(), ShowsDefinition: true)
                : new ShowStatement(new Name(At: Current.At, Text: string.Join(' ', RestOfStatement())));
        if (Accept("describe") || Accept("desc"))
            return new DescribeStatement(ParseObjectName(), ShowsDefinition: false);
        if (Is("pause") is var pauses && (Accept("pause") || Accept("resume")))
            return new PauseStatement(ParseObjectName(), pauses);
        if (Accept("flush"))
            return new FlushStatement();
        if (Accept("alter"))
            return ParseAlter();
        if (Accept("export"))
        {
            var name = ParseObjectName();
            if (Accept("as", "csharp"))
                return new ExportView(name, []) { IsCSharp = true };
            Expect("as", "flink", "sql");
            return new ExportView(name, ParseWith());
        }
        var query = ParseQuery();
        var emit = ParseEmit();
        return emit.OnClose is null && emit.Grace is null
            ? new SelectStatement(query) : new SubscribeStatement(query, emit);
    }

    private List<string> RestOfStatement()
    {
        var words = new List<string>();
        while (Current.Kind != TokenKind.End && !Is(";"))
            words.Add(Advance().Text);
        return words;
    }

    private ObjectKind? AcceptKind()
    {
        foreach (var kind in Enum.GetValues<ObjectKind>()
            .Except([ObjectKind.Query, ObjectKind.Schema, ObjectKind.Function, ObjectKind.Model]))
        {
            if (Accept(kind.Keywords().ToLowerInvariant().Split(' ')))
                return kind;
        }
        return null;
    }

    private ObjectKind ParseKind(string verb)
    {
        if (Current is
            {
                Kind: TokenKind.Word, Text: "index" or "unique" or "function" or "schema" or "database"
            or "sequence" or "role" or "user" or "trigger" or "extension" or "temporary" or "temp"
            or "aggregate" or "procedure"
            })
            throw SqlException.Unsupported($"{verb} {Current.Text.ToUpperInvariant()}", Current.At);
        if (Accept("materialized"))
        {
            Expect("view");
            return ObjectKind.MaterializedView;
        }
        return AcceptKind() ?? (Accept("model") ? ObjectKind.Model : throw Unexpected());
    }

    /// <summary>Parses a name that may follow its kind.</summary>
    private Name ParseObjectName()
    {
        if (_index + 1 < _tokens.Count && _tokens[_index + 1].Kind is TokenKind.Word or TokenKind.QuotedName)
            AcceptKind();
        return ParseRelationName();
    }

    private CreateStatement ParseCreate()
    {
        var orReplace = Accept("or", "replace");
        if (Accept("function"))
            return ParseCreateFunction() with { OrReplace = orReplace };
        if (Accept("aggregate"))
            return ParseCreateAggregate() with { OrReplace = orReplace };
        var kind = ParseKind("CREATE");
        var ifNotExists = Accept("if", "not", "exists");
        var name = ParseRelationName();
        CreateStatement statement;
        if (kind == ObjectKind.Type)
        {
            statement = ParseCreateType(name);
        }
        else if (kind == ObjectKind.Model)
        {
            statement = new CreateModel(name) { Options = ParseWith() };
        }
        else if (kind == ObjectKind.Source && Accept("from"))
        {
            statement = ParseSource(name) with { Options = ParseWith() };
        }
        else if (kind is ObjectKind.Sink or ObjectKind.Source)
        {
            if (kind == ObjectKind.Sink)
                Expect("from");
            else if (Is("("))
                throw SqlException.Unsupported("a source other than a connector", Current.At, Remedies.Topic);
            statement = new CreateConnector(kind, name, kind == ObjectKind.Sink ? ParseRelationName() : null);
            statement = statement with { Options = ParseWith() };
        }
        else if (kind is ObjectKind.Stream or ObjectKind.Table && Is("("))
        {
            statement = InParentheses(() => ParseElements(kind, name)) with { Options = ParseWith() };
        }
        else
        {
            var columns = ParseNames();
            var options = ParseWith();
            statement = Accept("as")
                ? new CreateView(kind == ObjectKind.View ? kind : ObjectKind.MaterializedView, name, columns,
                    ParseQuery(), ParseEmit())
                { IsWrittenAsStream = kind == ObjectKind.Stream }
                : kind is ObjectKind.Stream or ObjectKind.Table ? new CreateRelation(kind, name, [], [], null)
                : throw Unexpected();
            statement = statement with { Options = options };
        }
        return statement with { OrReplace = orReplace, IfNotExists = ifNotExists };
    }

    private CreateRelation ParseElements(ObjectKind kind, Name name)
    {
        var columns = new List<ColumnDefinition>();
        var key = new List<Name>();
        WatermarkDefinition? watermark = null;
        do
        {
            if (watermark is null && Accept("watermark", "for"))
            {
                var column = ParseName();
                Expect("as");
                watermark = new WatermarkDefinition(column, ParseTerm());
            }
            else if (!AcceptKey(key, () => InParentheses(() => Separated(ParseName))))
            {
                columns.Add(ParseColumn(key));
            }
        }
        while (Accept(","));
        return new CreateRelation(kind, name, columns, key, watermark);
    }

    private ColumnDefinition ParseColumn(List<Name> key)
    {
        if (Is("(", 1) || Is("key", 1))
            RefuseConstraints();
        var name = ParseName();
        if (Accept("as"))
            return new ColumnDefinition(name, null, Computed: ParseTerm());
        var column = new ColumnDefinition(name, ParseType());
        while (true)
        {
            RefuseConstraints();
            if (Accept("not", "null"))
                column = column with { IsNotNull = true };
            else if (!Accept("null") && !AcceptKey(key, () => [name]))
                return column;
        }
    }

    private void RefuseConstraints()
    {
        if (Current is { Kind: TokenKind.Word, Text: "default" or "unique" or "check" or "references" or "foreign" })
            throw SqlException.Unsupported($"{Current.Text.ToUpperInvariant()} in a column list", Current.At);
    }

    private bool AcceptKey(List<Name> key, Func<List<Name>> names)
    {
        var at = Current.At;
        if (!Accept("primary", "key"))
            return false;
        if (key.Count > 0)
            throw new SqlException(SqlState.InvalidDefinition, "multiple primary keys are not allowed", at);
        key.AddRange(names());
        Accept("not", "enforced");
        return true;
    }

    private List<Option> ParseWith() => Is("(", 1) && Accept("with") ? ParseOptions() : [];

    private List<Option> ParseOptions() => InParentheses(() => Separated(() =>
    {
        var name = Current.Kind == TokenKind.String ? new Name(At: Current.At, Text: Advance().Text) : ParseLabel();
        while (Accept("."))
            name = name with { Text = $"{name.Text}.{ParseLabel().Text}" };
        if (!Accept("=") && (Is(",") || Is(")")))
            return new Option(name, "true");
        var sign = Accept("-") ? "-" : "";
        return Current.Kind is TokenKind.String or TokenKind.Number or TokenKind.Word
            ? new Option(name, sign + Advance().Text) : throw Unexpected("a value");
    }));

    private InsertStatement ParseInsert()
    {
        Expect("into");
        var insert = new InsertStatement(ParseRelationName(), Is("select", 1) ? [] : ParseNames(), ParseQuery(),
            ParseEmit());
        Refuse("on", "ON CONFLICT", "An INSERT into a table replaces the row with the same key.");
        Refuse("returning", "RETURNING");
        return insert;
    }

    private TestStatement ParseTest()
    {
        var query = Is("(") ? InParentheses(ParseQuery) : SelectAll(new FromRelation(ParseRelationName()));
        var given = new List<InsertStatement>();
        while (Accept("given"))
            given.Add(new InsertStatement(
                ParseRelationName(), Is("select", 1) ? [] : ParseNames(), ParseQuery(), new Emit()));
        Expect("expect");
        return new TestStatement(query, given, Accept("no", "rows") ? null : ParseQuery());
    }

    private ExplainStatement ParseExplain()
    {
        if (Accept("analyze") || Accept("(", "analyze", ")"))
            return new ExplainStatement(ParseQuery(), ParseEmit()) { Analyzes = true };
        Accept("state");
        var at = Current.At;
        if (Accept("create"))
        {
            return ParseCreate() is CreateView view ? new ExplainStatement(view.Query, view.Emit)
                : throw SqlException.Unsupported("EXPLAIN of this statement", at);
        }
        if (IsQuery() || Is("("))
            return new ExplainStatement(ParseQuery(), ParseEmit());
        var name = ParseObjectName();
        return new ExplainStatement(SelectAll(new FromRelation(name)), new Emit(), name);
    }

    private SubscribeStatement ParseSubscribe()
    {
        Accept("to");
        var statement = Is("(") ? InParentheses(() => new SubscribeStatement(ParseQuery(), ParseEmit()))
            : IsQuery() ? new SubscribeStatement(ParseQuery(), ParseEmit())
            : new SubscribeStatement(SelectAll(new FromRelation(ParseRelationName())), new Emit());
        while (true)
        {
            if (Accept("as", "of"))
            {
                statement = Current.Kind == TokenKind.Number && long.TryParse(Current.Text, out var epoch)
                    ? statement with { AsOf = epoch } : throw Unexpected("an epoch");
                Advance();
            }
            else if (Accept("envelope"))
            {
                statement = statement with
                {
                    Envelope = Accept("upsert") ? Envelope.Upsert
                        : Accept("debezium") ? Envelope.Debezium : throw Unexpected(),
                };
            }
            else if (ParseWith() is { Count: > 0 } list)
            {
                var options = new Options(list, "snapshot", "progress");
                statement = statement with
                {
                    HasSnapshot = options.Flag("snapshot") ?? true,
                    HasProgress = options.Flag("progress") ?? false,
                };
            }
            else
            {
                return statement;
            }
        }
    }
}
