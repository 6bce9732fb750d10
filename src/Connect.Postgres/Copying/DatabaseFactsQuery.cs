namespace Millrace.Connect.Postgres.Copying;

/// <summary>Has the server write its <see cref="Schemas.Tables.DatabaseFacts"/> as JSON.</summary>
internal static class DatabaseFactsQuery
{
    private const string Providers = "WHEN 'i' THEN 'icu' WHEN 'b' THEN 'builtin' ELSE 'libc' END";

    /// <summary>The names of some columns depend on the server's version, so they are read from the row's JSON.
    /// </summary>
    private const string Collation = $"""
        SELECT json_build_object('schema', 'pg_catalog', 'name', 'default',
          'provider', CASE j ->> 'datlocprovider' {Providers}, 'caseLocale', datctype, 'rules', j ->> 'daticurules',
          'locale', coalesce(j ->> 'datlocale', j ->> 'daticulocale', datcollate),
          'version', coalesce(j ->> 'datcollversion',
            (SELECT max(collversion) FROM pg_collation WHERE collprovider = 'c')))
        FROM pg_database d, to_jsonb(d) j WHERE datname = current_database()
        """;

    private const string Collations = $"""
        SELECT json_build_object('schema', nspname, 'name', collname, 'provider', CASE collprovider {Providers},
          'locale', coalesce(j ->> 'colllocale', j ->> 'colliculocale', collcollate), 'caseLocale', collctype,
          'isNondeterministic', NOT collisdeterministic, 'rules', j ->> 'collicurules', 'version', collversion)
        FROM pg_collation c JOIN pg_namespace n ON n.oid = collnamespace, to_jsonb(c) j
        WHERE collprovider <> 'd' AND (c.oid >= 16384
          OR c.oid IN (SELECT attcollation FROM pg_attribute UNION SELECT typcollation FROM pg_type))
        ORDER BY c.oid
        """;

    private const string Types = """
        SELECT json_build_object('schema', nspname, 'name', typname,
          'labels', CASE typtype WHEN 'e' THEN
            ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = t.oid ORDER BY enumsortorder) END,
          'baseType', CASE typtype WHEN 'd' THEN format_type(typbasetype, typtypmod) END,
          'isChecked', typnotnull OR EXISTS (SELECT FROM pg_constraint WHERE contypid = t.oid),
          'rowType', (SELECT 'row(' || string_agg(
              quote_ident(attname) || ' ' || format_type(atttypid, atttypmod), ', ' ORDER BY attnum) || ')'
            FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0 AND NOT attisdropped),
          'collation', (SELECT collnamespace::regnamespace || '.' || quote_ident(collname) FROM pg_collation
            WHERE oid = typcollation AND collprovider <> 'd'))
        FROM pg_type t JOIN pg_namespace n ON n.oid = typnamespace
        WHERE (typtype IN ('e', 'd') OR typrelid IN (SELECT oid FROM pg_class WHERE relkind = 'c'))
          AND t.oid >= 16384 AND nspname !~ '^pg_temp' ORDER BY t.oid
        """;

    private const string Heirs = """
        WITH RECURSIVE tree (root, id) AS (
          SELECT inhparent, inhrelid FROM pg_inherits JOIN pg_class ON oid = inhparent AND relkind = 'r'
          UNION SELECT root, inhrelid FROM tree JOIN pg_inherits ON inhparent = id),
        names (id, name) AS (SELECT c.oid, nspname || '.' || relname
          FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE relpersistence <> 't')
        SELECT jsonb_object_agg(name, heirs) FROM (SELECT p.name, array_agg(h.name ORDER BY h.name) AS heirs
          FROM tree JOIN names p ON p.id = root JOIN names h ON h.id = tree.id GROUP BY p.name) families
        """;

    /// <summary>Needs a session with its first settings, and changes none beyond its transaction.</summary>
    public const string Sql = $"""
        BEGIN;
        SELECT WHERE pg_catalog.set_config('millrace.path', pg_catalog.current_schemas(false)::text, true) IS NULL;
        SET LOCAL search_path = pg_catalog;
        SELECT json_build_object('product', 'postgresql', 'timeZone', current_setting('TimeZone'),
          'searchPath', current_setting('millrace.path')::text[], 'collation', ({Collation}),
          'collations', ARRAY({Collations}), 'types', ARRAY({Types}), 'heirs', ({Heirs}))::text;
        COMMIT
        """;
}
