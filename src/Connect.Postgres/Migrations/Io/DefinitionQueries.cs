using Millrace.Connect.Migrations;

namespace Millrace.Connect.Postgres.Migrations.Io;

/// <summary>The catalog queries for migrations. $1 is an array of tables' OIDs, and each row begins with one.</summary>
internal static class DefinitionQueries
{
    /// <summary>Each table with itself and its partitions. pg_partition_tree would lock them.</summary>
    private const string Tree = """
        WITH RECURSIVE tree (root, member, depth) AS (SELECT id, id, 0 FROM unnest($1::oid[]) id
          UNION ALL SELECT root, inhrelid, depth + 1 FROM tree JOIN pg_inherits ON inhparent = member
            JOIN pg_class ON oid = inhrelid AND relispartition)
        """;

    private const string Enums = """
        pg_attribute a JOIN pg_type t ON t.oid = atttypid AND atttypid >= 16384
          JOIN pg_enum e ON enumtypid IN (t.oid, typelem, typbasetype)
        """;

    /// <summary>The name of type t for other products, if it is an enum, an array of one, or a domain.</summary>
    private const string BaseType = """
        (WITH RECURSIVE base (id, mod, suffix) AS (SELECT t.oid, -1, ''
            UNION ALL SELECT CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, typtypmod,
                CASE typtype WHEN 'd' THEN suffix ELSE '[]' END
              FROM base JOIN pg_type ON oid = id AND id >= 16384 AND (typtype = 'd' OR typcategory = 'A'))
          SELECT CASE b.typtype WHEN 'e' THEN 'enum' ELSE format_type(id, mod) END || suffix
          FROM base JOIN pg_type b ON b.oid = id WHERE b.typtype = 'e' OR (id <> t.oid AND id < 16384))
        """;

    /// <summary>A digest of all that the other queries read. It takes no lock on a table.</summary>
    public const string Fingerprints = $"""
        {Tree}
        SELECT root, md5(string_agg(concat_ws(' ', c.oid, nspname, relname, relfilenode, relreplident,
          ARRAY(SELECT xmin::text FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 ORDER BY attnum),
          ARRAY(SELECT oid FROM pg_attrdef WHERE adrelid = c.oid ORDER BY 1),
          ARRAY(SELECT concat(oid, conname) FROM pg_constraint WHERE conrelid = c.oid ORDER BY 1),
          ARRAY(SELECT concat(i.oid, i.relname) FROM pg_index JOIN pg_class i ON i.oid = indexrelid
            WHERE indrelid = c.oid AND indisvalid ORDER BY 1),
          ARRAY(SELECT concat(e.oid, enumlabel) FROM {Enums} WHERE attrelid = c.oid ORDER BY 1)), ',' ORDER BY c.oid))
        FROM tree JOIN pg_class c ON c.oid = member JOIN pg_namespace n ON n.oid = relnamespace GROUP BY root
        """;

    /// <summary>The last column number, the partition key, and the files.</summary>
    public const string Tables = $"""
        {Tree}
        SELECT c.oid, relnatts, pg_get_partkeydef(c.oid), (SELECT md5(string_agg(relfilenode::text, ',' ORDER BY oid))
          FROM tree JOIN pg_class ON oid = member WHERE root = c.oid)
        FROM pg_class c WHERE c.oid = ANY ($1)
        """;

    /// <summary>The value of old rows is in the catalog of each partition, so it counts as unknown for their root.
    /// </summary>
    public const string Columns = $"""
        {Tree}
        SELECT attrelid, attnum, attname, format_type(atttypid, atttypmod), {BaseType}, atttypid, atttypmod, a.xmin,
          attnotnull, (SELECT collnamespace::regnamespace || '.' || quote_ident(collname) FROM pg_collation
            WHERE oid = attcollation AND oid <> typcollation),
          CASE attgenerated WHEN '' THEN pg_get_expr(adbin, adrelid) END,
          CASE WHEN attgenerated <> '' THEN format('GENERATED ALWAYS AS (%s) %s', pg_get_expr(adbin, adrelid),
            CASE attgenerated WHEN 's' THEN 'STORED' ELSE 'VIRTUAL' END) END,
          EXISTS (SELECT FROM tree JOIN pg_attribute m ON m.attrelid = member AND m.attname = a.attname
            WHERE root = a.attrelid AND m.atthasmissing),
          (attmissingval::text::text[])[1]
        FROM pg_attribute a JOIN pg_type t ON t.oid = atttypid
          LEFT JOIN pg_attrdef ON adrelid = attrelid AND adnum = attnum
        WHERE attrelid = ANY ($1) AND attnum > 0 AND NOT attisdropped ORDER BY attrelid, attnum
        """;

    /// <summary>The names of the types $1 with the modifiers $2.</summary>
    public const string Types = $"""
        SELECT CASE WHEN t.oid IS NULL THEN 'text' ELSE format_type(given.id, given.mod) END, {BaseType}
        FROM unnest($1::oid[], $2::int[]) WITH ORDINALITY given (id, mod, n) LEFT JOIN pg_type t ON t.oid = given.id
        ORDER BY n
        """;

    /// <summary>Id, kind, name and DDL. A constraint's id begins with its contype.</summary>
    public const string Parts = $"""
        SELECT conrelid, concat(contype, oid), 'CONSTRAINT', quote_ident(conname),
            format('ALTER TABLE %s ADD CONSTRAINT %I %s', conrelid::regclass, conname, pg_get_constraintdef(oid))
          FROM pg_constraint WHERE conrelid = ANY ($1) AND contype IN ('u', 'x', 'c', 'f') AND conparentid = 0
        UNION ALL SELECT indrelid, 'i' || indexrelid, 'INDEX', indexrelid::regclass::text,
            {PostgresQueries.IndexDefinition}
          FROM pg_index WHERE indrelid = ANY ($1) AND indisvalid
            AND NOT EXISTS (SELECT FROM pg_constraint WHERE conindid = indexrelid AND contype IN ('p', 'u', 'x'))
        UNION ALL SELECT attrelid, 's' || seqrelid, CASE deptype WHEN 'i' THEN 'IDENTITY' ELSE 'SEQUENCE' END,
            quote_ident(attname), CASE deptype WHEN 'i' THEN format('ALTER TABLE %s ALTER COLUMN %I ADD GENERATED %s '
                || 'AS IDENTITY (SEQUENCE NAME %s INCREMENT %s MINVALUE %s MAXVALUE %s START %s CACHE %s%s)',
                attrelid::regclass, attname, CASE attidentity WHEN 'a' THEN 'ALWAYS' ELSE 'BY DEFAULT' END,
                seqrelid::regclass, seqincrement, seqmin, seqmax, seqstart, seqcache,
                CASE WHEN seqcycle THEN ' CYCLE' END)
              ELSE format('ALTER SEQUENCE IF EXISTS %s OWNED BY %s.%I', seqrelid::regclass, attrelid::regclass, attname)
            END
          FROM pg_depend JOIN pg_sequence ON classid = 'pg_class'::regclass AND seqrelid = objid
            JOIN pg_attribute ON refclassid = classid AND attrelid = refobjid AND attnum = refobjsubid
          WHERE refobjid = ANY ($1) AND deptype IN ('a', 'i')
        ORDER BY 2
        """;

    /// <summary>As <see cref="Parts"/>, with the OID as id, and then the file.</summary>
    public const string Partitions = $"""
        {Tree}
        SELECT root, member, 'TABLE', member::regclass, format('CREATE TABLE %s PARTITION OF %s %s', member::regclass,
            inhparent::regclass, pg_get_expr(relpartbound, member))
          || coalesce(' PARTITION BY ' || pg_get_partkeydef(member), ''), relfilenode
        FROM tree JOIN pg_class ON oid = member JOIN pg_inherits ON inhrelid = member WHERE depth > 0
        ORDER BY depth, 2
        """;

    public const string Labels = $"""
        SELECT DISTINCT attrelid, e.oid, enumtypid::regtype::text, enumlabel, enumsortorder FROM {Enums}
        WHERE attrelid = ANY ($1) ORDER BY 3, enumsortorder
        """;
}
