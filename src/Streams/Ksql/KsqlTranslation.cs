using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Ksql;

/// <summary>
/// One of ksqlDB's statements in this engine's SQL. The catalog stores the translation, so that an object keeps its
/// meaning when the rules here change.
/// </summary>
internal sealed class KsqlTranslation
{
    private static readonly HashSet<string> OwnFunctions =
        [.. KsqlFunctions.Names.Except(Functions.Names).Except(AggregateCall.Names).Except(["trim", "ifnull"])];

    private static readonly string[] PseudoColumns =
        [RecordLayout.RowTime, RecordLayout.WindowStart, RecordLayout.WindowEnd, "rowpartition", "rowoffset"];

    private readonly KsqlTokens _tokens;
    private readonly BindContext _context;
    private readonly Position _at;

    private KsqlTranslation(KsqlTokens tokens, BindContext context, Statement statement)
    {
        _tokens = tokens;
        _context = context;
        _at = statement.At;
        Sql = tokens.Accept("create") ? Create() : tokens.Accept("insert", "into") ? Insert()
            : Select(isContinuous: statement is SubscribeStatement);
        if (tokens.Current.Kind != TokenKind.End)
            throw tokens.Unexpected("the end of the statement");
    }

    public string Sql { get; }

    /// <summary>Where the statement does not do what it would in ksqlDB.</summary>
    public List<string> Notices { get; } = [];

    /// <summary>The topic that a declaration creates if it is missing.</summary>
    public (string Name, int Partitions, bool IsCompacted)? NewTopic { get; private set; }

    /// <summary>
    /// Translates a statement that has syntax which only ksqlDB has, or that has one of its forms and uses a relation
    /// which such a statement has made. No statement of an earlier release is either. Returns null for all others.
    /// </summary>
    /// <exception cref="SqlException">The statement is invalid, or uses something that has no translation.</exception>
    public static KsqlTranslation? Of(Statement statement, BindContext context)
    {
        var isCandidate = statement.IsKsql || RelationsOf(statement).Any(it => context.Find(it)?.Layout is not null);
        if (!isCandidate || statement.Origin is not null)
            return null;
        var tokens = new KsqlTokens(statement);
        var isTranslated = statement.IsKsql || statement switch
        {
            CreateView => tokens.All.Take(4).Any(token => token is { Kind: TokenKind.Word, Text: "stream" or "table" }),
            SubscribeStatement => tokens.Is("select")
                && (HasOwnWord(tokens.All) || tokens.All.Any(token => token is { Kind: TokenKind.Word, Text: "emit" })),
            InsertStatement { Query: SelectQuery { From: not null } } => true,
            _ => HasOwnWord(tokens.All),
        };
        return isTranslated ? new KsqlTranslation(tokens, context, statement) : null;
    }

    private static bool HasOwnWord(IReadOnlyList<Token> tokens) => tokens.Zip(tokens.Skip(1)).Any(pair => pair switch
    {
        ({ Kind: TokenKind.Symbol, Text: "->" }, { Kind: TokenKind.Word }) => true,
        ({ Kind: TokenKind.Word } name, { Kind: TokenKind.Symbol, Text: "(" }) => OwnFunctions.Contains(name.Text),
        (_, var next) => next.Kind == TokenKind.Word && PseudoColumns.Contains(next.Text),
    });

    private static IEnumerable<Name> RelationsOf(Statement statement) => statement switch
    {
        CreateView { Query: SelectQuery query } => RelationsOf(query.From),
        SelectStatement { Query: SelectQuery query } => RelationsOf(query.From),
        SubscribeStatement { Query: SelectQuery query } => RelationsOf(query.From),
        InsertStatement { Query: SelectQuery query } => RelationsOf(query.From),
        InsertStatement insert => [insert.Target],
        _ => [],
    };

    private static IEnumerable<Name> RelationsOf(FromItem? from) => from switch
    {
        FromRelation relation => [relation.Name],
        FromJoin join => RelationsOf(join.Left).Concat(RelationsOf(join.Right)),
        _ => [],
    };

    private string Select(bool isContinuous)
    {
        var query = new KsqlQuery(_tokens, _context, Notices);
        return query.Sql(query.Items, isContinuous);
    }

    private string Create()
    {
        var replaces = _tokens.Accept("or", "replace") ? "OR REPLACE " : "";
        _tokens.Accept("source");
        var isTable = _tokens.Advance().Text == "table";
        var ifMissing = _tokens.Accept("if", "not", "exists") ? "IF NOT EXISTS " : "";
        var name = _tokens.Name();
        var columns = _tokens.Is("(") ? _tokens.InParentheses(() => _tokens.Separated(() => Column(isTable))) : [];
        var options = new KsqlOptions(_tokens, Notices);
        var topic = options.Topic ?? (_tokens.QuotedNames.Contains(name) ? name : name.ToUpperInvariant());
        return columns.Count == 0 && _tokens.Accept("as")
            ? Statement("MATERIALIZED VIEW", Derivation(topic, isTable, options))
            : Statement(isTable ? "TABLE" : "STREAM", Declaration(topic, isTable, columns, options));

        string Statement(string kind, string rest) =>
            $"CREATE {replaces}{kind} {ifMissing}{SqlType.Quote(name)} {rest}";
    }

    private (string Name, SqlType Type, bool IsKey) Column(bool isTable)
    {
        var column =
            (_tokens.Name(), _tokens.Type(), isTable ? _tokens.Accept("primary", "key") : _tokens.Accept("key"));
        return _tokens.Is("header") || _tokens.Is("headers")
            ? throw SqlException.Unsupported("a column of headers", _tokens.At, "Queries have the column _headers.")
            : column;
    }

    private string Declaration(
        string topic, bool isTable, List<(string Name, SqlType Type, bool IsKey)> columns, KsqlOptions options)
    {
        var keys = columns.Where(column => column.IsKey).Select(column => column.Name).ToList();
        string[] bounds = options.Window is null ? [] : [RecordLayout.WindowStart, RecordLayout.WindowEnd];
        var time = options.TimeColumn is { } column ? options.TimeOf(SqlType.Quote(column)) : "ksql_time(_timestamp)";
        List<string> elements =
        [
            .. columns.OrderBy(it => !it.IsKey).Select(it => $"{SqlType.Quote(it.Name)} {it.Type}"),
            .. bounds.Select(bound => $"{bound} timestamp"),
            $"{RecordLayout.RowTime} AS {time}", $"WATERMARK FOR {RecordLayout.RowTime} AS {RecordLayout.RowTime}",
        ];
        if (isTable && keys.Count > 0)
            elements.Add($"PRIMARY KEY ({string.Join(", ", keys.Concat(bounds).Select(SqlType.Quote))})");
        if (options.Partitions is { } partitions)
            NewTopic = (topic, partitions, isTable);
        return $"({string.Join(", ", elements)}) {options.Sql(topic, keys, options.Window, _tokens.QuotedNames, null)}";
    }

    private string Derivation(string topic, bool isTable, KsqlOptions options)
    {
        var query = new KsqlQuery(_tokens, _context, Notices);
        if (query.IsTable != isTable)
            throw new SqlException(SqlState.InvalidDefinition, query.IsTable
                ? "the query's result is a table, so it needs CREATE TABLE"
                : "the query's result is a stream, so it needs CREATE STREAM", _at);
        if (options.Partitions > 1)
            Notices.Add("PARTITIONS has no effect: a query's topic has one partition");
        var time = isTable ? null : TimeOf(query, options);
        var keys = query.TakeKeys(_at);
        List<KsqlItem> items = [.. keys, .. query.Items, .. query.WindowItems()];
        if (items.CountBy(item => item.Name).Any(it => it.Value > 1 || it.Key == RecordLayout.RowTime))
            throw new SqlException(SqlState.DuplicateColumn, "a column's name is repeated or reserved", _at)
            {
                Hint = "Give it another with AS, as ROWTIME, WINDOWSTART and WINDOWEND need.",
            };
        if (time is not null)
            items.Add(new KsqlItem(time, RecordLayout.RowTime));
        else if (options.TimeColumn is not null)
            Notices.Add("TIMESTAMP has no effect: a table's records have the time at which they are written");
        var window = query.WindowSize is { } size ? $"{size / Times.Millisecond} milliseconds" : null;
        options.PassesKeyOn = query.PassesKeyOn;
        var with = options.Sql(
            topic, keys.ConvertAll(key => key.Name), window, _tokens.QuotedNames, query.First.Relation);
        return $"{with} AS {query.Sql(items, isContinuous: true)}";
    }

    private string TimeOf(KsqlQuery query, KsqlOptions options)
    {
        if (options.TimeColumn is not { } name)
            return query.Time;
        var column = query.Items.Find(item => item.Name == name) ?? throw SqlException.Unknown(
            SqlState.UndefinedColumn, "column", name, query.Items.Select(item => item.Name), _at);
        return $"ksql_record_time({options.TimeOf(column.Sql)})";
    }

    private string Insert()
    {
        var at = _tokens.At;
        var name = _tokens.Name();
        var target = new KsqlSource(_context.Find(new Name(name, at))
            ?? throw SqlException.Unknown(SqlState.UndefinedTable, "relation", name, _context.Names(), at), name);
        if (target.Relation.Plan is not null)
            throw SqlException.Unsupported("INSERT INTO a derived stream or table", at,
                "Declare it with its columns, and write each of its queries as INSERT INTO.");
        var columns = _tokens.Is("(") ? _tokens.InParentheses(() => _tokens.Separated(() => Stored(target)))
            : [.. target.Columns.Where(column => column.Computed is null)];
        var head = $"INSERT INTO {SqlType.Quote(name)} "
            + $"({string.Join(", ", columns.Select(it => SqlType.Quote(it.Name)))})";
        if (_tokens.Accept("values"))
        {
            var terms = new KsqlTerms(_tokens, new KsqlScope(_context));
            var index = 0;
            var values = _tokens.InParentheses(
                () => _tokens.Separated(() => terms.Term(columns.ElementAtOrDefault(index++)?.Type)));
            return $"{head} VALUES ({string.Join(", ", values)})";
        }
        var query = new KsqlQuery(_tokens, _context, Notices);
        var keys = target.Keys.Any() ? query.TakeKeys(_at) : [];
        return $"{head} {query.Sql(keys.Concat(query.Items), isContinuous: true)}";
    }

    private Column Stored(KsqlSource target)
    {
        var at = _tokens.At;
        var name = _tokens.Name();
        return target.Find(name) ?? throw (name == RecordLayout.RowTime
            ? SqlException.Unsupported("ROWTIME in an INSERT", at, "Declare a column as the stream's TIMESTAMP.")
            : SqlException.Unknown(SqlState.UndefinedColumn, "column", name, target.Columns.Select(it => it.Name), at));
    }
}
