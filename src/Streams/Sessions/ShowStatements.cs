using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>SHOW, DESCRIBE and EXPLAIN.</summary>
internal sealed class ShowStatements(SessionContext session)
{
    private static readonly Dictionary<string, ObjectKind[]> Listings = new()
    {
        ["streams"] = [ObjectKind.Stream],
        ["tables"] = [ObjectKind.Table],
        ["views"] = [ObjectKind.View, ObjectKind.MaterializedView],
        ["materialized views"] = [ObjectKind.MaterializedView],
        ["sinks"] = [ObjectKind.Sink],
        ["sources"] = [ObjectKind.Source],
        ["types"] = [ObjectKind.Type],
        ["functions"] = [ObjectKind.Function],
        ["models"] = [ObjectKind.Model],
        ["objects"] = Enum.GetValues<ObjectKind>(),
        ["queries"] = [],
        ["indexes"] = [],
        ["findings"] = [],
    };

    private static readonly (string Name, SqlType Type, Func<QueryStatus, Datum> Value)[] QueryColumns =
    [
        ("name", SqlType.Text, it => Datum.Of(it.Name)),
        ("state", SqlType.Text, it => Datum.Of($"{it.State}".ToLowerInvariant())),
        ("node", SqlType.Integer, it => it.Node is { } node ? Datum.Of(node) : default),
        ("lag", SqlType.BigInt, it => Datum.Of(it.Lag)),
        ("state_bytes", SqlType.BigInt, it => Datum.Of(it.StateBytes)),
        ("memory_bytes", SqlType.BigInt, it => Datum.Of(it.MemoryBytes)),
        ("records_in", SqlType.BigInt, it => Datum.Of(it.RecordsIn)),
        ("records_out", SqlType.BigInt, it => Datum.Of(it.RecordsOut)),
        ("dropped", SqlType.BigInt, it => Datum.Of(it.Dropped)),
        ("epochs", SqlType.BigInt, it => Datum.Of(it.Epochs)),
        ("restored", SqlType.BigInt, it => Datum.Of(it.Restored)),
        ("watermark", SqlType.TimestampTz, it => it.Watermark is { } time ? Datum.Of(Times.Clamp(time)) : default),
        ("message", SqlType.Text, it => Datum.Of(it is { State: QueryState.Retrying, Progress: not null }
            ? $"{it.Message}; {it.Progress}" : it.Message ?? it.Progress)),
    ];

    private static readonly (string Name, SqlType Type, Func<ShownFinding, Datum> Value)[] FindingColumns =
    [
        ("kind", SqlType.Text, it => Datum.Of(it.Kind)),
        ("name", SqlType.Text, it => Datum.Of(it.Name)),
        ("finding", SqlType.Text, it => Datum.Of(it.Id)),
        ("is_accepted", SqlType.Boolean, it => Datum.Of(it.IsAccepted)),
        ("origin", SqlType.Text, it => Datum.Of(it.Origin)),
        ("problem", SqlType.Text, it => Datum.Of(it.Problem)),
        ("fix", SqlType.Text, it => Datum.Of(it.Fix)),
        ("accept", SqlType.Text, it => Datum.Of(it.Accept)),
    ];

    /// <summary>Whether SHOW with these words lists objects, and not a setting of the connection.</summary>
    public static bool IsListing(string words) => Listings.ContainsKey(words);

    /// <summary>The columns of a statement that is not a query; null if it returns no rows.</summary>
    public static List<Column>? ColumnsOf(Statement statement) => statement switch
    {
        ShowStatement { What.Text: "queries" } => [.. QueryColumns.Select(it => new Column(it.Name, it.Type))],
        ShowStatement { What.Text: "findings" } => [.. FindingColumns.Select(it => new Column(it.Name, it.Type))],
        ShowStatement { What.Text: "indexes" } => IndexStatements.Columns,
        ShowStatement => TextColumns("name", "kind", "topic", "owner"),
        DescribeStatement { ShowsDefinition: true } => TextColumns("definition"),
        DescribeStatement => TextColumns("column", "type", "constraints"),
        ExportView => TextColumns("script"),
        ExplainStatement => TextColumns("QUERY PLAN"),
        _ => null,
    };

    public static SqlResult TextRows(string command, Statement statement, IEnumerable<string?[]> rows) =>
        SqlResult.Of(command, ColumnsOf(statement)!, rows.Select(row => Array.ConvertAll(row, Datum.Of)));

    public async Task<SqlResult> ShowAsync(ShowStatement statement, CancellationToken cancellation)
    {
        var (what, at) = statement.What;
        if (!Listings.TryGetValue(what, out var kinds))
            throw SqlException.Unknown(SqlState.UndefinedObject, "listing", what, Listings.Keys, at);
        if (what == "queries")
            return SqlResult.Of("SHOW", ColumnsOf(statement)!, (await session.Health.QueriesAsync(cancellation))
                .Select(status => Array.ConvertAll(QueryColumns, it => it.Value(status))));
        if (what == "findings")
            return SqlResult.Of("SHOW", ColumnsOf(statement)!,
                session.Caller.Findings().Select(found => Array.ConvertAll(FindingColumns, it => it.Value(found))));
        if (what == "indexes")
            return await new IndexStatements(session).ShowAsync(cancellation);
        var objects =
            (await session.Permissions.ObjectsAsync(cancellation)).Where(it => kinds.Contains(it.Entry.Kind)).ToList();
        var catalog = await session.Engine.CatalogAsync(cancellation);
        foreach (var (entry, _) in objects.Where(it => it.Entry.Kind is ObjectKind.Sink or ObjectKind.Source))
        {
            var connector = session.Engine.Host.ConnectorOf(entry.Connector)
                ?? (entry.Capture is null ? null : TopicSource.Missing(entry.Connector));
            if (connector?.Delay is { } delay)
                session.Notice($"connector {connector.Name} {delay}; see: millrace status {entry.Name}");
            else if (entry.Capture is not null && session.Engine.Host.Captures?.DelayOf(entry, table: null) is { } own)
                session.Notice(own.Cause);
            if (entry.Input is not { } name || !catalog.Entries.TryGetValue(name, out var input))
                continue;
            if (entry.SinkInput?.DifferenceFrom(catalog.RelationOf(input)) is { } difference)
                session.Notice($"\"{name}\" {difference}; adapt the target, and create sink {entry.Name} again");
            if (session.Health.IsInDoubt(catalog.RelationOf(input), catalog))
                session.Notice(
                    $"the target of sink {entry.Name} may be out of date, as \"{name}\" is; see SHOW QUERIES");
        }
        foreach (var warning in objects.Select(it => session.Health.TableWarningOf(it.Relation)).OfType<string>())
            session.Notice(warning);
        var wrong = session.Caller.Findings().Where(it => !it.IsAccepted).ToLookup(it => it.Name);
        foreach (var (entry, _) in objects)
        {
            if (wrong[entry.Name].FirstOrDefault(it => it.IsOf(entry)) is { } found)
                session.Notice($"\"{entry.Name}\" is unhealthy, because of the finding {found.Id}; see SHOW FINDINGS");
        }
        return TextRows("SHOW", statement, objects.Select(it =>
            new[] { it.Entry.Name, it.Entry.Kind.Keywords().ToLowerInvariant(), it.Relation.Topic, it.Entry.Owner }));
    }

    public async Task<SqlResult> DescribeAsync(
        DescribeStatement statement, Catalog catalog, CancellationToken cancellation)
    {
        var relation = await session.Permissions.DescribableAsync(statement.Name, catalog, cancellation);
        var server = session.Engine.Host.Compatibility;
        return TextRows("SHOW", statement, statement.ShowsDefinition
            ? [[AlterStatements.DefinitionOf(catalog.Require(statement.Name), catalog, server)]]
            : relation.Columns.Select(
                (column, i) => new[] { column.Name, $"{column.Type}", string.Join(", ", Constraints(column, i)) }));

        IEnumerable<string> Constraints(Column column, int index) => new[]
        {
            !relation.HasCopies && relation.Key?.Contains(index) == true ? "key" : null,
            column.IsNotNull ? "not null" : null,
            column.Computed is { } value ? $"as {value}" : null,
            relation.Watermark is { } it && it.Column == index ? $"watermark delay {Times.FormatInterval(it.Delay)}"
                : null,
        }.OfType<string>();
    }

    /// <summary>Explains a query as a continuous one. The bare name of a materialized view stands for its own query.
    /// </summary>
    public async Task<SqlResult> ExplainAsync(
        ExplainStatement statement, Catalog catalog, BindContext context, CancellationToken cancellation)
    {
        var view = statement.Name is { } name
            ? await session.Permissions.DescribableAsync(name, catalog, cancellation) : null;
        var stored = view?.Plan;
        var plan = stored
            ?? await session.Hidden.PlanAsync(statement.Query, statement.Emit, catalog, context, cancellation);
        if (stored is null)
            await session.Permissions.RequireAsync(TopicOperation.Describe, plan.Inputs, cancellation);
        var lines = Explain.Lines(plan, isOfSource: view?.Source is not null);
        return TextRows("EXPLAIN", statement, lines.Select(line => new[] { line }));
    }

    private static List<Column> TextColumns(params string[] names) =>
        [.. names.Select(name => new Column(name, SqlType.Text))];
}
