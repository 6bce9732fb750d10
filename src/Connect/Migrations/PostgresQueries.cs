namespace Millrace.Connect.Migrations;

/// <summary>
/// The queries that read definitions from PostgreSQL's catalog. With only pg_catalog in the search path, every name in
/// their results has its schema. Objects that users have made have OIDs from 16384.
/// </summary>
internal static class PostgresQueries
{
    /// <summary>OID, root's OID, schema, name, estimated rows, obstacle and DDL of tables, each before its partitions.
    /// </summary>
    public const string Tables = """
        SELECT c.oid, coalesce(pg_partition_root(c.oid)::oid, c.oid), nspname, relname,
          CASE WHEN relkind = 'r' THEN greatest(reltuples::int8, pg_stat_get_live_tuples(c.oid)) ELSE 0 END,
          CASE WHEN relpersistence = 'u' THEN 'is unlogged' WHEN relkind = 'r' AND NOT relispartition
            AND EXISTS (SELECT FROM pg_inherits WHERE c.oid IN (inhrelid, inhparent)) THEN 'uses INHERITS' END,
          format('CREATE TABLE %s ', c.oid::regclass) || CASE WHEN relispartition
            THEN format('PARTITION OF %s %s', (SELECT inhparent::regclass FROM pg_inherits WHERE inhrelid = c.oid),
              pg_get_expr(relpartbound, c.oid))
            ELSE format(E'(\n%s\n)', (SELECT string_agg(concat('  ', quote_ident(attname), ' ',
                format_type(atttypid, atttypmod),
                (SELECT ' COLLATE ' || collnamespace::regnamespace || '.' || quote_ident(collname)
                  FROM pg_collation WHERE oid = attcollation AND oid <> typcollation),
                (SELECT CASE attgenerated WHEN '' THEN ' DEFAULT ' || pg_get_expr(adbin, adrelid)
                    ELSE format(' GENERATED ALWAYS AS (%s) %s', pg_get_expr(adbin, adrelid),
                      CASE attgenerated WHEN 's' THEN 'STORED' ELSE 'VIRTUAL' END) END
                  FROM pg_attrdef WHERE adrelid = attrelid AND adnum = attnum),
                (SELECT format(' GENERATED %s AS IDENTITY (SEQUENCE NAME %s INCREMENT %s MINVALUE %s MAXVALUE %s '
                      || 'START %s CACHE %s%s)', CASE attidentity WHEN 'a' THEN 'ALWAYS' ELSE 'BY DEFAULT' END,
                    seqrelid::regclass, seqincrement, seqmin, seqmax, seqstart, seqcache,
                    CASE WHEN seqcycle THEN ' CYCLE' END)
                  FROM pg_depend JOIN pg_sequence ON classid = 'pg_class'::regclass AND seqrelid = objid
                  WHERE refclassid = classid AND refobjid = attrelid AND refobjsubid = attnum AND deptype = 'i'),
                CASE WHEN attnotnull THEN ' NOT NULL' END), E',\n' ORDER BY attnum)
              FROM pg_attribute JOIN pg_type t ON t.oid = atttypid
              WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped)) END
            || coalesce(' PARTITION BY ' || pg_get_partkeydef(c.oid), '')
        FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
        WHERE relkind IN ('r', 'p') AND c.oid >= 16384 AND relpersistence <> 't' AND nspname <> 'information_schema'
        ORDER BY (SELECT count(*) FROM pg_partition_ancestors(c.oid) WHERE relid <> c.oid), nspname, relname
        """;

    /// <summary>Table's OID and column of each primary key, or else of the replica identity's index.</summary>
    public const string Keys = """
        SELECT indrelid, attname FROM (SELECT DISTINCT ON (indrelid) * FROM pg_index
            WHERE indrelid >= 16384 AND (indisprimary OR indisreplident) AND indimmediate
            ORDER BY indrelid, indisprimary DESC) i
          JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])
        ORDER BY indrelid, array_position(indkey::int2[], attnum)
        """;

    /// <summary>The DDL of the index indexrelid, also for its table's partitions. A name or a condition may have the
    /// words ON ONLY too.</summary>
    public const string IndexDefinition = """
        regexp_replace(pg_get_indexdef(indexrelid), '^(CREATE (UNIQUE )?INDEX ([^" ]+|("[^"]*")+) ON )ONLY ', E'\\1')
        """;

    /// <summary>Table's OID, role, referenced table and DDL of indexes, constraints and the owners of sequences.
    /// </summary>
    public const string Parts = $"""
        SELECT conrelid, CASE WHEN contype = 'p' OR (contype = 'u'
              AND (SELECT indisreplident FROM pg_index WHERE indexrelid = conindid)) THEN 'first' ELSE 'refuses' END,
            (SELECT nspname || '.' || relname FROM pg_class r JOIN pg_namespace n ON n.oid = relnamespace
              WHERE r.oid = coalesce(pg_partition_root(confrelid)::oid, confrelid)),
            format('ALTER TABLE %s ADD CONSTRAINT %I %s', conrelid::regclass, conname, pg_get_constraintdef(oid))
          FROM pg_constraint WHERE conrelid >= 16384 AND contype IN ('p', 'u', 'x', 'c', 'f') AND conparentid = 0
            AND coninhcount = 0
        UNION ALL SELECT indrelid, CASE WHEN indisreplident THEN 'first' WHEN indisunique THEN 'refuses' END, NULL,
            {IndexDefinition}
          FROM pg_index WHERE indrelid >= 16384 AND indisvalid
            AND NOT EXISTS (SELECT FROM pg_inherits WHERE inhrelid = indexrelid)
            AND NOT EXISTS (SELECT FROM pg_constraint WHERE conindid = indexrelid AND contype IN ('p', 'u', 'x'))
        UNION ALL SELECT refobjid, 'first', NULL,
            format('ALTER SEQUENCE %s OWNED BY %s.%I', objid::regclass, refobjid::regclass, attname)
          FROM pg_depend s JOIN pg_sequence ON classid = 'pg_class'::regclass AND seqrelid = objid
            JOIN pg_attribute ON refclassid = classid AND attrelid = refobjid AND attnum = refobjsubid
          WHERE deptype = 'a' AND EXISTS (SELECT FROM pg_depend d JOIN pg_attrdef a ON a.oid = d.objid
            WHERE d.refobjid = seqrelid AND adrelid = attrelid)
        ORDER BY 4
        """;

    /// <summary>Key (catalog:OID), identity and DDL of what a table can need.</summary>
    public const string Objects = """
        SELECT 'pg_namespace:' || oid, 'schema ' || nspname, format('CREATE SCHEMA %I', nspname) FROM pg_namespace
        UNION ALL SELECT 'pg_extension:' || oid, 'extension ' || extname,
          format('CREATE EXTENSION %I SCHEMA %s', extname, extnamespace::regnamespace) FROM pg_extension
        UNION ALL SELECT 'pg_proc:' || oid, 'function ' || oid::regprocedure, pg_get_functiondef(oid)
          FROM pg_proc WHERE oid >= 16384 AND prokind = 'f'
        UNION ALL SELECT 'pg_class:' || seqrelid, 'sequence ' || seqrelid::regclass,
          format('CREATE SEQUENCE %s AS %s INCREMENT %s MINVALUE %s MAXVALUE %s START %s CACHE %s%s',
            seqrelid::regclass, seqtypid::regtype, seqincrement, seqmin, seqmax, seqstart, seqcache,
            CASE WHEN seqcycle THEN ' CYCLE' END) FROM pg_sequence
        UNION ALL SELECT 'pg_collation:' || oid, format('collation %s.%I', collnamespace::regnamespace, collname),
          format('CREATE COLLATION %s.%I (%s, deterministic = %s)', collnamespace::regnamespace, collname,
            CASE collprovider WHEN 'c' THEN format('lc_collate = %L, lc_ctype = %L', collcollate, collctype)
              ELSE format('provider = %s, locale = %L', CASE collprovider WHEN 'i' THEN 'icu' ELSE 'builtin' END,
                coalesce(to_jsonb(c) ->> 'colllocale', to_jsonb(c) ->> 'colliculocale', collcollate::text))
                || coalesce(', rules = ' || quote_literal(to_jsonb(c) ->> 'collicurules'), '') END,
            collisdeterministic::text) FROM pg_collation c WHERE oid >= 16384
        UNION ALL SELECT 'pg_type:' || t.oid, 'type ' || t.oid::regtype, CASE typtype
            WHEN 'e' THEN format('CREATE TYPE %s AS ENUM (%s)', t.oid::regtype, (SELECT
              string_agg(quote_literal(enumlabel), ', ' ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = t.oid))
            WHEN 'r' THEN format('CREATE TYPE %s AS RANGE (subtype = %s)', t.oid::regtype,
              (SELECT rngsubtype::regtype FROM pg_range WHERE rngtypid = t.oid))
            WHEN 'c' THEN format('CREATE TYPE %s AS (%s)', t.oid::regtype, (SELECT
              string_agg(quote_ident(attname) || ' ' || format_type(atttypid, atttypmod), ', ' ORDER BY attnum)
              FROM pg_attribute WHERE attrelid = typrelid AND NOT attisdropped))
            ELSE concat('CREATE DOMAIN ', t.oid::regtype, ' AS ', format_type(typbasetype, typtypmod),
              (SELECT ' COLLATE ' || collnamespace::regnamespace || '.' || quote_ident(collname) FROM pg_collation
                WHERE oid = t.typcollation AND collname <> 'default'),
              ' DEFAULT ' || pg_get_expr(typdefaultbin, 0), CASE WHEN typnotnull THEN ' NOT NULL' END,
              (SELECT string_agg(format(' CONSTRAINT %I %s', conname, pg_get_constraintdef(oid)), '' ORDER BY conname)
                FROM pg_constraint WHERE contypid = t.oid AND contype = 'c' AND convalidated)) END
          FROM pg_type t WHERE t.oid >= 16384 AND (typtype IN ('e', 'r', 'd')
            OR typrelid IN (SELECT oid FROM pg_class WHERE relkind = 'c'))
        """;

    /// <summary>
    /// An object's key, the key of what it needs, and whether that is its extension. Defaults, constraints and indexes
    /// count as their table or domain.
    /// </summary>
    public const string Needs = """
        SELECT coalesce('pg_class:' || coalesce(adrelid, nullif(conrelid, 0), indrelid),
            'pg_type:' || coalesce(contypid, reltype), classid::regclass || ':' || objid),
          refclassid::regclass || ':' || refobjid, deptype = 'e'
        FROM pg_depend
          LEFT JOIN pg_attrdef a ON classid = 'pg_attrdef'::regclass AND a.oid = objid
          LEFT JOIN pg_constraint k ON classid = 'pg_constraint'::regclass AND k.oid = objid
          LEFT JOIN pg_index ON classid = 'pg_class'::regclass AND indexrelid = objid
          LEFT JOIN pg_class c ON classid = 'pg_class'::regclass AND c.oid = objid AND relkind = 'c'
        WHERE objid >= 16384 AND contype IS DISTINCT FROM 'f'
          AND (deptype IN ('n', 'e') OR (deptype = 'i' AND classid = 'pg_type'::regclass AND refclassid = classid))
        ORDER BY 1, 2
        """;

    /// <summary>Each sequence, the full name of the table that owns it, that table's column, the direction, and the
    /// sequence's options and schema.</summary>
    public const string Sequences = """
        SELECT seqrelid::regclass, nspname || '.' || relname, attname, sign(seqincrement::numeric),
          format('AS %s INCREMENT %s MINVALUE %s MAXVALUE %s START %s %s CYCLE', seqtypid::regtype, seqincrement,
            seqmin, seqmax, seqstart, CASE WHEN NOT seqcycle THEN 'NO' END),
          (SELECT p.nspname FROM pg_class s JOIN pg_namespace p ON p.oid = s.relnamespace WHERE s.oid = seqrelid)
        FROM pg_sequence
          LEFT JOIN pg_depend ON classid = 'pg_class'::regclass AND objid = seqrelid AND refclassid = classid
            AND deptype IN ('a', 'i')
          LEFT JOIN pg_attribute ON attrelid = refobjid AND attnum = refobjsubid
          LEFT JOIN pg_class c ON c.oid = refobjid LEFT JOIN pg_namespace n ON n.oid = relnamespace
        """;
}
