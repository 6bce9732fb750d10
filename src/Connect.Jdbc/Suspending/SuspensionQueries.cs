using Millrace.Connect.Jdbc.Postgres;
using static Millrace.Connect.Migrations.PostgresPlaceholders;

namespace Millrace.Connect.Jdbc.Suspending;

/// <summary>The catalog queries of a <see cref="Suspension"/>. Each row is the JSON of one record.</summary>
internal static class SuspensionQueries
{
    private const string KeyNote = """
        jsonb_build_object('table_id', conrelid, 'parent_id', confrelid, 'schema', nspname, 'parent', relname,
          'columns', ARRAY(SELECT json_build_array(attnum, attname) FROM unnest(confkey) WITH ORDINALITY u (id, n)
            JOIN pg_attribute ON attrelid = confrelid AND attnum = id ORDER BY n),
          'sets', ARRAY(SELECT array_position(conkey, id::int2)
            FROM jsonb_array_elements_text(nullif(to_jsonb(k) -> 'confdelsetcols', 'null')) id),
          'on_update', confupdtype, 'on_delete', confdeltype, 'match', confmatchtype, 'deferrable', condeferrable,
          'deferred', condeferred, 'valid', convalidated, 'period', to_jsonb(k) -> 'conperiod')
        """;

    /// <summary>Each <see cref="LiveReaction"/>. A partition's trigger is disabled with its parent's.</summary>
    /// <param name="tables">The tables' OIDs, between commas.</param>
    /// <param name="pipeline">The pipeline's name, as a literal.</param>
    public static string Live(string tables, string pipeline) => $"""
        {Written(tables)}, live (kind, relation, name, columns, note, comment, may_restore) AS (
          SELECT 'foreign key', conrelid, conname, ARRAY(SELECT quote_ident(attname) FROM pg_attribute
              WHERE attrelid = conrelid AND attnum = ANY (conkey) ORDER BY array_position(conkey, attnum)),
            {KeyNote}, obj_description(k.oid, 'pg_constraint'),
            (SELECT bool_and(has_column_privilege(confrelid, id, 'REFERENCES')) FROM unnest(confkey) id)
          FROM pg_constraint k JOIN pg_class p ON p.oid = confrelid JOIN pg_namespace s ON s.oid = relnamespace
          WHERE conparentid = 0 AND CASE WHEN conrelid IN (TABLE written) OR confrelid IN (TABLE written)
            THEN to_jsonb(k) ->> 'conenforced' IS DISTINCT FROM 'false' END
          UNION ALL SELECT 'trigger', tgrelid, tgname, NULL, jsonb_build_object('name', tgname), NULL, true
          FROM pg_trigger t WHERE tgrelid IN (TABLE written) AND tgenabled = 'O' AND NOT tgisinternal
            AND {PostgresDatabase.IsUsersTrigger}
            AND NOT EXISTS (SELECT FROM pg_depend JOIN pg_trigger p ON p.oid = refobjid AND p.tgenabled = 'O'
              WHERE classid = 'pg_trigger'::regclass AND objid = t.oid AND refclassid = classid)
          UNION ALL SELECT 'rule', ev_class, rulename, NULL, jsonb_build_object('name', rulename), NULL, true
          FROM pg_rewrite WHERE ev_class IN (TABLE written) AND ev_enabled = 'O')
        SELECT json_build_object('kind', kind, 'table', relation::regclass::text, 'name', quote_ident(name),
          'placeholder', CASE kind WHEN 'foreign key' THEN quote_ident(name)
            ELSE '{Prefix}' || md5(concat(kind, relation, name)) END,
          'note', quote_literal('{Label}' || (note || jsonb_build_object('kind', kind, 'pipeline', {pipeline}))::text),
          'columns', columns, 'comment', quote_literal(comment), 'is_partitioned', relkind = 'p',
          'is_allowed', may_restore AND pg_has_role(relowner, 'USAGE'))
        FROM live JOIN pg_class c ON c.oid = relation WHERE relkind IN ('r', 'p') ORDER BY relation, name
        """;

    /// <summary>Each <see cref="SuspendedReaction"/> of some tables, and of a pipeline.</summary>
    /// <param name="tables">The tables' OIDs, between commas.</param>
    /// <param name="pipeline">The pipeline's name as a literal, or NULL.</param>
    public static string Suspended(string tables, string pipeline) => $"""
        {Written(tables)}
        SELECT json_build_object('kind', note ->> 'kind', 'table', conrelid::regclass::text,
          'full_name', concat_ws('.', nspname, relname, suspended), 'name', quote_ident(suspended),
          'placeholder', quote_ident(conname), 'validating', '{Prefix}' || md5(suspended), 'clause', clause,
          'is_valid', is_valid IS TRUE, 'comment', quote_literal(obj_description(k.oid, 'pg_constraint')),
          'leaves', CASE relkind WHEN 'p' THEN
            ARRAY(SELECT relid::text FROM pg_partition_tree(conrelid) WHERE isleaf) END,
          'bytes', (SELECT sum(pg_relation_size(id)) FROM (SELECT conrelid UNION SELECT parent
            UNION SELECT relid FROM pg_partition_tree(conrelid)
            UNION SELECT relid FROM pg_partition_tree(parent)) sized (id)),
          'is_obsolete', CASE note ->> 'kind'
            WHEN 'trigger' THEN NOT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = conrelid AND tgname = suspended)
            WHEN 'rule' THEN NOT EXISTS (SELECT FROM pg_rewrite WHERE ev_class = conrelid AND rulename = suspended)
            ELSE suspended IS NULL OR (clause IS NULL AND note ->> 'table_id' = conrelid::text) END)
        FROM pg_constraint k JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace s ON s.oid = relnamespace,
          {OfConstraint}
        WHERE contype = 'c' AND coninhcount = 0 AND note ->> 'kind' IN ('foreign key', 'trigger', 'rule')
          AND (conrelid IN (TABLE written) OR parent IN (TABLE written) OR note ->> 'pipeline' = {pipeline})
        ORDER BY conrelid, conname
        """;

    private static string Written(string tables) => $"""
        WITH RECURSIVE written (id) AS (SELECT unnest(ARRAY[{tables}]::oid[])
          UNION SELECT inhrelid FROM written JOIN pg_inherits ON inhparent = id
            JOIN pg_class ON oid = inhrelid AND relispartition)
        """;
}
