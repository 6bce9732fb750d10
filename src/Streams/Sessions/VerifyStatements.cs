using Millrace.Streams.Catalogs;
using Millrace.Streams.Importing;
using Millrace.Streams.Inputs;
using Millrace.Streams.Moments;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using Millrace.Streams.Verifying;

namespace Millrace.Streams.Sessions;

/// <summary>VERIFY VIEW: compares a view's stored rows with its query in the database, at one source commit.</summary>
internal sealed class VerifyStatements(SessionContext session, VerifyView statement)
{
    public const string NoMoment =
        "its tables keep changing, and the source could not stop at the database's snapshot";

    public const string NoMomentHint = "Try again when the source is not behind and the database has no long "
        + "transaction. In a cluster, use the node that SHOW QUERIES names.";

    private const int MaxAttempts = 3, MaxShown = 20, FetchedRows = 200;

    public async Task<SqlResult> VerifyAsync(Catalog catalog, CancellationToken cancellation)
    {
        var described = await session.Permissions.DescribableAsync(statement.Name, catalog, cancellation);
        if (described is not { Kind: ObjectKind.MaterializedView, Source: { } source })
            throw new SqlException(SqlState.WrongObjectType,
                $"\"{statement.Name}\" is not a materialized view of one source's tables", statement.Name.At);
        await session.Permissions.RequireAsync(TopicOperation.Read, [described], cancellation);
        await using var database =
            await session.Sources.OpenDatabaseAsync(catalog.Entries[source], statement, cancellation);
        catalog = session.Engine.Catalog.Current;
        var entry = catalog.Require(statement.Name);
        await session.Lifecycle.AwaitViewAsync(entry, catalog, cancellation);
        var stored = new VerifiedView(catalog, entry);
        var present = await WithPresentImportsAsync(database, stored, catalog, cancellation);
        var view = new VerifiedView(present, present.Entries[entry.Name]);
        RequireTrustedText(view, catalog.Entries[source]);

        var beganAt = session.Engine.Host.Time.GetUtcNow();
        using var moment = await BeginAsync(database, [.. view.Tables.Union(stored.Tables)], cancellation);
        RequireCurrent(moment.Relations.GetValueOrDefault(entry.StoreId), catalog.FingerprintOf(entry));
        using var store = session.Engine.Host.TemporaryStore();
        var columns = catalog.RelationOf(entry).Columns;
        var comparison = new RowComparison(columns, store.Scratch(), view.SumsFloats);
        var count = moment.Count(entry.StoreId);
        for (var rows = moment.Rows(entry.StoreId); rows.MoveNext(); cancellation.ThrowIfCancellationRequested())
            comparison.Add(rows.Row, rows.Copies);
        moment.Dispose(); // The database can take long, and an open moment keeps what later epochs replace.
        try
        {
            await DeclareAsync(database, view, present, cancellation);
            while (await database.QueryAsync($"FETCH {FetchedRows} FROM verified", cancellation) is [_, ..] fetched)
                fetched.ForEach(row => comparison.Add([.. row.Zip(columns, ValueOf)], -1));
        }
        catch (SqlException e)
            when (e.State is SqlState.NotSupported or SqlState.InvalidText or SqlState.InvalidDateTime)
        {
            throw Undecided(e.Message);
        }
        var difference = DifferenceOf(comparison, view, count);

        // An outdated import has its own finding, which a new import ends.
        if (difference is null || OutdatedImports.ProblemIn([entry.Name], catalog) is null)
            await Verdicts.StoreAsync(session, entry, beganAt, isEqual: difference is null, cancellation);
        if (difference is not null)
            throw new SqlException(SqlState.AssertFailure, $"\"{statement.Name}\" differs: {difference}");
        session.Inform($"\"{statement.Name}\" equals its query in the database, with {count} row(s)");
        return new SqlResult("VERIFY VIEW");
    }

    private static Datum ValueOf(string? text, Column column) =>
        text is null ? default : SqlText.Parse(text, column.Type);

    /// <summary>Returns a catalog in which a view's imported parts have the database's present definitions.</summary>
    /// <exception cref="SqlException">They have changed so that the rows cannot be compared.</exception>
    private async Task<Catalog> WithPresentImportsAsync(
        ISourceDatabase database, VerifiedView view, Catalog catalog, CancellationToken cancellation)
    {
        var entry = view.Parts[0];
        if (OutdatedImports.ProblemIn([entry.Name], catalog) is not { } problem)
            return catalog;
        session.Notice($"{problem}. {OutdatedImports.Remedy}");
        if (OutdatedViewsIn(view) is not [_, ..] outdated)
            return catalog;
        var source = catalog.Entries[entry.Source!];
        var objects = new DatabaseObjects(database, source.Capture?.Facts?.SearchPath ?? [], cancellation);
        await objects.ListAsync();
        try
        {
            var plan = new ImportPlan(objects, catalog, source, named: []) { User = session.Caller.User };
            var present = await plan.WithPresentAsync(outdated);
            await database.QueryAsync("RESET search_path", cancellation);
            var now = present.Entries[entry.Name];
            if (present.RelationOf(now) is { Problem: null } relation
                && ColumnsOf(relation).SequenceEqual(ColumnsOf(catalog.RelationOf(entry)))
                && OutdatedViewsIn(new VerifiedView(present, now)) is [])
                return present;
        }
        catch (SqlException e) when (e.State != SqlState.ConnectionFailure)
        {
            problem += $", and {e.Message}";
        }
        throw new SqlException(SqlState.AssertFailure, $"\"{statement.Name}\" differs: {problem}");

        // The database runs its own functions, and reads its own tables.
        List<CatalogEntry> OutdatedViewsIn(VerifiedView some) => some.Parts.FindAll(part =>
            part.Kind != ObjectKind.Function && !CompletedTables.IsOne(part)
            && OutdatedImports.ProblemOf(part, catalog) is not null);

        static IEnumerable<string> ColumnsOf(Relation some) => some.Columns.Select(it => $"{it.Name} {it.Type}");
    }

    /// <summary>The text runs with the connector's login, so no other user may have written a part of it.</summary>
    private void RequireTrustedText(VerifiedView view, CatalogEntry source)
    {
        string?[] trusted = [null, session.Caller.User, source.Owner];
        if (view.Parts.Find(part => part.ImportedFrom is null && !trusted.Contains(part.Owner)) is { } foreign)
            throw new SqlException(SqlState.InsufficientPrivilege,
                $"another user has written \"{foreign.Name}\", so its text cannot run with the connector's login")
            {
                Hint = "Review its definition, and create a view of your own with it.",
            };
    }

    private async Task<Moment> BeginAsync(
        ISourceDatabase database, List<CatalogEntry> tables, CancellationToken cancellation)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            if (await database.BeginAsync(tables, cancellation) is { } moment)
                return moment;
        }
        throw Undecided(NoMoment, NoMomentHint);
    }

    private void RequireCurrent(StoredRelation? stored, string fingerprint)
    {
        if (stored?.Error is not null || stored?.Entry?.Fingerprint != fingerprint)
            throw Undecided("it is paused, has failed or is being computed again", "SHOW QUERIES has its state.");
    }

    private async Task DeclareAsync(
        ISourceDatabase database, VerifiedView view, Catalog catalog, CancellationToken cancellation)
    {
        var tables = new Dictionary<string, TableOrigin>();
        foreach (var table in view.Tables)
            tables[table.Name] = await database.OriginOfAsync(table, cancellation);
        if (view.MaskedColumn(tables) is { } column)
            throw Undecided($"it reads column {column}, which the source masks");
        await database.QueryAsync("RESET TimeZone; SET IntervalStyle = postgres; SET cursor_tuple_fraction = 1; "
            + $"DECLARE verified NO SCROLL CURSOR FOR {new SourceQuery(catalog, tables).Of(view.Parts[0])}",
            cancellation);
    }

    /// <summary>Returns null if the rows are equal.</summary>
    private string? DifferenceOf(RowComparison comparison, VerifiedView view, long count)
    {
        var (extra, missing) = comparison.Count(MaxShown, session.Notice);
        if (extra + missing == 0)
            return null;
        var difference = $"{extra} of its {count} row(s) are not in the database's result, and it lacks {missing}";
        return view.Doubts().ToList() is [_, ..] doubts
            ? throw Undecided(difference, $"Both results may be right, because {string.Join(", and ", doubts)}.")
            : difference;
    }

    private SqlException Undecided(string reason, string? hint = null) =>
        new(SqlState.NotInPrerequisiteState, $"cannot verify \"{statement.Name}\": {reason}") { Hint = hint };
}
