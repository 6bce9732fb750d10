using Millrace.Connect.Postgres.Tables;
using Npgsql;

namespace Millrace.Connect.Postgres.Checks.Io;

/// <summary>Finds at a pipeline's start the sequences that its cutover could not read.</summary>
internal static class SequenceChecks
{
    /// <summary>The sequences in the tables' schemas, except those of other tables and of extensions.</summary>
    private const string GrantsSql = """
        SELECT string_agg(DISTINCT
          format('GRANT SELECT ON ALL SEQUENCES IN SCHEMA %s TO %I;', relnamespace::regnamespace, current_user), ' ')
        FROM pg_sequence JOIN pg_class s ON s.oid = seqrelid
        WHERE NOT has_sequence_privilege(seqrelid, 'SELECT')
          AND relnamespace IN (SELECT relnamespace FROM pg_class WHERE oid = ANY ($1::oid[]))
          AND NOT EXISTS (SELECT FROM pg_depend WHERE classid = 'pg_class'::regclass AND objid = seqrelid
            AND deptype IN ('a', 'i', 'e') AND refobjid <> ALL ($1::oid[]))
        """;

    public static async Task<IReadOnlyList<Finding>> RunAsync(
        NpgsqlConnection sql, IEnumerable<TableDescription> tables, CancellationToken cancellation)
    {
        await using var command = new NpgsqlCommand(GrantsSql, sql);
        command.Parameters.Add(new NpgsqlParameter { Value = tables.Select(table => (long)table.Oid).ToArray() });
        return await command.ExecuteScalarAsync(cancellation) is not string grants ? [] :
        [
            new("sequence_privilege", "the source's user may not read all sequences, whose values a cutover needs",
                $"in the source, as their owner: {grants}") { Severity = Severity.Hint },
        ];
    }
}
