using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;

namespace Millrace.Connect.Jdbc.Migrating;

/// <summary>
/// Finds the statements by which the owner of a source's table could act as a superuser of a PostgreSQL target. A
/// lesser role would not help, because code can leave it with RESET ROLE. Even a function that nothing calls counts: it
/// can overload one that the sink calls. Owned by one session.
/// </summary>
internal sealed class SourceCode(Database database)
{
    /// <summary>Has no rows unless the session's user can become a superuser, or act as the server's process.</summary>
    private const string UnsafeFunctions = """
        SELECT DISTINCT quote_ident(proname) FROM pg_proc p
        WHERE EXISTS (SELECT FROM pg_roles WHERE pg_has_role(session_user, oid, 'MEMBER')
            AND (rolsuper OR rolname IN ('pg_execute_server_program', 'pg_write_server_files')))
          AND prorettype NOT IN ('trigger'::regtype, 'tsm_handler'::regtype) AND (proname ~ '_to_xml'
            OR (provolatile = 'v' AND proname !~ '^(nextval|random|clock_timestamp|timeofday|gen_random_.*|uuid.*)$')
            OR (p.oid >= 16384 AND NOT EXISTS (SELECT FROM pg_depend
              WHERE classid = 'pg_proc'::regclass AND objid = p.oid AND deptype = 'e')))
        """;

    private const string Function = "CREATE OR REPLACE FUNCTION ";

    private List<string>? _unsafe;

    /// <summary>Whether any code needs consent in this session.</summary>
    public async Task<bool> IsGuardedAsync(CancellationToken cancellation) =>
        await FindAsync([Function], cancellation) is not null;

    /// <summary>Returns the first statement that needs consent; null if none does.</summary>
    public async Task<string?> FindAsync(IEnumerable<string> statements, CancellationToken cancellation)
    {
        if (database.Settings.RunsSourceCode || database.Settings.Url.Product != Product.Postgres)
            return null;
        _unsafe ??= (await new TargetDefinitions(database).QueryAsync(UnsafeFunctions, cancellation))
            .ConvertAll(row => $"{row[0]}(");
        return _unsafe.Count == 0 ? null : statements.FirstOrDefault(sql =>
            sql.StartsWith(Function, StringComparison.Ordinal)
            || _unsafe.Exists(call => Has(sql, call)));
    }

    /// <summary>The catalog prints each call as the function's name and a parenthesis.</summary>
    private static bool Has(string sql, string call) =>
        sql.Contains(call, StringComparison.Ordinal) && Regex.IsMatch(sql, $@"(?<!\w){Regex.Escape(call)}");
}
