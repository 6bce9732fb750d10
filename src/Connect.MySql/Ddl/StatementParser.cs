namespace Millrace.Connect.MySql.Ddl;

/// <summary>
/// Classifies the statements of the binlog. It never fails: DDL that it cannot read is an
/// <see cref="UnreadableStatement"/> that names the tables, and statements about other objects are not read at all.
/// </summary>
internal sealed class StatementParser
{
    private readonly string _sql;
    private readonly Tokens _tokens;
    private readonly List<TableName> _named = [];

    private StatementParser(string sql, StatementContext context) => (_sql, _tokens) = (sql, new(sql, context));

    public static Statement Parse(string sql, StatementContext context)
    {
        var parser = new StatementParser(sql, context);
        try
        {
            return parser.Read();
        }
        catch (FormatException e)
        {
            // The rest of an ALTER TABLE may give the table a new name.
            var tokens = parser._tokens;
            while (!tokens.IsAtEnd)
            {
                if (!tokens.Next().Is("rename") || tokens.IsAny("column", "index", "key"))
                    continue;
                tokens.TakeAny("to", "as", "=");
                if (tokens.Peek().IsName && (!tokens.Peek(1).Is(".") || tokens.Peek(2).IsName))
                    parser.Table();
            }
            return new UnreadableStatement(parser._named, e.Message);
        }
    }

    private Statement Read()
    {
        if (_tokens.Take("set", "statement"))
        {
            while (!_tokens.IsAtEnd && !_tokens.Take("for"))
                _tokens.Skip();
        }
        var verb = _tokens.Next();
        return (verb.Kind == TokenKind.Word ? verb.Text.ToLowerInvariant() : "") switch
        {
            "create" => ReadCreate(),
            "alter" => ReadAlter(),
            "drop" => ReadDrop(),
            "rename" when _tokens.TakeAny("table", "tables") => ReadRename(),
            "truncate" => ReadTruncate(),
            "insert" or "replace" or "update" or "delete" or "with" or "select" or "do" or "call" => ReadRows(),
            "load" when _tokens.IsAny("data", "xml") => ReadRows(),
            _ => new OtherStatement(),
        };
    }

    private TableName Table()
    {
        _named.Add(_tokens.Table());
        return _named[^1];
    }

    private Statement ReadCreate()
    {
        var replaces = _tokens.Take("or", "replace");
        if (_tokens.TakeAny("database", "schema"))
        {
            var isConditional = _tokens.Take("if", "not", "exists");
            var database = _tokens.Context.Stored(_tokens.Name());
            return new CreateDatabase(database, DatabaseCharset() ?? _tokens.Context.ServerCharset, isConditional)
            {
                Replaces = replaces,
            };
        }
        if (_tokens.Take("temporary") && _tokens.TakeAny("table", "sequence"))
        {
            _tokens.Take("if", "not", "exists");
            return ReadRows() with { CreatesTemporary = _tokens.Table() };
        }
        if (!_tokens.IsAny("table", "sequence"))
            return ReadCreateIndex(replaces);
        var parser = new TableParser(_tokens);
        parser.Edit.IsSequence = _tokens.Next().Is("sequence");
        var ifNotExists = _tokens.Take("if", "not", "exists");
        var name = Table();
        if (_tokens.Take("like") || _tokens.Take("(", "like"))
            return new CreateTable(name, ifNotExists, _tokens.Table(), parser.Edit);
        if (!parser.Edit.IsSequence)
            parser.ReadCreate();
        return parser.HasQuery ? ReadRows() with { Tables = [name], Creates = true }
            : new CreateTable(name, ifNotExists, null, parser.Edit);
    }

    private Statement ReadCreateIndex(bool replaces)
    {
        var isUnique = _tokens.Take("unique");
        _tokens.TakeAny("fulltext", "spatial", "vector");
        if (!_tokens.Take("index"))
            return new OtherStatement();
        _tokens.Take("if", "not", "exists");
        var index = _tokens.Name();
        while (!_tokens.IsAtEnd && !_tokens.Take("on"))
            _tokens.Next();
        var (table, parser) = (Table(), new TableParser(_tokens));
        if (replaces)
            parser.Edit.DroppedIndexes.Add(index);
        parser.ReadIndex(index, isUnique);
        return new AlterTable(table, parser.Edit) { IsIndexStatement = true };
    }

    private Statement ReadAlter()
    {
        if (_tokens.TakeAny("database", "schema"))
        {
            var isUnnamed = _tokens.IsAny("default", "character", "char", "charset", "collate", "read");
            var database = _tokens.Context.Stored(isUnnamed ? _tokens.Context.Database : _tokens.Name());
            return new AlterDatabase(database, DatabaseCharset());
        }
        _tokens.Take("online");
        var ignores = _tokens.Take("ignore");
        if (!_tokens.Take("table"))
            return new OtherStatement();
        _tokens.Take("if", "exists");
        var (name, parser) = (Table(), new TableParser(_tokens));
        var onlyRenames = IsAtFinalRename();
        try
        {
            parser.ReadAlter();
        }
        finally
        {
            if (parser.Edit.NewName is { } renamed)
                _named.Add(renamed);
        }
        if (ignores && (parser.Edit.RestrictsRows || parser.Edit.AddedIndexes.Exists(index => index.IsUnique)))
            parser.Edit.UnloggedRows = "ALTER IGNORE TABLE";
        return new AlterTable(name, parser.Edit) { OnlyRenames = onlyRenames };
    }

    /// <summary>An edit lacks the clauses that the parser skips, so only the tokens show that none follows.</summary>
    private bool IsAtFinalRename()
    {
        if (!_tokens.IsAny("rename"))
            return false;
        var afterName = _tokens.Peek(1).Is("to") || _tokens.Peek(1).Is("as") ? 3 : 2;
        var next = _tokens.Peek(_tokens.Peek(afterName).Is(".") ? afterName + 2 : afterName);
        return next.Kind == TokenKind.End || next.Is(";");
    }

    private string? DatabaseCharset()
    {
        string? charset = null;
        while (!_tokens.IsAtEnd)
        {
            if (TableParser.ReadCharset(_tokens) is { } named)
                charset = named == "default" ? _tokens.Context.ServerCharset : named;
            else
                _tokens.Next();
        }
        return charset;
    }

    private Statement ReadDrop()
    {
        var isTemporary = _tokens.Take("temporary");
        var kind = _tokens.Next();
        _tokens.Take("if", "exists");
        if (kind.Is("database") || kind.Is("schema"))
            return new DropDatabase(_tokens.Context.Stored(_tokens.Name()));
        if (kind.Is("index"))
        {
            var edit = new TableEdit { DroppedIndexes = { _tokens.Name() } };
            _tokens.Expect("on");
            return new AlterTable(Table(), edit) { IsIndexStatement = true };
        }
        if (!kind.Is("table") && !kind.Is("tables") && !kind.Is("sequence"))
            return new OtherStatement();
        do
            Table();
        while (_tokens.Take(","));
        return isTemporary ? new DropTemporaryTables(_named) : new DropTables(_named);
    }

    private RenameTables ReadRename()
    {
        _tokens.Take("if", "exists");
        var pairs = new List<(TableName, TableName)>();
        do
        {
            var from = Table();
            while (!_tokens.IsAtEnd && !_tokens.Take("to"))
                _tokens.Next();
            pairs.Add((from, Table()));
        }
        while (_tokens.Take(","));
        return new RenameTables(pairs);
    }

    private TruncateTable ReadTruncate()
    {
        _tokens.Take("table");
        return new TruncateTable(Table());
    }

    private RowStatement ReadRows() => RowStatementParser.Parse(_sql, _tokens.Context);
}
