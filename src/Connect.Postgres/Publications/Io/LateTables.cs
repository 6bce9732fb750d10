using Millrace.Base;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Pipelines.Products;
using Npgsql;

namespace Millrace.Connect.Postgres.Publications.Io;

/// <summary>
/// Reports that PostgreSQL sends no change of a table until the publication has it. A copy brings the rows, which is
/// not enough for a reader that expects every change.
/// </summary>
internal sealed class LateTables(NpgsqlConnection sql, ConnectorConfig config)
{
    /// <summary>The row of the system column ctid keeps the transaction of CREATE TABLE.</summary>
    private const string AddedAtCreationSql = """
        SELECT ARRAY(SELECT m.prrelid FROM pg_publication_rel m JOIN pg_publication p ON p.oid = m.prpubid
            JOIN pg_attribute born ON born.attrelid = m.prrelid AND born.attnum = -1
            WHERE p.pubname = $1::name AND m.xmin = born.xmin)
        """;

    private readonly string _name = config[PostgresProperties.PublicationName];

    /// <summary>Returns null if the publication takes new tables by itself.</summary>
    public async Task<Finding?> CheckAsync(CancellationToken cancellation)
    {
        var now = await new Publication(sql, config).StateAsync(cancellation);
        var hasOnlySchemas = now is { Members.Count: > 0 } && now.Members.All(member => member.Relation == 0);
        return hasOnlySchemas || now is { AllTables: true } ? null
            : Hint("a table that is created later has no events for its first changes, until it is in the "
                + "publication. Only a copy of the resulting rows arrives");
    }

    /// <summary>Gives a pipeline's capture a hint for each new table that was not published from its creation.
    /// </summary>
    public async Task ReportAsync(IEnumerable<UnreadTable> unread, PublicationState before,
        ConnectorFindings findings, Action<Notice> log, CancellationToken cancellation)
    {
        var tables = unread.Where(it => it is { IsNew: true, Partition: null }).Select(it => it.Table).ToList();
        if (tables.Count == 0 || !JournalProperties.HasJournal(config.All))
            return;
        await using var command = new NpgsqlCommand(AddedAtCreationSql, sql);
        command.Parameters.Add(new NpgsqlParameter { Value = _name });
        var inTime = await command.ExecuteScalarAsync(cancellation) as uint[] ?? [];
        var published = new PublishedTables(before);
        var late = tables.ExceptBy(inTime, it => it.Oid).Where(it => !published.Brings(it)).Select(it => it.FullName);
        var reported = findings.Current.Where(it => it.Name == SourceScheme.PublishedLate).Select(it => it.Table ?? "");

        // A database's copy lacks nothing, so only a capture with a stream's topics logs a warning.
        if (!JournalProperties.FeedsRowTopics(config.Given))
            log = _ => { };
        foreach (var table in late.Except(reported))
        {
            var hint = Hint($"any changes of {table} from before it was in the publication have no events. Only a "
                + "copy of the resulting rows arrives");
            findings.AddLasting(hint with { Table = table }, log);
        }
    }

    private Finding Hint(string problem) => new(SourceScheme.PublishedLate, problem,
        $"to get every change of a new table, run ALTER PUBLICATION {PostgresEndpoint.Quoted(_name)} ADD TABLE ... in "
        + "the transaction that creates it, before its first row. The table needs a primary key or a replica identity")
    { Severity = Severity.Hint };
}
