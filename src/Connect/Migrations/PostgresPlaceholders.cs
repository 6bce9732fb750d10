namespace Millrace.Connect.Migrations;

/// <summary>
/// Reads placeholders: checks that are always true, and whose text has a JSON note of a foreign key, trigger or rule
/// that a pipeline has suspended. As constraints they commit with the suspension, follow renamed and dropped tables and
/// columns, and are in every backup. A note has names and codes but no SQL, because a source's user can forge one.
/// 1. The placeholder of a foreign key has that key's name and columns.
/// 2. While a restored key awaits its validation, the placeholder's name is the prefix and a digest of the key's.
/// </summary>
internal static class PostgresPlaceholders
{
    public const string Prefix = "millrace_suspended_";

    /// <summary>What precedes the note.</summary>
    public const string Label = "millrace restores at the cutover: ";

    private const string Actions =
        "WHEN 'c' THEN 'CASCADE' WHEN 'n' THEN 'SET NULL' WHEN 'd' THEN 'SET DEFAULT' WHEN 'r' THEN 'RESTRICT' END";

    private const string Names = "SELECT string_agg(CASE WHEN note ->> 'period' = 'true' AND n = cardinality(k.conkey) "
        + "THEN 'PERIOD ' ELSE '' END || quote_ident(attname), ', ' ORDER BY n) FROM pg_attribute";

    /// <summary>The foreign key as pg_get_constraintdef prints a valid one; null if its parent is gone.</summary>
    private const string Clause = $"""
        CASE WHEN cardinality(parent_key) = cardinality(k.conkey) THEN concat('FOREIGN KEY (',
          ({Names}, unnest(k.conkey) WITH ORDINALITY u (id, n) WHERE attrelid = k.conrelid AND attnum = id),
          ') REFERENCES ', parent::regclass, '(',
          ({Names}, unnest(parent_key) WITH ORDINALITY u (id, n) WHERE attrelid = parent AND attnum = id), ')',
          CASE note ->> 'match' WHEN 'f' THEN ' MATCH FULL' END,
          ' ON UPDATE ' || CASE note ->> 'on_update' {Actions}, ' ON DELETE ' || CASE note ->> 'on_delete' {Actions},
          ' (' || ({Names}, json_array_elements_text(note -> 'sets') WITH ORDINALITY u (place, n)
            WHERE attrelid = k.conrelid AND attnum = k.conkey[place::int]) || ')',
          CASE note ->> 'deferrable' WHEN 'true' THEN ' DEFERRABLE' END,
          CASE note ->> 'deferred' WHEN 'true' THEN ' INITIALLY DEFERRED' END) END
        """;

    /// <summary>
    /// A lateral subquery with one row if constraint k is a placeholder. Numbers find a renamed parent, and names find
    /// one that was replaced or restored from a dump. OFFSET keeps the planner from repeating an expression.
    /// </summary>
    public const string OfConstraint = $"""
        LATERAL (SELECT note, parent, parent_key, {Clause} AS clause,
            note ->> 'valid' = 'true' OR k.convalidated AS is_valid,
            CASE WHEN note ->> 'kind' <> 'foreign key' THEN (note ->> 'name')::name
              WHEN NOT starts_with(k.conname, '{Prefix}') THEN k.conname
              ELSE (SELECT f.conname FROM pg_constraint f WHERE f.confrelid = parent
                AND k.conname = '{Prefix}' || md5(f.conname) LIMIT 1) END AS suspended
          FROM (SELECT replace(substring(pg_get_expr(k.conbin, k.conrelid)
              FROM '^[(]true OR [(]ROW[(]''{Label}((?:[^'']|'''')*)'''), '''''', '''')::json AS note
              WHERE k.contype = 'c' OFFSET 0) noted,
            LATERAL (SELECT (SELECT p.oid FROM pg_class p WHERE p.oid = (note ->> 'parent_id')::oid
              AND k.conrelid = (note ->> 'table_id')::oid) AS numbered OFFSET 0) known,
            LATERAL (SELECT coalesce(numbered, (SELECT p.oid FROM pg_class p JOIN pg_namespace s ON s.oid = relnamespace
              WHERE nspname = (note ->> 'schema')::name AND relname = (note ->> 'parent')::name)) AS parent
              OFFSET 0) resolved,
            LATERAL (SELECT ARRAY(SELECT DISTINCT ON (n) attnum
              FROM json_array_elements(note -> 'columns') WITH ORDINALITY u (pair, n) JOIN pg_attribute
                ON attrelid = parent AND NOT attisdropped
                  AND (attname = pair ->> 1 OR (attrelid = numbered AND attnum::text = pair ->> 0))
              ORDER BY n, attnum::text <> pair ->> 0) AS parent_key OFFSET 0) keyed
          WHERE note IS NOT NULL OFFSET 0) placeholder
        """;

    /// <summary>Stands for pg_constraint as it is after the cutover, with pg_get_constraintdef as definition.</summary>
    public const string Constraints = $"""
        (SELECT k.oid, conrelid, conindid, conkey, conparentid, coninhcount, conislocal, connoinherit,
            coalesce(suspended, conname) AS conname, CASE WHEN note IS NULL THEN contype ELSE 'f' END AS contype,
            coalesce(parent, confrelid) AS confrelid, coalesce(parent_key, confkey) AS confkey,
            coalesce(note ->> 'on_update', confupdtype::text) AS confupdtype,
            coalesce(note ->> 'on_delete', confdeltype::text) AS confdeltype,
            coalesce(note ->> 'deferrable' = 'true', condeferrable) AS condeferrable,
            coalesce(note ->> 'deferred' = 'true', condeferred) AS condeferred,
            coalesce(is_valid, convalidated) AS convalidated,
            coalesce(clause || CASE WHEN is_valid THEN '' ELSE ' NOT VALID' END, pg_get_constraintdef(k.oid))
              AS definition
          FROM pg_constraint k LEFT JOIN {OfConstraint} ON true
          WHERE CASE WHEN note IS NOT NULL THEN clause || suspended IS NOT NULL AND coninhcount = 0
            ELSE contype <> 'f' OR NOT EXISTS (SELECT FROM pg_constraint m
              WHERE m.conrelid IN (k.conrelid, pg_partition_root(k.conrelid))
                AND m.conname = ('{Prefix}' || md5(k.conname))::name) END) pg_constraint
        """;
}
