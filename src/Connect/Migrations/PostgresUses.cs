using Millrace.Schemas.Tables;

namespace Millrace.Connect.Migrations;

/// <summary>Parts of catalog queries, for the types and sequences that the table r uses. They take no locks.</summary>
internal static class PostgresUses
{
    /// <summary>An array of the OIDs of users' types. An extension keeps its own types up to date.</summary>
    public const string Types = """
        ARRAY(WITH RECURSIVE used (id) AS (
            SELECT atttypid FROM pg_attribute WHERE attrelid = r.oid AND atttypid >= 16384
            UNION SELECT part FROM used JOIN pg_type u ON u.oid = id, unnest(ARRAY[u.typelem, u.typbasetype]
              || ARRAY(SELECT atttypid FROM pg_attribute WHERE attrelid = u.typrelid)) part WHERE part >= 16384)
          SELECT id FROM used WHERE NOT EXISTS (SELECT FROM pg_depend
            WHERE classid = 'pg_type'::regclass AND objid = id AND deptype = 'e'))
        """;

    /// <summary>
    /// An array with the OIDs of the sequences that it owns or calls, and of some other relations. With old statistics,
    /// a join would read the dependencies of all defaults for each table.
    /// </summary>
    public const string Sequences = """
        ARRAY(SELECT objid FROM pg_depend
            WHERE refclassid = 'pg_class'::regclass AND refobjid = r.oid AND classid = refclassid
          UNION SELECT refobjid FROM pg_depend WHERE classid = 'pg_attrdef'::regclass
            AND objid = ANY (ARRAY(SELECT oid FROM pg_attrdef WHERE adrelid = r.oid))
            AND refclassid = 'pg_class'::regclass)
        """;

    /// <summary>The <see cref="UsedObject.Shape"/> of the type t.</summary>
    public const string Shape = """
        CASE t.typtype WHEN 'd' THEN format_type(t.typbasetype, t.typtypmod)
          WHEN 'e' THEN ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = t.oid ORDER BY enumsortorder)::text
          ELSE ARRAY(SELECT quote_ident(attname) || ' ' || format_type(atttypid, atttypmod) FROM pg_attribute
            WHERE attrelid = t.typrelid AND NOT attisdropped ORDER BY attnum)::text END
        """;

    /// <summary>Whether the type t is an enum, a domain, or a composite type that is no table's.</summary>
    public const string IsFollowed =
        "(t.typtype IN ('e', 'd') OR (SELECT relkind FROM pg_class WHERE oid = t.typrelid) = 'c')";

    /// <summary>A row for each <see cref="UsedObject"/>. One that was just dropped has a number as its name.</summary>
    public const string Objects = $"""
        SELECT * FROM (SELECT 't' || t.oid AS id, t.oid::regtype::text AS name, {Shape} AS shape,
            CASE t.typtype WHEN 'e' THEN 'Enum' WHEN 'd' THEN 'Domain' ELSE 'Composite' END AS kind
          FROM pg_type t WHERE t.oid = ANY ({Types}) AND {IsFollowed}
          UNION ALL SELECT 's' || seqrelid, seqrelid::regclass::text, NULL, 'Sequence'
          FROM pg_sequence WHERE seqrelid = ANY ({Sequences})) objects WHERE name LIKE '%.%' ORDER BY id
        """;

    /// <summary>A row for each <see cref="DomainRule"/>.</summary>
    public const string DomainRules = $"""
        SELECT 't' || t.oid AS domain, rules.* FROM pg_type t, LATERAL (
            SELECT 'SET DEFAULT ' || pg_get_expr(t.typdefaultbin, 0), 'DROP DEFAULT'
            UNION ALL SELECT 'SET NOT NULL', 'DROP NOT NULL' WHERE t.typnotnull
            UNION ALL SELECT format('ADD CONSTRAINT %I ', conname) || pg_get_constraintdef(oid),
              format('DROP CONSTRAINT IF EXISTS %I', conname)
            FROM pg_constraint WHERE contypid = t.oid AND contype = 'c') rules ("add", "drop")
        WHERE t.oid = ANY ({Types}) AND t.typtype = 'd' AND "add" IS NOT NULL ORDER BY 1, 3
        """;

    /// <summary>The transactions that have written the catalog's rows of those types and sequences.</summary>
    public const string Writers = $"""
        SELECT writer FROM pg_type t, LATERAL (SELECT t.xmin
            UNION ALL SELECT xmin FROM pg_namespace WHERE oid = t.typnamespace
            UNION ALL SELECT xmin FROM pg_enum WHERE enumtypid = t.oid
            UNION ALL SELECT xmin FROM pg_attribute WHERE attrelid = t.typrelid
            UNION ALL SELECT xmin FROM pg_constraint WHERE contypid = t.oid) writers (writer)
          WHERE t.oid = ANY ({Types})
        UNION ALL SELECT xmin FROM pg_class WHERE oid = ANY ({Sequences}) AND relkind = 'S'
        """;
}
