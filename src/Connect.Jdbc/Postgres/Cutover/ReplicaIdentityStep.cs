using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Fitting;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Pipelines.Cutover;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Postgres.Cutover;

/// <summary>
/// Gives the target's tables the replica identities that the capture has replaced with FULL in the source, or prints
/// those statements. A table that the target publishes, as for a reverse pipeline, always keeps FULL, without which its
/// updates and deletes could fail.
/// </summary>
internal sealed class ReplicaIdentityStep(Database database, CutoverContext context) : ICutoverStep
{
    /// <summary>The application gets the same results with either identity.</summary>
    public Task<IReadOnlyList<Difference>> DifferencesAsync(CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<Difference>>([]);

    /// <summary>Takes the tables' locks before the pause, which then has only the later tables.</summary>
    public Task PrepareAsync(CancellationToken cancellation) => RestoreAsync(cancellation);

    public async Task CompleteAsync(CancellationToken cancellation)
    {
        await RestoreAsync(cancellation);
        var unrecorded = context.Tables.Where(table => table.Creation?.Table.AllParts.Any(IsUnrecordedFull) == true)
            .Select(table => table.Table.Names.FullName).ToList();
        if (unrecorded.Count > 0 && database.Settings.Url.Product == Product.Postgres)
            context.Report("note: these tables keep the source's REPLICA IDENTITY FULL, because the pipeline has no "
                + $"record that only it needs that: {NameList.Of(unrecorded)}");
    }

    private bool IsUnrecordedFull(PartDefinition part) => !context.FormerIdentities.ContainsKey(part.Id)
        && part.Sql.EndsWith(" REPLICA IDENTITY FULL", StringComparison.Ordinal);

    private async Task RestoreAsync(CancellationToken cancellation)
    {
        if (context.Target.IsActive || await FormerAsync(cancellation) is not { Count: > 0 } former)
            return;
        var full = await database.QueryAsync(FullTablesSql(former.Keys), cancellation);
        var byPublished = full.ToLookup(row => row[1] == "true", row => row[0]!);
        var statements = byPublished[false]
            .ToDictionary(table => table, table => $"ALTER TABLE {table} REPLICA IDENTITY {former[table]}");
        if (context.Defaults.CutoverRestoresIdentities)
            await RunAsync(statements, cancellation);
        else if (statements.Count > 0)
            context.Report("note: tables keep the pipeline's REPLICA IDENTITY FULL, which a later capture of the "
                + "target needs, and which makes its WAL larger. To remove it, run in the target: "
                + string.Join("; ", statements.Values));
        if (byPublished.Contains(true))
            context.Report("note: these tables keep REPLICA IDENTITY FULL, because the target publishes them: "
                + NameList.Of(byPublished[true]));
    }

    /// <param name="statements">By the quoted names of their tables.</param>
    private async Task RunAsync(Dictionary<string, string> statements, CancellationToken cancellation)
    {
        var editor = new SchemaEditor(database, context.Target);
        foreach (var (table, sql) in statements)
            await editor.CompleteAsync(table, [new MigrationStep(sql) { IsOptional = true }], cancellation);
        if (statements.Count > 0)
            context.Report("note: these tables lose the pipeline's REPLICA IDENTITY FULL. PostgreSQL does not show "
                + "whether the application has set FULL too. If it has, set FULL again in the target: "
                + NameList.Of(statements.Keys));
    }

    /// <summary>The application's identities, by the quoted names of the target's tables and partitions.</summary>
    private async Task<Dictionary<string, string>> FormerAsync(CancellationToken cancellation)
    {
        if (context.FormerIdentities.Count == 0 || database.Settings.Url.Product != Product.Postgres)
            return [];
        var wanted = await WantedTables.OfAsync(
            database, context.Tables, new Tables(database, _ => { }).NameOf, cancellation);
        var former = new Dictionary<string, string>();
        foreach (var table in wanted.All)
        {
            foreach (var part in table.Definition?.AllParts ?? [])
            {
                if (context.FormerIdentities.TryGetValue(part.Id, out var identity))
                    former[part.Partition ?? database.Dialect.Quote(table.Name)] = identity;
            }
        }
        return former;
    }

    /// <summary>Selects those of the tables that have FULL, each with whether it is published.</summary>
    private string FullTablesSql(IEnumerable<string> tables) => $"""
        SELECT quoted, (ARRAY(SELECT c.oid UNION SELECT relid::oid FROM pg_partition_ancestors(c.oid))
          && ARRAY(SELECT p.oid FROM pg_publication_tables t JOIN pg_namespace n ON n.nspname = t.schemaname
            JOIN pg_class p ON p.relnamespace = n.oid AND p.relname = t.tablename))::text
        FROM unnest(ARRAY[{string.Join(", ", tables.Select(table => database.Dialect.Literal(table)))}]) quoted
          JOIN pg_class c ON c.oid = to_regclass(quoted)
        WHERE c.relreplident = 'f' ORDER BY 1
        """;
}
