using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Queries;
using Millrace.Streams.Sources;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>
/// CREATE SOURCE ... FROM a database, and ALTER SOURCE ... REFRESH. Only the connector gets the URL's login, and the
/// catalog keeps the statement without it.
/// </summary>
internal sealed class SourceStatements(SessionContext session)
{
    public async Task CreateAsync(CreateSource statement, CatalogEntry draft, CancellationToken cancellation)
    {
        var connectors = session.Permissions.Connectors(statement);
        var order = OrderOf(statement);
        RequireFreeName(await session.Engine.CatalogAsync(cancellation), statement);
        var capture = await connectors.PlanCaptureAsync(order, cancellation);
        var source = draft with
        {
            Id = CatalogEntry.NewId(),
            Sql = TextOf(statement, capture.Database),
            Capture = new SourceCapture(capture.Connector, []) { Aliases = AliasesOf(statement, capture.Tables) },
        };
        Declare(await session.Engine.CatalogAsync(cancellation));
        await capture.Start();
        try
        {
            await session.Engine.ChangeAsync(it => Task.FromResult(Declare(it).Catalog), CancellationToken.None);
        }
        catch (SqlException)
        {
            // After other errors the commit may have succeeded. If not, the same statement finds the capture again.
            var latest = await session.Engine.CatalogAsync(CancellationToken.None);
            if (!capture.IsShared && latest.Entries.Values.All(it => it.Capture?.Connector != capture.Connector))
                await connectors.ReleaseCaptureAsync(capture.Connector);
            throw;
        }
        if (capture.IsShared)
            session.Notice($"source \"{source.Name}\" shares connector {capture.Connector}");
        foreach (var warning in capture.Warnings)
            session.Notice(warning);

        SourceTables Declare(Catalog catalog)
        {
            RequireFreeName(catalog, statement);
            var tables = new SourceTables(catalog.With(source.Name, source), source.Name, capture.Tables)
                .Follow(declaresDropped: true);
            return tables.Problems is [var first, ..] ? throw first : tables;
        }
    }

    public async Task<SqlResult> RefreshAsync(RefreshSource statement, Catalog catalog, CancellationToken cancellation)
    {
        var source = catalog.Require(statement.Name);
        if (source.Capture is null || session.Engine.Host.Captures is null)
            throw new SqlException(SqlState.WrongObjectType,
                $"\"{source.Name}\" is not a source that was created from a URL", statement.Name.At);
        await session.Permissions.RequireOwnerAsync(source, catalog, TopicOperation.Alter, cancellation);
        foreach (var problem in await session.Engine.Follower.FollowAsync(source, declaresDropped: true, cancellation))
            session.Notice($"{problem.Message}. {problem.Hint}".TrimEnd());
        return new SqlResult("ALTER SOURCE");
    }

    private static void RequireFreeName(Catalog catalog, CreateSource statement)
    {
        if (catalog.Entries.ContainsKey(statement.Name.Text))
            throw new SqlException(
                SqlState.DuplicateTable, $"relation \"{statement.Name}\" already exists", statement.Name.At);
        CatalogChanges.RequireFreePlace(catalog, statement.At);
    }

    private static CaptureOrder OrderOf(CreateSource statement)
    {
        var options = new Options(statement.Options, "password", "mask", "ignore_cascades");
        return new CaptureOrder(statement.Name.Text, statement.Url)
        {
            Password = options.Text("password"),
            Tables = [.. statement.Tables.Select(it => it.Table.Text)],
            Except = [.. statement.Except.Select(it => it.Text)],
            Mask = (options.Text("mask") ?? "")
                .Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries),
            IgnoresCascades = options.Flag("ignore_cascades") ?? false,
        };
    }

    private static Dictionary<string, string>? AliasesOf(CreateSource statement, IReadOnlyList<CapturedTable> tables)
    {
        var aliases = new Dictionary<string, string>();
        foreach (var ((name, at), alias) in statement.Tables.Where(it => it.Alias is not null))
        {
            var named = tables.Where(it => $".{it.FullName}".EndsWith($".{name}", StringComparison.OrdinalIgnoreCase));
            if (named.ToList() is not [var only] || !aliases.TryAdd(only.FullName, alias!.Text))
                throw new SqlException(SqlState.InvalidName, $"{name} must be one table, which has one name", at)
                {
                    Hint = "Name it once, as SCHEMA.TABLE.",
                };
        }
        return aliases.Count > 0 ? aliases : null;
    }

    private static string TextOf(CreateSource statement, string database)
    {
        var chosen = statement.Tables.Select(
            it => Quoted(it.Table) + (it.Alias is { } alias ? $" AS {SqlType.Quote(alias.Text)}" : ""));
        var tables = statement.Tables.Count > 0 ? $"TABLES ({string.Join(", ", chosen)})"
            : statement.Except.Count > 0 ? $"ALL TABLES EXCEPT ({string.Join(", ", statement.Except.Select(Quoted))})"
            : "ALL TABLES";
        var options = statement.Options.Where(it => it.Name.Text != "password")
            .Select(it => $"{it.Name.Text} = {Literal(it.Value)}").ToList();
        return $"CREATE SOURCE {SqlType.Quote(statement.Name.Text)} FROM {Literal(database)} FOR {tables}"
            + (options.Count > 0 ? $" WITH ({string.Join(", ", options)})" : "");

        static string Quoted(Name table) => string.Join('.', table.Text.Split('.', 2).Select(SqlType.Quote));

        static string Literal(string text) => $"'{text.Replace("'", "''", StringComparison.Ordinal)}'";
    }
}
