using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

public sealed partial class Parser
{
    /// <summary>The first token of the query of the latest EXISTS, which needs no columns.</summary>
    private int? _startOfExists;

    internal static readonly string[] WindowFunctions = ["tumble", "hop", "session", "absent"];

    private bool IsQuery() => BeginsQuery(0) || AfterQueryInParentheses(0) is "union" or "intersect" or "except";

    private bool BeginsQuery(int ahead) =>
        Is("select", ahead) || Is("with", ahead) || (Is("values", ahead) && Is("(", ahead + 1))
        || (ahead > 0 && Is("table", ahead) && !Is("(", ahead + 1));

    /// <summary>The token after parentheses that hold just a query; null if they hold anything else.</summary>
    private string? AfterQueryInParentheses(int ahead)
    {
        if (!Is("(", ahead) || ahead > Limits.Depth)
            return null;
        var holdsQuery = BeginsQuery(ahead + 1) || AfterQueryInParentheses(ahead + 1)
            is ")" or "union" or "intersect" or "except" or "order" or "limit" or "offset" or "fetch";
        if (!holdsQuery)
            return null;
        for (var open = 0; _index + ahead + 1 < _tokens.Count; ahead++)
        {
            open += Is("(", ahead) ? 1 : 0;
            if (Is(")", ahead) && --open == 0)
                return _tokens[_index + ahead + 1] is { Kind: not TokenKind.QuotedName } next ? next.Text : "";
        }
        return "";
    }

    private Query ParseQuery()
    {
        var with = new List<NamedQuery>();
        if (Accept("with"))
        {
            var isRecursive = Accept("recursive");
            with = Separated(() =>
            {
                var name = ParseName();
                var columns = ParseNames();
                Expect("as");
                _ = Accept("materialized") || Accept("not", "materialized");
                var named = new NamedQuery(name, columns, InParentheses(ParseQuery), isRecursive);
                Refuse("search", "SEARCH in a recursive query", "Collect the path in an array, and order by it.");
                Refuse("cycle", "CYCLE in a recursive query",
                    "Collect the path in an array, and test id <> ALL (path).");
                return named;
            });
        }
        var query = ParseSetOperations(ParseIntersections, SetOperator.Union, SetOperator.Except);
        query = query with { With = with, OrderBy = ParseOrderBy() };
        while (true)
        {
            if (query.Limit is null && Accept("limit"))
            {
                query = query with { Limit = Accept("all") ? new Term(TermKind.Null, "", Current.At) : ParseTerm() };
            }
            else if (query.Offset is null && Accept("offset"))
            {
                query = query with { Offset = ParseTerm() };
                _ = Accept("rows") || Accept("row");
            }
            else if (query.Limit is null && (Accept("fetch", "first") || Accept("fetch", "next")))
            {
                var hasCount = !Is("row") && !Is("rows");
                query = query with { Limit = hasCount ? ParseTerm() : new Term(TermKind.Number, "1", Current.At) };
                Expect(Is("row") ? "row" : "rows");
                query = query with { HasTies = query.OrderBy.Count > 0 && Accept("with", "ties") };
                if (!query.HasTies)
                    Expect("only");
            }
            else
            {
                Refuse("for", "a locking clause");
                return query;
            }
        }
    }

    /// <summary>INTERSECT binds more strongly than UNION and EXCEPT.</summary>
    private Query ParseIntersections() => ParseSetOperations(ParseQueryBody, SetOperator.Intersect);

    private Query ParseSetOperations(Func<Query> parseOperand, params SetOperator[] operators)
    {
        var query = parseOperand();
        for (var depth = _depth + 1; ; depth++)
        {
            var at = Current.At;
            var index = Array.FindIndex(operators, it => Accept($"{it}".ToLowerInvariant()));
            if (index < 0)
                return query;
            if (depth > Limits.Depth)
                throw Limits.TooDeep(at);
            var isAll = !Accept("distinct") && Accept("all");
            query = new SetQuery(at, operators[index], isAll, query, parseOperand());
        }
    }

    private Query ParseQueryBody()
    {
        var at = Current.At;
        if (Is("("))
            return SelectAll(new FromQuery(InParentheses(ParseQuery)));
        if (Accept("values"))
            return new ValuesQuery(at, Separated(() => InParentheses(() => Separated(ParseTerm))));
        if (Accept("table"))
            return SelectAll(new FromRelation(ParseRelationName()));
        var omitsColumns = _index == _startOfExists && (Is("from", 1) || Is("where", 1));
        Expect("select");
        var isDistinct = !Accept("all") && Accept("distinct");
        var on = isDistinct && Accept("on") ? InParentheses(() => Separated(ParseTerm)) : [];
        var items = omitsColumns ? [new SelectItem(new Term(TermKind.Number, "1", at), null)]
            : Separated(() => Current.At is var star && Accept("*")
                ? new SelectItem(new Term(TermKind.Star, "", star), null) : new SelectItem(ParseTerm(), ParseAlias()));
        Refuse("into", "SELECT INTO", "Use CREATE MATERIALIZED VIEW.");
        return new SelectQuery(at, items, Accept("from") ? ParseFrom() : null)
        {
            IsDistinct = isDistinct && on.Count == 0,
            DistinctOn = on,
            Where = Accept("where") ? ParseTerm() : null,
            GroupBy = Accept("group", "by") ? Separated(ParseGroupKey) : [],
            Having = Accept("having") ? ParseTerm() : null,
            Windows = !Accept("window") ? [] : Separated(() =>
            {
                var name = ParseName();
                Expect("as");
                return InParentheses(ParseWindow) with { Name = name.Text };
            }),
        };
    }

    private static SelectQuery SelectAll(FromItem from) =>
        new(from.At, [new SelectItem(new Term(TermKind.Star, "", from.At), null)], from);

    /// <summary>GROUPING SETS becomes a call, as ROLLUP and CUBE are, and the empty set a row without fields.</summary>
    private Term ParseGroupKey()
    {
        var at = Current.At;
        if (Accept("grouping", "sets"))
            return Term.Call("grouping sets", at, [.. InParentheses(() => Separated(ParseGroupKey))]);
        return Accept("(", ")") ? Term.Call("row", at) : ParseTerm();
    }

    private string? ParseAlias()
    {
        if (Is("as") && Is("of", 1))
            return null;
        if (Accept("as"))
            return ParseLabel().Text;
        var isGracePeriod = Is("grace") && Is("period", 1);
        return IsName && !isGracePeriod ? ParseName().Text : null;
    }

    private JoinKind? AcceptJoinKind()
    {
        if (Accept("left"))
            return JoinKind.Left;
        if (Accept("right"))
            return JoinKind.Right;
        if (Accept("full"))
            return JoinKind.Full;
        return Accept("inner") || Is("join") ? JoinKind.Inner : null;
    }

    private FromItem ParseFrom()
    {
        var items = Separated(ParseJoins);
        return items.Count > Limits.Depth ? throw Limits.TooDeep(items[^1].At)
            : items.Aggregate((left, right) => new FromJoin(right.At, JoinKind.Inner, left, right));
    }

    private FromItem ParseJoins()
    {
        var left = ParseFromItem();
        for (var depth = _depth; ; depth++)
        {
            var at = depth < Limits.Depth ? Current.At : throw Limits.TooDeep(Current.At);
            if (Accept("cross", "join"))
            {
                left = new FromJoin(at, JoinKind.Inner, left, ParseFromItem());
                continue;
            }
            var isNatural = Accept("natural");
            var kind = AcceptJoinKind();
            if (kind is null)
                return isNatural ? throw Unexpected() : left;
            _ = kind != JoinKind.Inner && Accept("outer");
            Expect("join");
            left = isNatural ? new FromJoin(at, kind.Value, left, ParseFromItem()) { IsNatural = true }
                : WithCondition(new FromJoin(at, kind.Value, left, Nested(ParseJoins)));
        }
    }

    private FromJoin WithCondition(FromJoin join)
    {
        if (Accept("using"))
            return join with { Using = InParentheses(() => Separated(ParseName)) };
        Expect("on");
        return join with { On = ParseTerm() };
    }

    private FromItem ParseFromItem()
    {
        var at = Current.At;
        var isLateral = Accept("lateral");
        if (Is("(", 2) && Accept("rows", "from"))
            return WithAlias(ParseRowsFrom(at));
        if (isLateral && !IsFunction() && !Is("("))
            throw SqlException.Unsupported("LATERAL with anything but a function or a subquery", at);
        FromItem item;
        if (Is("(") && AfterQueryInParentheses(0) is null)
            return WithAlias(InParentheses(ParseJoins));
        if (Is("("))
            item = new FromQuery(InParentheses(ParseQuery), isLateral);
        else if (IsFunction())
            item = new FromFunction(ParsePrimary(), Accept("with", "ordinality"));
        else if (Accept("table"))
            item = InParentheses(ParseWindowFunction);
        else if (Is("(", 1))
            item = ParseWindowFunction();
        else if (Is(".", 2) && Accept("only")) // Before a name without a schema, it is a table's name.
            item = new FromRelation(Resolved(ParseQualifiedName() with { IsOnly = true }), null);
        else
            item = new FromRelation(ParseRelationName(), Accept("for", "system_time", "as", "of") ? ParseTerm() : null);
        Refuse("tablesample", "TABLESAMPLE");
        if (item is FromFunction function && FromFunction.ReturnsRecords(function.Call.Text))
            item = WithColumnDefinitions(function);
        else if (!IsMatch)
            item = WithAlias(item);
        return IsMatch ? WithAlias(ParseMatch(item)) : item;
    }

    private FromFunction ParseRowsFrom(Position at)
    {
        var calls = InParentheses(() => Separated(() =>
        {
            var function = new FromFunction(IsFunction() ? ParsePrimary() : throw Unexpected("a function"), false);
            return (FromFunction.ReturnsRecords(function.Call.Text) ? WithColumnDefinitions(function) : function).Call;
        }));
        return new FromFunction(
            calls is [var only] ? only : Term.Call(FromFunction.SideBySide, at, [.. calls]),
            Accept("with", "ordinality"));
    }

    private FromItem WithAlias(FromItem item) =>
        ParseAlias() is { } alias ? item with { Alias = alias, ColumnAliases = ParseNames() } : item;

    private FromFunction WithColumnDefinitions(FromFunction function)
    {
        Accept("as");
        var alias = IsName ? ParseName().Text : null;
        var at = Is("(") ? Current.At : throw FromFunction.NoColumnDefinitions(function.Call);
        var columns = InParentheses(() => Separated(() => new SqlField(ParseName().Text, ParseType())));
        return columns.DistinctBy(column => column.Name).Count() == columns.Count
            ? function with { Alias = alias, Call = function.Call with { Type = SqlType.StructOf(columns) } }
            : throw new SqlException(SqlState.DuplicateColumn, "a column is specified more than once", at);
    }

    /// <summary>Whether a call follows that is no window.</summary>
    private bool IsFunction() => IsName && (Is("(", 1)
        ? !Is("table", 2) && !WindowFunctions.Contains(Current.Text) && !Is("cumulate")
        : Is(".", 1) && Is("(", 3));

    /// <summary>Parses TUMBLE(TABLE t, DESCRIPTOR(c), ...), in which TABLE and DESCRIPTOR are optional.</summary>
    private FromWindow ParseWindowFunction()
    {
        Refuse("cumulate", "CUMULATE");
        var name = ParseName();
        if (!WindowFunctions.Contains(name.Text))
            throw SqlException.Unknown(
                SqlState.UndefinedFunction, "table function", name.Text, WindowFunctions, name.At);
        return InParentheses(() =>
        {
            Accept("table");
            FromItem input = Is("(") ? new FromQuery(InParentheses(ParseQuery)) : new FromRelation(ParseRelationName());
            List<Term> keys = !Accept("partition", "by") ? []
                : Is("(") ? InParentheses(() => Separated(ParseTerm)) : [ParseTerm()];
            Expect(",");
            var time = Accept("descriptor") ? InParentheses(ParseTerm) : ParseTerm();
            Expect(",");
            return new FromWindow(name, input, keys, time, Separated(ParseTerm));
        });
    }

    private Emit ParseEmit()
    {
        var at = Current.At;
        bool? onClose = null;
        if (Accept("emit"))
        {
            onClose = !Accept("changes");
            if (onClose.Value && !Accept("final"))
                Expect("on", "window", "close");
        }
        return new Emit(onClose, !Accept("grace", "period") ? null : Is("interval") ? ParseTerm()
            : ParseInterval(at), at);
    }
}
