using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Ksql;

internal sealed record KsqlItem(string Sql, string Name);

/// <summary>One SELECT of ksqlDB, which its constructor reads to the end.</summary>
internal sealed class KsqlQuery
{
    private readonly KsqlTokens _tokens;
    private readonly KsqlScope _scope;
    private readonly KsqlTerms _terms;
    private readonly KsqlFrom _from;
    private readonly List<string> _conditions = [];
    private readonly List<List<string>> _keys;
    private readonly List<string> _having = [];
    private readonly bool _isRekeyed;
    private readonly KsqlAliases _aliases;

    public KsqlQuery(KsqlTokens tokens, BindContext context, List<string> notices)
    {
        _tokens = tokens;
        _scope = new KsqlScope(context);
        _terms = new KsqlTerms(tokens, _scope);
        _from = new KsqlFrom(tokens, _scope, context, notices);

        // The select list is read last, when its names are known.
        tokens.Expect("select");
        var list = tokens.Index;
        while (!tokens.Is("from") || tokens.All[tokens.Index - 1].Text is "distinct" or "->" or ".")
            tokens.Advance();
        _from.Read();
        _keys = _from.Keys;
        _aliases = new KsqlAliases(_scope.Sources.SelectMany(source => source.Columns).Select(column => column.Name));
        if (tokens.Accept("where"))
            _conditions.Add(_terms.Condition());
        if (tokens.Accept("group", "by"))
            _keys = Group();
        else if (_from.WindowSize is not null)
            throw tokens.Unexpected("GROUP BY, which a WINDOW needs");
        else if (_isRekeyed = tokens.Accept("partition", "by"))
            _keys = [.. KeyTerms().Where(term => term != "null").Select(term => new List<string> { term })];
        if (tokens.Accept("having"))
            _having.Add(_terms.Condition());
        IsFinal = tokens.Accept("emit", "final");
        if ((IsFinal || tokens.Accept("emit", "changes")) && tokens.Is("limit"))
            throw SqlException.Unsupported("LIMIT after EMIT", tokens.At, Remedies.ForSyntax("changes", "limit"));
        Limit = tokens.Accept("limit") ? $" LIMIT {_terms.Value()}" : "";
        if (_from.WindowSize == 0 && !IsFinal)
            throw SqlException.Unsupported("WINDOW SESSION with EMIT CHANGES", tokens.At,
                "Write EMIT FINAL, which publishes each session when it has closed.");
        var end = tokens.Index;
        tokens.Index = list;
        Items = [.. tokens.Separated(Item).SelectMany(items => items)];
        tokens.Expect("from");
        tokens.Index = end;
    }

    public List<KsqlItem> Items { get; }

    public string Limit { get; }

    public KsqlSource First => _scope.Sources[0];

    public bool IsTable => _scope.GroupBy.Count > 0 || !First.IsStream;

    /// <inheritdoc cref="RecordLayout.PassesKeyOn"/>
    public bool PassesKeyOn => !IsTable && !_isRekeyed;

    /// <summary>The time of a row of a stream.</summary>
    public string Time => _scope.Time;

    /// <summary>The size of the rows' windows, which may be those of the source; 0 for sessions.</summary>
    public long? WindowSize => _from.WindowSize
        ?? (_scope.GroupBy.Count == 0 && First.Relation.Layout?.Window is { } window ? window.Size ?? 0 : null);

    private bool IsFinal { get; }

    private string Emit
    {
        get
        {
            // Without a GRACE PERIOD, a window of ksqlDB takes records for a day from its start.
            var grace = _from.Grace ?? (_from.WindowSize is { } size && !IsFinal ? Math.Max(0, Times.Day - size) : 0);
            return $" EMIT {(IsFinal ? "FINAL" : "CHANGES")}"
                + (grace > 0 ? $" GRACE PERIOD {KsqlTokens.Interval(grace)}" : "");
        }
    }

    /// <summary>The columns that a table stores with its key.</summary>
    public IEnumerable<KsqlItem> WindowItems()
    {
        var (start, end) = _scope.Window ?? (First.Of(RecordLayout.WindowStart), First.Of(RecordLayout.WindowEnd));
        return WindowSize is null ? [] : [new(start, RecordLayout.WindowStart), new(end, RecordLayout.WindowEnd)];
    }

    /// <summary>Removes the items that make the record's key from <see cref="Items"/>, and returns them.</summary>
    /// <exception cref="SqlException">A part of the key is not selected.</exception>
    public List<KsqlItem> TakeKeys(Position at) => _keys.ConvertAll(equal =>
    {
        var key = equal.Select(term => Items.Find(item => item.Sql == term)).FirstOrDefault(item => item is not null)
            ?? throw new SqlException(SqlState.InvalidDefinition, "the key is missing from the select list", at)
            {
                Hint = "Select the expressions of GROUP BY or PARTITION BY, or else the key of the source or join.",
            };
        Items.Remove(key);

        // The key of an outer join has its value also where the selected side has no row.
        return key with { Sql = equal[0] };
    });

    public string Sql(IEnumerable<KsqlItem> items, bool isContinuous) =>
        $"SELECT {string.Join(", ", items.Select(item => $"{item.Sql} AS {SqlType.Quote(item.Name)}"))}"
        + $" FROM {_from.Sql}" + (_conditions.Count > 0 ? $" WHERE {string.Join(" AND ", _conditions)}" : "")
        + (_scope.GroupBy.Count > 0 ? $" GROUP BY {string.Join(", ", _scope.GroupBy)}" : "")
        + (_having.Count > 0 ? $" HAVING {string.Join(" AND ", _having)}" : "") + Limit + (isContinuous ? Emit : "");

    /// <summary>The keys may be in one pair of parentheses.</summary>
    private List<string> KeyTerms()
    {
        var start = _tokens.Index;
        if (_tokens.Accept("(") && _tokens.Separated(() => _terms.Term()) is [_, _, ..] list && _tokens.Accept(")"))
            return list;
        _tokens.Index = start;
        return _tokens.Separated(() => _terms.Term());
    }

    /// <summary>ksqlDB leaves out the rows that have NULL in a key and the windows that start before 1970. It keeps
    /// the groups of a table that have lost all their rows.</summary>
    private List<List<string>> Group()
    {
        var keys = KeyTerms();

        // A bare constant in GROUP BY would be a column's number.
        _scope.GroupBy.AddRange(keys.Select(Grouped));
        _conditions.AddRange(keys.Select(key => $"{key} IS DISTINCT FROM NULL"));
        if (_from.WindowSize == 0)
            _from.PartitionSessions(First, keys);
        if (_from.WindowSize is not null)
            _scope.GroupBy.AddRange(First.Of("window_start"), First.Of("window_end"));
        if (_from.WindowSize > 0)
            _conditions.Add($"{First.Of("window_start")} >= ksql_time(0)");
        if (!First.IsStream)
            _having.Add($"{AggregateCall.LastingCount}(true) >= 0");
        return keys.ConvertAll(key => new List<string> { Grouped(key), key });

        static string Grouped(string key) => key[0] == '\'' || char.IsAsciiDigit(key[0]) ? $"coalesce({key})" : key;
    }

    private IEnumerable<KsqlItem> Item()
    {
        if (_tokens.Accept("*"))
            return Star(_scope.Sources);
        if (_tokens.Is(".", 1) && _tokens.Is("*", 2))
        {
            var at = _tokens.At;
            var alias = _tokens.Name();
            _tokens.Expect(".", "*");
            return Star([_scope.Sources.Find(source => source.Alias == alias) ?? throw SqlException.Unknown(
                SqlState.UndefinedTable, "relation", alias, _scope.Sources.Select(source => source.Alias), at)]);
        }
        var start = _tokens.Index;
        var place = _tokens.At;
        var term = _terms.Term();
        if (_tokens.Accept("->", "*"))
            return _scope.TypeOf(term, place).Fields
                .Select(field => new KsqlItem($"({term}).{SqlType.Quote(field.Name)}", field.Name));
        return [new KsqlItem(term, _tokens.Accept("as") || _tokens.IsName ? _tokens.Name() : DefaultName(start, term))];
    }

    /// <summary>In a join each name begins with its source's alias. A key that is an expression is added.</summary>
    private List<KsqlItem> Star(List<KsqlSource> sources)
    {
        if (_isRekeyed && _scope.Sources.Count > 1)
            throw SqlException.Unsupported("* with both JOIN and PARTITION BY", _tokens.At, "List the columns.");
        if (_isRekeyed && _keys.Count > 1 && _keys.Exists(key => key[0] == $"ksql_millis({Time})"))
            throw SqlException.Unsupported("* with ROWTIME among several keys", _tokens.At, "List the columns.");
        var items = sources.SelectMany(ColumnsOf, (source, column) => new KsqlItem(
            source.Of(column.Name), _scope.Sources.Count > 1 ? source.Prefixed(column.Name) : column.Name)).ToList();
        foreach (var key in _keys.Where(_ => sources == _scope.Sources && _scope.GroupBy.Count == 0))
        {
            if (!items.Exists(item => key.Contains(item.Sql)))
                items.Add(_isRekeyed ? new(key[0], _aliases.Next()) : new(key[^1], _aliases.Next("rowkey")));
        }
        return items;

        // The former key follows the value's columns.
        IEnumerable<Column> ColumnsOf(KsqlSource source) =>
            _isRekeyed ? source.Columns.OrderBy(column => source.Keys.Contains(column)) : source.Columns;
    }

    /// <summary>Names the term that has just been read.</summary>
    private string DefaultName(int start, string term)
    {
        var written = _tokens.All.Skip(start).Take(_tokens.Index - start).ToList();
        var isField = written is [.., { Kind: TokenKind.Symbol, Text: "->" }, _] && term[^1] == '"';
        var isColumn = written is [_] or [_, { Text: "." }, _] && (written[0].Kind == TokenKind.QuotedName
            || (written[0].Kind == TokenKind.Word && !Parser.IsReserved(written[0].Text)));
        if (!isField && !isColumn)
            return _aliases.Next();
        _tokens.Index--;
        var name = _tokens.Name();
        if (isField)
            return _aliases.Next(name);

        // Each source has the pseudo columns, which Find does not know.
        var isShared = _scope.Sources.Count > 1 && _scope.Sources.Count(source => source.Find(name) is not null) != 1;
        var owner = written.Count == 1 ? null
            : _scope.Sources.Find(source => source.Alias.Equals(written[0].Text, StringComparison.OrdinalIgnoreCase));
        return isShared && owner is not null ? owner.Prefixed(name) : name;
    }
}
