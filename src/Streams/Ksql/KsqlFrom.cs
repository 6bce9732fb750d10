using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Ksql;

/// <summary>Translates the FROM and WINDOW clauses of a query, and puts their sources into its scope.</summary>
internal sealed class KsqlFrom(KsqlTokens tokens, KsqlScope scope, BindContext context, List<string> notices)
{
    private readonly KsqlTerms _terms = new(tokens, scope);
    private readonly List<(string Kind, KsqlSource Source, string Item)> _joins = [];

    /// <summary>For each column of the rows' key, the expressions that select it. The first computes it.</summary>
    public List<List<string>> Keys { get; private set; } = [];

    /// <summary>The GRACE PERIOD that is written, or the default of a join.</summary>
    public long? Grace { get; private set; }

    /// <summary>The size of the query's windows; 0 for sessions, and null without a WINDOW.</summary>
    public long? WindowSize { get; private set; }

    /// <summary>The inactivity that ends a session.</summary>
    public long Gap { get; private set; }

    public string Sql => scope.Sources[0].Sql + string.Concat(_joins.Select(join => $" {join.Kind} JOIN {join.Item}"));

    public void Read()
    {
        tokens.Expect("from");
        var first = Source();
        Keys = [.. first.Keys.Select(key => new List<string> { first.Of(key.Name) })];
        while (JoinKind() is { } kind)
            Join(kind, first);
        if (tokens.Accept("window"))
            Window(first);
    }

    /// <summary>A session belongs to a group, which the query names after its window.</summary>
    public void PartitionSessions(KsqlSource source, List<string> keys) =>
        source.Sql = Windowed("SESSION", source, $" PARTITION BY ({string.Join(", ", keys)})", Gap);

    private static string Windowed(string function, KsqlSource source, string partition, params long[] lengths)
    {
        var name = SqlType.Quote(source.Relation.Name);
        var arguments = $"{partition}, {source.Time}, {string.Join(", ", lengths.Select(KsqlTokens.Interval))}";

        // The alias is not in scope within the call.
        arguments = arguments.Replace($"{SqlType.Quote(source.Alias)}.", "", StringComparison.Ordinal);
        return $"{function}({name}{arguments}) AS {SqlType.Quote(source.Alias)}";
    }

    private KsqlSource Source()
    {
        var at = tokens.At;
        var name = tokens.Name();
        var relation = context.Find(new Name(name, at))
            ?? throw SqlException.Unknown(SqlState.UndefinedTable, "relation", name, context.Names(), at);
        var hasAlias = tokens.Accept("as") || (tokens.IsName && !tokens.Is("within") && !tokens.Is("partition"));
        scope.Sources.Add(new KsqlSource(relation, hasAlias ? tokens.Name() : name));
        return scope.Sources[^1];
    }

    private string? JoinKind()
    {
        var kind = tokens.Is("join") ? "INNER"
            : tokens.Is("inner") || tokens.Is("left") || tokens.Is("right") || tokens.Is("full")
                ? tokens.Advance().Text.ToUpperInvariant() : null;
        if (kind is not null && !tokens.Accept("outer", "join"))
            tokens.Expect("join");
        return kind;
    }

    private void Join(string kind, KsqlSource first)
    {
        var at = tokens.At;
        var right = Source();
        if (scope.Sources.Exists(source => source.Relation.Layout?.Window is not null))
            throw SqlException.Unsupported("a join of windowed streams or tables", at,
                "Join them in CREATE MATERIALIZED VIEW, on their keys and windowstart.");
        var limits = tokens.Accept("within") ? Within(kind, first, right, at) : "";
        if (right.IsStream && (limits.Length == 0 || !first.IsStream))
            throw new SqlException(SqlState.InvalidDefinition, "a stream is joined only to a stream, with WITHIN", at);
        if (kind == "FULL" && !first.IsStream)
            throw SqlException.Unsupported("FULL JOIN of tables", at, "Join them in CREATE MATERIALIZED VIEW.");
        tokens.Expect("on");
        var isInParentheses = tokens.Accept("(");
        List<string> sides = [_terms.Value()];
        tokens.Expect("=");
        sides.Add(_terms.Value());
        if (isInParentheses)
            tokens.Expect(")");
        if (sides[0].Contains($"{SqlType.Quote(right.Alias)}.", StringComparison.Ordinal))
            sides.Reverse();
        var left = sides[0];
        var other = sides[1];
        var lookup = first.IsStream && !right.IsStream ? " FOR SYSTEM_TIME AS OF now()" : "";
        var item = $"{SqlType.Quote(right.Relation.Name)}{lookup} AS {SqlType.Quote(right.Alias)}";
        _joins.Add((kind, right, $"{item} ON {left} = {other}{limits}"));

        // A table keeps its key in a foreign-key join.
        var known = Keys is [var only] && only.Contains(left) ? only : null;
        if (known is null && !first.IsStream)
            return;
        scope.RowKey = $"coalesce({left}, {other})";
        Keys = kind switch
        {
            "FULL" => [[scope.RowKey]],
            "RIGHT" => [[$"({other})", .. known ?? [left], other, scope.RowKey]], // The left side names the key.
            _ => [[.. known ?? [left], other, scope.RowKey]],
        };
    }

    private string Within(string kind, KsqlSource first, KsqlSource right, Position at)
    {
        if (Grace is not null || !right.IsStream)
            throw SqlException.Unsupported(
                "WITHIN in a join with a table, or twice in a query", at, "Join two streams in each statement.");
        var lengths = tokens.Is("(") ? tokens.InParentheses(() => tokens.Separated(tokens.Duration))
            : [tokens.Duration()];
        var hasGrace = tokens.Accept("grace", "period");
        Grace = hasGrace ? tokens.Duration() : Times.Day;
        if (!hasGrace && kind != "INNER")
            throw SqlException.Unsupported("an outer join of streams without GRACE PERIOD", at,
                "Give one after WITHIN. A row without a match then appears when it has passed, as in ksqlDB.");
        if (hasGrace)
            notices.Add("the grace period ends when both streams have passed it, and not one as in ksqlDB, so fewer "
                + "records are late");

        // Only a window takes a grace period. One of a millisecond starts at its row's time, and passes the period on.
        first.Sql = Windowed("TUMBLE", first, "", Times.Millisecond);
        var time = first.Of("window_start");
        return $" AND {right.Time} BETWEEN {time} - {KsqlTokens.Interval(lengths[0])} "
            + $"AND {time} + {KsqlTokens.Interval(lengths[^1])}";
    }

    private void Window(KsqlSource source)
    {
        if (_joins.Exists(join => join.Source.IsStream) || !source.IsStream)
            throw SqlException.Unsupported("WINDOW over a table or a join of streams", tokens.At,
                "Create a stream of the join first.");
        if (!tokens.Is("(", 1))
            tokens.Name(); // A window's name has no use.
        var kind = tokens.Advance().Text;
        tokens.Expect(kind == "session" ? ["("] : ["(", "size"]);
        var size = tokens.Duration();
        if (kind == "hopping")
            tokens.Expect(",", "advance", "by");
        if (kind != "session")
            source.Sql = kind == "hopping" ? Windowed("HOP", source, "", tokens.Duration(), size)
                : Windowed("TUMBLE", source, "", size);
        if (tokens.Accept(",", "retention") && tokens.Duration() > 0)
            notices.Add("RETENTION has no effect: the table keeps the rows of closed windows");
        Grace = tokens.Accept(",", "grace", "period") ? tokens.Duration() : null;
        tokens.Expect(")");
        (WindowSize, Gap) = kind == "session" ? (0, size) : (size, 0L);

        // ksqlDB's sessions end with their last record.
        var end = source.Of("window_end");
        scope.Window = (source.Of("window_start"), Gap > 0 ? $"({end} - {KsqlTokens.Interval(Gap)})" : end);
    }
}
