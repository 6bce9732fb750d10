using System.Text.RegularExpressions;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Migrations;

/// <summary>A schema, type, sequence, function, collation or extension that a table's definition names.</summary>
/// <param name="Identity">Its kind and name.</param>
/// <param name="Sql">The statement that creates it.</param>
/// <param name="Key">Its catalog and OID.</param>
internal sealed record NeededObject(string Identity, string Sql, string Key);

/// <summary>
/// The dependencies in a PostgreSQL database. The queries need <see cref="PostgresDefinitions.Session"/>. Objects that
/// users have made have OIDs from 16384.
/// </summary>
/// <param name="objects">The rows of <see cref="Objects"/>.</param>
/// <param name="needs">The rows of <see cref="Needs"/>.</param>
internal sealed partial class PostgresObjects(IEnumerable<string?[]> objects, IEnumerable<string?[]> needs)
{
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
    /// count as their table or domain. A row type needs its table.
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
        UNION ALL SELECT 'pg_type:' || reltype, 'pg_class:' || oid, false FROM pg_class
          WHERE oid >= 16384 AND relkind IN ('r', 'p')
        ORDER BY 1, 2
        """;

    private readonly Dictionary<string, string?[]> _objects = objects.ToDictionary(row => row[0]!);
    private readonly ILookup<string, string?[]> _needs = needs.ToLookup(row => row[0]!);

    private ILookup<string, string> FunctionsByName => field ??= _objects
        .Where(it => it.Key.StartsWith("pg_proc:", StringComparison.Ordinal))
        .ToLookup(it => Call().Match($"{it.Value[1]}").Value, it => it.Key, StringComparer.OrdinalIgnoreCase);

    /// <summary>The statements for all that a table and its partitions need.</summary>
    public List<string> StatementsFor(TableDefinition table) =>
    [
        .. NeededBy((table.Partitions ?? []).Select(it => it.Id).Prepend(table.Id).Select(oid => $"pg_class:{oid}"))
            .Where(it => it.Identity != "schema public").Select(it => it.Sql),
    ];

    /// <summary>Those of the statements that can run only once the table exists.</summary>
    public List<string> DependentsOf(TableDefinition table) =>
    [
        .. NeededBy([KeyOf(table)]).Where(it => Reached(it.Key).Contains(KeyOf(table))).Select(it => it.Sql),
    ];

    /// <summary>Unless they form a cycle, a table has a higher count than each table that it needs.</summary>
    public int CountTablesFor(TableDefinition table) => Reached(KeyOf(table))
        .Count(key => key != KeyOf(table) && key.StartsWith("pg_class:", StringComparison.Ordinal) && MayBeTable(key));

    private static string KeyOf(TableDefinition table) => $"pg_class:{table.Id}";

    /// <summary>The keys of all that an object needs, also indirectly.</summary>
    private HashSet<string> Reached(string start)
    {
        var (reached, open) = (new HashSet<string>(), new Stack<string>([start]));
        while (open.TryPop(out var key))
        {
            foreach (var need in _needs[key].Select(need => need[1]!).Where(reached.Add))
                open.Push(need);
        }
        return reached;
    }

    /// <summary>Returns each object after those that it needs itself.</summary>
    /// <param name="keys">Tables, as pg_class:OID.</param>
    private List<NeededObject> NeededBy(IEnumerable<string> keys)
    {
        var (needed, seen) = (new List<NeededObject>(), new HashSet<string>());
        foreach (var key in keys)
            Add(key);
        return needed;

        void Add(string key)
        {
            if (!seen.Add(key))
                return;
            if (_needs[key].FirstOrDefault(need => need[2] == "t") is { } extension)
            {
                Add(extension[1]!);
                return;
            }
            foreach (var need in _needs[key])
                Add(need[1]!);
            if (_objects.GetValueOrDefault(key) is not [_, { } identity, { } sql])
                return;
            needed.Add(new NeededObject(identity, sql.TrimEnd(), key));
            foreach (var called in key.StartsWith("pg_proc:", StringComparison.Ordinal) ? CalledIn(sql) : [])
                Add(called);
        }
    }

    /// <summary>
    /// The catalog does not know what a function's body calls, so this goes by names. It leaves out the functions
    /// that need a table, which may not exist yet.
    /// </summary>
    private IEnumerable<string> CalledIn(string function) => Call().Matches(function)
        .SelectMany(call => FunctionsByName[call.Value])
        .Where(key => _needs[key].Any(need => need[2] == "t") || !_needs[key].Any(need => MayBeTable(need[1]!)));

    private bool MayBeTable(string key) => key.Split(':')[0] is "pg_class" or "pg_type" && !_objects.ContainsKey(key);

    [GeneratedRegex(@"\b\w+(?=""?\s*\()")]
    private static partial Regex Call();
}
