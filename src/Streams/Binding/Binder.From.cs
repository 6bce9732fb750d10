using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

public sealed partial class Binder
{
    /// <summary>The most windows that one row of a HOP belongs to.</summary>
    private const int MaxHops = 10_000;

    private Scope BindFrom(FromItem item) => Nested(item.At, () => Aliased(item, item switch
    {
        FromRelation { AsOf: not null } => throw SqlException.Unsupported(
            "FOR SYSTEM_TIME AS OF anywhere but on the right side of an inner or left join"),
        FromRelation relation => BindRelation(relation.Name),
        FromQuery { IsLateral: true } query when !_keepsOrder => Scope.Of(BindQuery(query.Query)),
        FromQuery query => BindSubselect(query.Query, null),
        FromWindow window => BindWindow(window, BindFrom(window.Input)),
        FromMatch match => BindMatch(match, BindFrom(match.Input)),
        FromFunction function => BindFunction(NoTable(), function, keepsAll: false),
        _ => BindJoin((FromJoin)item),
    }));

    private Scope Aliased(FromItem item, Scope scope)
    {
        if (item.Alias is null || item is FromFunction)
            return scope;
        if (item is FromJoin)
            scope = Scope.Of(_rewriter.Project(scope.Node, scope.Star("", item.At)));
        return Renamed(Called(scope, item.Alias), item.ColumnAliases);
    }

    private static Scope Renamed(Scope scope, IReadOnlyList<Name> names) =>
        names.Count > (scope.HasLostColumns ? 0 : scope.Columns.Count(column => !column.IsHidden))
            ? throw new SqlException(SqlState.SyntaxError, "there are more names than columns", names[^1].At)
            : scope with
            {
                Columns = [.. scope.Columns.Select(
                    (it, i) => i < names.Count ? it with { Name = names[i].Text, PresentName = null } : it)],
            };

    private static ValuesNode Constants(IReadOnlyList<Column> columns, IEnumerable<Datum[]> rows) =>
        new(columns, [.. rows.Select(row => row.Zip(columns, (it, of) => Expr.Literal(it, of.Type)).ToArray())]);

    private Scope BindRelation(Name name)
    {
        var limit = _approach.Shares ? Limits.SharedRelations : Limits.Relations;
        if (++_relations > limit)
            throw new SqlException(SqlState.TooComplex, $"the query reads more than {limit} relations");
        var with = _with;
        var emit = _emit;
        var generation = _generation;
        var named = _with;

        // In a view of release 0.2.0, a WITH query also hides a relation that is written with the schema public.
        var written = _context.HasReleasedFunctions ? SchemaNames.Key(name.Schema, name.Text) : name.Written;
        while (named is not null && named.Query.Name.Text != written)
            named = named.Earlier;
        Scope scope;
        if (named is not null)
        {
            _with = named.Earlier;
            var correlation = named.Correlation is { } defining ? _correlation?.SeenFrom(defining) : null;
            scope = Renamed(Within(correlation, () => BindNamed(named)), named.Query.Columns);
        }
        else
        {
            var relation = LookUp(name)
                ?? throw SqlException.Unknown(
                    SqlState.UndefinedTable, "relation", $"{name}", _context.Names(), name.At);
            _uses.Add(relation.Name);
            _with = null;
            scope = AsSeenIn(generation, relation,
                Within(null, () => WithMeaningOf(relation, it => BindRelation(it, name.Text))));
            if (_context.StoredName is null && generation == int.MaxValue && Meaning.Current.ShowsTypes)
                scope = scope.From([.. relation.Columns.Select((_, i) => new ColumnOrigin(relation.Name, i + 1))]);
        }
        _with = with;
        _emit = emit;
        _generation = generation;
        return scope;
    }

    private Scope BindRelation(Relation relation, string table)
    {
        if (relation.Rows is { } rows)
            return new Scope(Constants(relation.Columns, rows), [.. relation.Columns.Select(
                it => new ScopeColumn(table, it.Name, it.Type) { IsHidden = it.Name == Relation.TableOid })]);
        var isInlined = (_approach.ExpandsViews && !relation.IsExternal)
            || _context.ComputesView?.Invoke(relation) == true;
        if (relation.View is { } view && (relation.Topic is null || (isInlined && relation.Layout is null)))
        {
            if (relation.Topic is not null)
                SetEmit(view.Emit);
            _generation = relation.Generation;
            return BindView(relation, view, table);
        }
        if (relation.Topic is null)
            throw new SqlException(SqlState.WrongObjectType, $"\"{relation.Name}\" has no rows of its own");
        _scanned.Add(relation);
        var scope = Scope.Of(new ScanNode(relation, hasTime: !_context.IsBatch), table);
        var key = relation.Kind == ObjectKind.Table ? relation.Key : null;
        var columns = scope.Columns.Select((column, i) => column with
        {
            IsHidden = i >= relation.Columns.Count,
            IsWitness = key?.Contains(i) == true && relation.Columns[i].IsNotNull,
            KeyOffsets = key?.Select(index => index - i).ToArray(),
        });
        var order = _context.IsBatch ? relation.Plan?.OrderOfReads : null;
        return scope with { Columns = [.. columns], OrderBy = order ?? [] };
    }

    /// <summary>Keeps a query's sort keys as hidden columns. The plans of release 0.2.0 do not have them.</summary>
    private Scope BindSubselect(Query query, string? table)
    {
        var plan = BindOrdered(query, _keepsOrder);
        var origins = plan.Columns.Select(column => column.Origin).ToList();
        if (plan.OrderBy.Count == 0 || !_context.OrdersJoins)
            return Scope.Of(Limit(plan), table).From(origins);
        var scope = Scope.Of(FirstRows(plan), table).From(origins);
        var columns = scope.Columns.Select(
            (column, i) => i < plan.Columns.Count ? column : column with { Name = "", IsHidden = true });
        return scope with { Columns = [.. columns], OrderBy = plan.OrderBy };
    }

    private Scope BindWindow(FromWindow window, Scope input)
    {
        _wantsTime = true;
        var kind = Enum.Parse<WindowKind>(window.Function.Text, true);
        var name = window.Function.Text.ToUpperInvariant();
        var isFixed = kind is WindowKind.Tumble or WindowKind.Hop;
        if (window.Intervals.Count != (kind == WindowKind.Hop ? 2 : 1) || (isFixed && window.PartitionBy.Count > 0))
            throw new SqlException(SqlState.SyntaxError, $"wrong arguments of {name}", window.At)
            {
                Hint = kind switch
                {
                    WindowKind.Tumble => "Write TUMBLE(TABLE t, DESCRIPTOR(time), size).",
                    WindowKind.Hop => "Write HOP(TABLE t, DESCRIPTOR(time), slide, size).",
                    _ => $"Write {name}(TABLE t PARTITION BY key, DESCRIPTOR(time), gap).",
                },
            };
        var time = BindTime(window.Time, input);
        var lengths = window.Intervals.Select(term => Constant(term, SqlType.Interval, 1)!.Value).ToList();
        if (lengths[0] > lengths[^1])
            throw new SqlException(SqlState.InvalidParameter, "the slide of HOP must not exceed its size", window.At)
            {
                Hint = "The slide comes first: HOP(t, time, slide, size).",
            };
        if (lengths[^1] / lengths[0] > MaxHops)
            throw new SqlException(SqlState.LimitExceeded, $"a row would be in more than {MaxHops} windows", window.At);
        if (!isFixed)
            RequireStream(input.Node, time, name, window.Time.At);
        if (kind == WindowKind.Session && _emit.IsChanges)
            throw SqlException.Unsupported("EMIT CHANGES with SESSION", window.At, "A session appears when it closes.");
        var node = new WindowNode(input.Node, kind, time,
            [.. window.PartitionBy.Select(term => BindScalar(term, input, "PARTITION BY").AsKey())],
            lengths[^1], lengths[0], _emit.Grace);
        var table = input.Columns.FirstOrDefault()?.Table;
        return new Scope(node,
        [
            .. input.Columns.Select(it => it.Name is "window_start" or "window_end" or "window_time"
                ? it with { IsHidden = true } : it),
            .. node.Columns.TakeLast(3).Select(it => new ScopeColumn(table, it.Name, it.Type)),
        ]);
    }

    private Expr BindTime(Term term, Scope scope) => BindScalar(term, scope, "a time") is var time
        && time.Type.IsTimestamp ? time : Located(term.At, () => time.Expect(SqlType.Timestamp, "the time"));

    private void RequireStream(PlanNode input, Expr? time, string what, Position at)
    {
        if (!input.IsAppendOnly)
            throw SqlException.Unsupported($"{what} over rows that can be updated", at, "Its input must be a stream.");
        if (!_context.IsBatch && time is not null && input.BoundOf(time) is null)
            throw new SqlException(SqlState.InvalidDefinition, $"{what} needs a time that has a watermark", at)
            {
                Hint = "Declare it in the stream: WATERMARK FOR column AS column - INTERVAL '5 seconds'.",
            };
    }

    private Scope BindJoin(FromJoin join)
    {
        var left = BindFrom(join.Left);
        if (BindFunctionJoin(left, join) is { } joined)
            return joined;
        join = join.Right is FromFunction function ? join with { Right = AsLateralQuery(function) } : join;
        _wantsTime = true;
        left = join.Kind is JoinKind.Right or JoinKind.Full ? AsOptional(left) : left;
        var asOf = join.Kind is JoinKind.Inner or JoinKind.Left ? (join.Right as FromRelation)?.AsOf : null;
        var lateral = join.Right is FromQuery { IsLateral: true } ? new Correlation(left, _correlation) : null;
        var item = asOf is null ? join.Right : (FromRelation)join.Right with { AsOf = null };
        var right = Within(lateral ?? _correlation, () => BindFrom(item));

        right = join.Kind is JoinKind.Left or JoinKind.Full ? AsOptional(right) : right;
        // The versions of a row have one key and different values.
        if (asOf is not null)
            right = right with { Columns = [.. right.Columns.Select(column => column with { KeyOffsets = null })] };
        if (right.Columns.FirstOrDefault(it => it.Table is not null && left.HasTable(it.Table)) is { } twice)
            throw new SqlException(
                SqlState.DuplicateAlias, $"table name \"{twice.Table}\" specified more than once", join.Right.At);
        var both = new Scope(left.Node, [.. left.Columns, .. right.Columns])
        {
            OrderBy = LateralOrder(left, lateral is null ? [] : right.OrderBy),
        };
        var pairs = UsingOf(join, left, right).Select(name => new UsingColumn(
            BindName(null, name.Text, name.At, left),
            BindName(null, name.Text, name.At, right).Shift(left.Columns.Count))).ToList();
        var filtersAfter = join.Kind == JoinKind.Inner && asOf is null
            && (join.On is { HasSubquery: true } || FollowsClock(join.On));
        var on = filtersAfter ? Expr.True : BindCondition(join.On, both, "JOIN");
        if (asOf is not null)
            Clauses.RequireScalar(on, "the condition of FOR SYSTEM_TIME AS OF");
        if (on.Has(ExprKind.Subquery))
            return both with { Node = JoinOnSubqueries(join.Kind, left.Node, right.Node, lateral, on) };
        Expr[] conditions = [on, .. pairs.Select(pair => pair.Equality)];
        var node = asOf is null ? Join(join.Kind, left.Node, right.Node, lateral, conditions)
            : BindAsOf(join.Kind, left, right.Node, Functions.And(conditions), asOf);
        if (filtersAfter)
            return BindWhere(Conjuncts(join.On), both with { Node = node });
        if (pairs.Count == 0)
            return both with { Node = node };
        var merged = pairs.ConvertAll(pair => pair.Merged(join.Kind));
        return new Scope(_rewriter.Project(node, [.. merged, .. node.References()]),
        [
            .. merged.Zip(pairs, (value, pair) => new ScopeColumn(null, pair.Left.Name, value.Type)),
            .. both.Columns.Select((it, i) => it with
            {
                IsMerged = it.IsMerged || pairs.Any(pair => pair.Left.Index == i || pair.Right.Index == i),
            }),
        ]);
    }

    private static IEnumerable<Name> UsingOf(FromJoin join, Scope left, Scope right)
    {
        return join.IsNatural ? NamesOf(left).Intersect(NamesOf(right)) : join.Using;

        IEnumerable<Name> NamesOf(Scope side) => side.Star("", join.At).Select(it => new Name(it.Name, join.At));
    }

    private JoinNode BindAsOf(JoinKind kind, Scope left, PlanNode right, Expr condition, Term asOf)
    {
        var isLookup = asOf is { Kind: TermKind.Call, Text: "proctime" or "now" or "current_timestamp", Args: [] };
        var time = isLookup ? null : BindTime(asOf, left);
        RequireStream(left.Node, time, "FOR SYSTEM_TIME AS OF", asOf.At);
        if (right is not ScanNode { Relation: var versions })
            throw SqlException.Unsupported("FOR SYSTEM_TIME AS OF on a computed view", asOf.At, "Join a table.");
        if (time is not null && versions.Watermark is null)
            throw new SqlException(SqlState.InvalidDefinition,
                $"\"{versions.Name}\" needs a WATERMARK, whose column says when each version begins", asOf.At);
        var node = new JoinNode(kind, left.Node, right, condition, new AsOf(time, versions));
        var keys = node.RightKeys.Select(key => key.Is("trim_scale") ? key.Args[0] : key)
            .Select(key => key.Kind == ExprKind.Column ? key.Index : -1).ToHashSet();
        if (versions.HasCopies || (versions.Key is null ? isLookup : !keys.SetEquals(versions.Key)))
            throw new SqlException(SqlState.InvalidDefinition,
                $"the equalities of the join must be those of the primary key of \"{versions.Name}\"", asOf.At);
        return node;
    }

    /// <summary>A column that JOIN USING names, on both sides.</summary>
    private sealed record UsingColumn(Expr Left, Expr Right)
    {
        public Expr Equality => Functions.Call("=", Left, Right);

        public Expr Merged(JoinKind kind) => kind switch
        {
            JoinKind.Full => Functions.Call("coalesce", Left, Right),
            JoinKind.Right => Right,
            _ => Left,
        };
    }
}
