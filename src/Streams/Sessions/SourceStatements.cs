using Millrace.Streams.Catalogs;
using Millrace.Streams.Queries;
using Millrace.Streams.Sources;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>
/// CREATE SOURCE ... FROM a database. Only the connector gets the URL's login, and the catalog keeps the statement
/// without it.
/// </summary>
internal sealed class SourceStatements(SessionContext session)
{
    public const string NativeOption = "native_semantics";

    private const int MaxNameLength = 63;

    public async Task CreateAsync(CreateSource statement, CatalogEntry draft, CancellationToken cancellation)
    {
        var connectors = session.Permissions.Connectors(statement);
        RequireFreeName(await session.Engine.CatalogAsync(cancellation), statement);
        var capture = await connectors.PlanCaptureAsync(statement, cancellation);
        var connector = capture.Capture.Connector;
        var source = EntryOf(statement, draft, capture);
        Declare(await session.Engine.CatalogAsync(cancellation));
        await capture.Start(source.Id);
        try
        {
            await session.Engine.ChangeAsync(it => Task.FromResult(Declare(it)), CancellationToken.None);
        }
        catch (SqlException)
        {
            // After other errors the commit may have succeeded. If not, the same statement finds the capture again.
            var latest = await session.Engine.CatalogAsync(CancellationToken.None);
            if (!capture.IsShared && latest.Entries.Values.All(it => it.Capture?.Connector != connector))
                await connectors.ReleaseCaptureAsync(connector);
            else if (latest.Entries.Values.All(it => it.Id != source.Id))
                await connectors.ForgetAsync(source);
            throw;
        }
        if (capture.IsShared)
            session.Inform($"source \"{source.Name}\" shares connector {connector}");
        else if (!capture.Capture.LacksTopics && !statement.Options.Any(it => it.Name.Text is "events" or "no_topics"))
            session.Inform("the tables' topics have Debezium's encoded values. For plain ones, create a source "
                + "WITH (events = 'json')");
        foreach (var warning in capture.Warnings)
            session.Notice(warning);

        Catalog Declare(Catalog catalog) => With(catalog, statement, source, capture);
    }

    /// <inheritdoc cref="CreateStatements.RehearseAsync"/>
    public async Task<Catalog> RehearseAsync(
        CreateSource statement, CatalogEntry draft, Catalog catalog, CancellationToken cancellation)
    {
        var capture = await session.Permissions.Connectors(statement).PlanCaptureAsync(statement, cancellation);
        foreach (var warning in capture.Warnings)
            session.Notice(warning);
        return With(catalog, statement, EntryOf(statement, draft, capture), capture);
    }

    /// <summary>Reads the option rename. A table without an alias gets its own name again.</summary>
    public static List<ChosenTable> RenamesIn(IReadOnlyList<Option> given)
    {
        const string Rename = "rename";
        var options = new Options(given.Where(it => it.Name.Text == Rename), Rename);
        return [.. options.List(Rename).Select(item =>
            item.Split('=', 2, StringSplitOptions.TrimEntries) is [var table, { Length: <= MaxNameLength } alias]
            && !alias.Contains('.')
                ? new ChosenTable(new Name(table, default), alias == "" ? null : new Name(alias, default))
                : throw options.Invalid(Rename, "must list TABLE=NAME, with names that have no schema"))];
    }

    /// <summary>Returns the aliases by the tables' full names. A table that is not known yet needs its full name.
    /// </summary>
    public static Dictionary<string, string?> NamesOf(IEnumerable<ChosenTable> chosen, IReadOnlyList<string> tables)
    {
        var aliases = new Dictionary<string, string?>();
        foreach (var ((name, at), alias) in chosen)
        {
            var named = tables.Where(it => $".{it}".EndsWith($".{name}", StringComparison.OrdinalIgnoreCase));
            if (named.DefaultIfEmpty(name).ToList() is not [var only] || !only.Contains('.')
                || !aliases.TryAdd(only, alias?.Text))
                throw new SqlException(SqlState.InvalidName, $"{name} must be one table, which has one name", at)
                {
                    Hint = "Name it once, as SCHEMA.TABLE.",
                };
        }
        return aliases;
    }

    /// <summary>Writes options without their secrets, which a URL can have in several places.</summary>
    public static string TextOf(IEnumerable<Option> options) => string.Join(", ",
        from option in options
        where option.Name.Text != "password"
        select $"{option.Name.Text} = {SqlText.Quote(option.Name.Text == "url" ? "..." : option.Value)}");

    private CatalogEntry EntryOf(CreateSource statement, CatalogEntry draft, PlannedCapture capture)
    {
        var server = session.Engine.Host.Compatibility;
        var defaults = DefaultsOption.In(statement.Options) ?? server;
        return draft.WithDefaults(defaults, server) with
        {
            Id = CatalogEntry.NewId(),
            Rules = (IsNative(statement) ?? defaults.HasNativeSemantics) ? CatalogEntry.NativeRules : draft.Rules,
            Sql = DefaultsOption.RemovedFrom(TextOf(statement, capture.Database)),
            Capture = capture.Capture with
            {
                Aliases = AliasesOf(statement, capture.Tables),
                HasFlatNames = !defaults.KeepsSourceSchemas,
            },
        };
    }

    private static bool? IsNative(CreateSource statement) =>
        new Options(statement.Options.Where(it => it.Name.Text == NativeOption), NativeOption).Flag(NativeOption);

    private static Catalog With(Catalog catalog, CreateSource statement, CatalogEntry source, PlannedCapture capture)
    {
        RequireFreeName(catalog, statement);
        var tables = new SourceTables(catalog.With(source.Name, source), source.Name, capture.Tables).Follow();
        return tables.Problems is [var first, ..] ? throw first : tables.Catalog;
    }

    private static void RequireFreeName(Catalog catalog, CreateSource statement)
    {
        if (catalog.Entries.ContainsKey(statement.Name.Text))
            throw new SqlException(
                SqlState.DuplicateTable, $"relation \"{statement.Name}\" already exists", statement.Name.At);
        CatalogChanges.RequireFreePlace(catalog, statement.At);
    }

    private static Dictionary<string, string> AliasesOf(CreateSource statement, IReadOnlyList<CapturedTable> tables) =>
        NamesOf(statement.Tables.Concat(RenamesIn(statement.Options)).Where(it => it.Alias is not null),
            [.. tables.Select(table => table.FullName)]).ToDictionary(it => it.Key, it => it.Value!);

    private static string TextOf(CreateSource statement, string database)
    {
        var chosen = statement.Tables.Select(
            it => Quoted(it.Table) + (it.Alias is { } alias ? $" AS {SqlType.Quote(alias.Text)}" : ""));
        var tables = statement.Tables.Count > 0 ? $"TABLES ({string.Join(", ", chosen)})"
            : statement.Except.Count > 0 ? $"ALL TABLES EXCEPT ({string.Join(", ", statement.Except.Select(Quoted))})"
            : "ALL TABLES";
        return $"CREATE SOURCE {SqlType.Quote(statement.Name.Text)} FROM {SqlText.Quote(database)} FOR {tables}"
            + (TextOf(statement.Options) is [_, ..] options ? $" WITH ({options})" : "");

        static string Quoted(Name table) => string.Join('.', table.Text.Split('.', 2).Select(SqlType.Quote));
    }
}
