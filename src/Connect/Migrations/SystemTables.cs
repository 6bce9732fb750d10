namespace Millrace.Connect.Migrations;

/// <summary>SQL that tells the tables of PostgreSQL's extensions and providers from a user's.</summary>
internal static class SystemTables
{
    public const string Provider = "the provider";

    /// <summary>A query for the names of the schemas that a provider keeps. Its roles show which one it is.</summary>
    public const string ProviderSchemas = """
        SELECT unnest(CASE rolname WHEN 'neon_superuser' THEN ARRAY['neon', 'neon_migration']
          ELSE ARRAY['auth', 'storage', 'realtime', '_realtime', '_analytics', '_supavisor', 'pgbouncer',
            'supabase_functions', 'supabase_migrations'] END)
        FROM pg_roles WHERE rolname IN ('neon_superuser', 'supabase_admin', 'supabase_auth_admin')
        """;

    /// <summary>Names the extension or the provider of table c in schema n; NULL for a user's table.</summary>
    public const string Keeper = $"""
        coalesce((SELECT 'the extension ' || extname FROM pg_depend JOIN pg_extension e ON e.oid = refobjid
            WHERE classid = 'pg_class'::regclass AND objid = c.oid AND deptype = 'e'),
          CASE WHEN n.nspname IN ({ProviderSchemas}) OR pg_get_userbyid(c.relowner) IN ('rdsadmin', 'cloudsqladmin')
            OR pg_get_userbyid(c.relowner) = 'cloud_admin' AND to_regrole('neon_superuser') IS NOT NULL
            THEN '{Provider}' END)
        """;

    /// <summary>A query for every table that is no partition.</summary>
    public const string All = $"""
        SELECT c.oid AS id, nspname || '.' || relname AS name, relpersistence = 'u' AS is_unlogged, {Keeper} AS keeper,
          has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT') AS is_readable
        FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
        WHERE relkind IN ('r', 'p') AND NOT relispartition AND nspname !~ '^pg_' AND nspname <> 'information_schema'
        """;
}
