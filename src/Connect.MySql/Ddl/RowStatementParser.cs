namespace Millrace.Connect.MySql.Ddl;

/// <summary>
/// Finds the tables that SQL writes and the routines that it calls. The SQL is one statement or the body of a stored
/// program, and the server has accepted it.
/// </summary>
internal sealed class RowStatementParser
{
    private static readonly string[] NoAliases =
    [
        "set", "where", "on", "using", "join", "inner", "cross", "left", "right", "natural", "straight_join", "use",
        "ignore", "force", "for", "order", "limit", "returning",
    ];

    private readonly Tokens _tokens;
    private readonly List<TableName> _written = [];
    private readonly List<(TableName Table, string Column)> _candidates = [];

    private RowStatementParser(Tokens tokens) => _tokens = tokens;

    public static RowStatement Parse(string sql, StatementContext context)
    {
        var parser = new RowStatementParser(new Tokens(sql, context));
        var isUnreadable = false;
        try
        {
            parser.ReadWrites();
        }
        catch (FormatException)
        {
            isUnreadable = true;
        }
        var calls = NamesIn(sql, context).Where(it => it.IsCalled && !parser._written.Contains(it.Name));
        return new RowStatement([.. parser._written.Distinct()])
        {
            Candidates = parser._candidates,
            Calls = [.. calls.Distinct()],
            IsUnreadable = isUnreadable,
        };
    }

    /// <summary>Every word and pair of words, as if it named a table or a routine.</summary>
    public static IEnumerable<Mention> NamesIn(string sql, StatementContext context)
    {
        var tokens = new Tokens(sql, context);
        for (var previous = tokens.Next(); tokens.Peek().Kind != TokenKind.End;)
        {
            var (token, isQualified) = (tokens.Peek(), tokens.Peek(1).Is("."));
            if (token.IsName && (!isQualified || tokens.Peek(2).IsName))
            {
                var name = tokens.Table();
                var isTable = previous.Is("table") || previous.Is("exists") || previous.Is("references");
                yield return new Mention(name, isQualified, previous.Is("call") || (!isTable && tokens.Peek().Is("(")));
            }
            else
            {
                tokens.Next();
            }
            previous = token;
        }
    }

    private void ReadWrites()
    {
        for (Token previous = default; _tokens.Peek().Kind != TokenKind.End;)
        {
            var token = _tokens.Next();
            var isVerb = !(previous.Is("on") || previous.Is("key") || previous.Is("or") || previous.Is("."));
            if (isVerb && (token.Is("insert") || token.Is("replace")))
                ReadInsert();
            else if (isVerb && token.Is("update"))
                ReadUpdate();
            else if (isVerb && token.Is("delete"))
                ReadDelete();
            else if (token.Is("into") && _tokens.Take("table")) // LOAD DATA
                _written.Add(_tokens.Table());
            previous = token;
        }
    }

    private void SkipModifiers()
    {
        while (_tokens.IsAny("low_priority", "delayed", "high_priority", "quick", "ignore"))
            _tokens.Next();
    }

    /// <summary>INSERT and REPLACE are also functions, and REPLACE is an option of CREATE TABLE ... SELECT.</summary>
    private void ReadInsert()
    {
        SkipModifiers();
        _tokens.Take("into");
        _tokens.Take("table");
        if (_tokens.Peek().IsName && !_tokens.IsAny("select", "as"))
            _written.Add(_tokens.Table());
    }

    private void ReadUpdate()
    {
        SkipModifiers();
        if (!_tokens.Peek().IsName && !_tokens.Peek().Is("("))
            return; // SELECT ... FOR UPDATE
        var tables = ReadReferences();
        if (!_tokens.Take("set"))
            return;
        do
        {
            var parts = ReadParts();
            if (parts.Count == 1 && tables.Count > 1)
                _candidates.AddRange(tables.Select(it => (it.Table, parts[0])));
            else
                _written.AddRange(parts.Count == 1 ? tables.Select(it => it.Table) : Resolve(parts[^2], tables));
            while (!_tokens.IsAtItemEnd && !_tokens.IsAny("where", "order", "limit"))
                _tokens.Skip();
        }
        while (_tokens.Take(","));
    }

    /// <summary>The forms are DELETE FROM t, DELETE a, b FROM tables, and DELETE FROM a, b USING tables.</summary>
    private void ReadDelete()
    {
        SkipModifiers();
        _tokens.Take("history");
        _tokens.Take("from");
        var targets = new List<List<string>>();
        do
            targets.Add(ReadParts());
        while (_tokens.Take(","));
        var context = _tokens.Context;
        if (_tokens.TakeAny("from", "using"))
        {
            var tables = ReadReferences();
            _written.AddRange(targets.SelectMany(parts => Resolve(parts[^1], tables)));
        }
        else
        {
            _written.AddRange(targets.Select(parts => new TableName(
                context.Stored(parts.Count > 1 ? parts[0] : context.Database), context.Stored(parts[^1]))));
        }
    }

    private static IEnumerable<TableName> Resolve(string alias, List<(TableName Table, string Alias)> tables) =>
        tables.Where(it => DeclaredTable.Names.Equals(it.Alias, alias)).Select(it => it.Table);

    /// <summary>Reads a name with its qualifiers, but without a final star.</summary>
    private List<string> ReadParts()
    {
        List<string> parts = [_tokens.Name()];
        while (_tokens.Take(".") && !_tokens.Take("*"))
            parts.Add(_tokens.Name());
        return parts;
    }

    /// <summary>Reads joined tables. A subquery is never written, so it is skipped.</summary>
    private List<(TableName Table, string Alias)> ReadReferences()
    {
        var tables = new List<(TableName, string)>();
        for (var expectsTable = true; !_tokens.IsAtEnd && !_tokens.IsAny("set", "where");)
        {
            var isSubquery = _tokens.Peek(1).Is("select") || _tokens.Peek(1).Is("with") || _tokens.Peek(1).Is("values");
            if (expectsTable && !isSubquery && _tokens.Take("("))
                continue;
            if (expectsTable && _tokens.Peek().IsName)
            {
                var table = _tokens.Table();
                if (_tokens.Take("partition"))
                    _tokens.Skip();
                _tokens.Take("as");
                tables.Add((table, _tokens.Peek().IsName && !_tokens.IsAny(NoAliases) ? _tokens.Name() : table.Table));
                expectsTable = false;
                continue;
            }
            expectsTable = _tokens.IsAny(",", "join", "straight_join");
            if (_tokens.Take("for", "join")) // an index hint
                continue;
            _tokens.Skip();
        }
        return tables;
    }
}
