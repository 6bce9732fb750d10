using System.Text.RegularExpressions;

namespace Millrace.Streams.Postgres;

/// <summary>
/// Translates the catalog queries of psql and of drivers that use more than the dialect has, such as regclass.
/// A query is recognised by its beginning, and reads <see cref="PgCatalog"/> afterwards.
/// </summary>
internal static partial class CatalogQueries
{
    private const int MaxLength = 20_000;
    private const string Nothing = "SELECT '' WHERE false";

    private static readonly (string Start, Func<string, string> Rewrite)[] Known =
    [
        // psql: \d NAME, \l and \df
        ("SELECT c.relchecks, c.relkind, c.relhasindex,", text => "SELECT 0, relkind, relhasindex, false, false, "
            + $"false, false, false, false, '', 0, '', 'p', 'd', NULL FROM pg_class WHERE oid = {OidIn(text)}"),
        ("SELECT a.attname, pg_catalog.format_type(a.atttypid, a.atttypmod), (SELECT", text =>
            ColumnDetails().Replace(text, "a.millrace_type, a.millrace_default, a.attnotnull, NULL AS attcollation")),
        ("SELECT c2.relname, i.indisprimary,", text => "SELECT relname || '_pkey', true, true, false, true, "
            + "' USING record key (' || millrace_key || ')', '', 'p', false, false, false, 0, false FROM pg_class "
            + $"WHERE oid = {OidIn(text)}"),
        ("SELECT pol.polname,", _ => Nothing),
        ("SELECT oid, stxrelid::", _ => Nothing),
        ("SELECT pubname ", _ => Nothing),
        ("SELECT c.oid::pg_catalog.regclass", _ => Nothing),
        ("SELECT d.datname as \"Name\",", _ =>
            "SELECT datname AS \"Name\", 'UTF8' AS \"Encoding\", datcollate AS \"Collate\" FROM pg_database"),
        ("SELECT n.nspname as \"Schema\", p.proname as \"Name\",", Empty),

        // Npgsql loads the types, composite types and enums when it first connects.
        ("SELECT version(); SELECT ns.nspname, t.oid, t.typname,", _ => "SELECT version(); SELECT 'pg_catalog', oid, "
            + "typname, CASE WHEN typelem > 0 THEN 'a' ELSE typtype END, typnotnull, nullif(typelem, 0) FROM pg_type "
            + $"ORDER BY typelem; {Nothing}; {Nothing}"),

        // pgjdbc
        ("SELECT typinput='pg_catalog.array_in'::regproc as is_array,", text =>
            $"SELECT typelem > 0 AS is_array, typtype, typname, oid FROM pg_type WHERE true {Filters(text)}"),
        ("SELECT pg_type.oid, typname FROM pg_catalog.pg_type LEFT JOIN", text =>
            $"SELECT oid, typname FROM pg_type WHERE true {Filters(text)}"),
        ("SELECT t.typname,t.oid FROM pg_catalog.pg_type t JOIN", _ => "SELECT typname, oid FROM pg_type"),
        ("select string_agg(word, ',') from pg_catalog.pg_get_keywords()", _ => "SELECT 'emit,ilike,limit,offset'"),
        ("SELECT result.TABLE_CAT AS \"TABLE_CAT\",", text => "SELECT current_database() AS \"TABLE_CAT\", n.nspname "
            + "AS \"TABLE_SCHEM\", ct.relname AS \"TABLE_NAME\", a.attname AS \"COLUMN_NAME\", a.millrace_key AS "
            + "\"KEY_SEQ\", ct.relname || '_pkey' AS \"PK_NAME\", a.attnotnull AS \"IS_NOT_NULL\" FROM pg_class ct "
            + "JOIN pg_namespace n ON n.oid = ct.relnamespace JOIN pg_attribute a ON a.attrelid = ct.oid "
            + $"WHERE a.millrace_key > 0 {Filters(text)} ORDER BY 3, 5"),
        ("SELECT current_database() AS \"PKTABLE_CAT\",", Empty),
        ("SELECT current_database() AS \"PROCEDURE_CAT\",", Empty),
        ("SELECT current_database() AS \"FUNCTION_CAT\",", Empty),
        ("select current_database() as \"TYPE_CAT\",", Empty),
        ("SELECT tmp.TABLE_CAT AS \"TABLE_CAT\",", Empty),

        // DBeaver: constraints and indexes
        ("SELECT c.oid,c.*,t.relname as tabrelname,", _ => Nothing),
        ("SELECT i.*,i.indkey as keys,", _ => Nothing),
    ];

    /// <summary>Returns any other text unchanged.</summary>
    public static string Rewrite(string text)
    {
        if (text.Length > MaxLength)
            return text;
        if (text.Contains("information_schema", StringComparison.Ordinal))
            text = SearchPath().Replace(text, "('public')");
        if (!text.Contains("pg_", StringComparison.Ordinal))
            return text;
        var spaced = Spaces().Replace(text, " ").TrimStart();
        if (Array.Find(Known, it => spaced.StartsWith(it.Start, StringComparison.Ordinal)).Rewrite is { } rewrite)
            return rewrite(text);
        var isSelect = spaced.StartsWith("SELECT ", StringComparison.Ordinal);
        return isSelect ? Qualifiers().Replace(text, Unqualified) : text;
    }

    /// <summary>What replaces a match of <see cref="Qualifiers"/>.</summary>
    private static string Unqualified(Match found)
    {
        if (found.Groups["operator"].Success)
            return found.Groups["operator"].Value;
        if (found.Groups["class"].Success)
            return "0";
        var isQuoted = found.Value[0] is '\'' or '"';
        return isQuoted ? found.Value : "";
    }

    /// <summary>A query without rows that has the columns of the given one.</summary>
    private static string Empty(string text) => "SELECT " + string.Join(", ", Aliases().Matches(text)
        .Select(it => $"NULL AS {it.Groups[1].Value}").Distinct()) + " WHERE false";

    private static string OidIn(string text) => Oid().Match(text).Groups[1].Value;

    private static string Filters(string text) => string.Concat(Filter().Matches(text).Select(it => $" AND {it}"));

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces();

    [GeneratedRegex(@"c\.oid = '(\d+)'")]
    private static partial Regex Oid();

    [GeneratedRegex(@"\b[aA][sS] (""[A-Za-z_ ]+"")")]
    private static partial Regex Aliases();

    [GeneratedRegex(@"pg_catalog\.format_type.*?AS attcollation", RegexOptions.Singleline)]
    private static partial Regex ColumnDetails();

    /// <summary>Matches a condition on a name or an OID, whose value is a parameter or a literal in its place.
    /// </summary>
    [GeneratedRegex(@"(n\.nspname|ct\.relname|pg_type\.oid|typname) = (\$\d+|\(?'([^']|'')*'(::\w+)?\)?)")]
    private static partial Regex Filter();

    /// <summary>Matches the subquery with which Grafana lists the schemas of the search path.</summary>
    [GeneratedRegex(@"\(\s*select\s+case when trim\(s\[i\]\).{1,600}?','\) s\s*\)",
        RegexOptions.Singleline | RegexOptions.IgnoreCase)]
    private static partial Regex SearchPath();

    /// <summary>
    /// Also matches strings and quoted names, so that nothing inside them is replaced. Clients use the OID of a catalog
    /// only to find descriptions, of which there are none.
    /// </summary>
    [GeneratedRegex(@"(?<class>'pg_[\w.]+'::(pg_catalog\.)?regclass)|'[^']*'|""[^""]*"""
        + @"|OPERATOR\(pg_catalog\.(?<operator>~)\)|COLLATE pg_catalog\.default")]
    private static partial Regex Qualifiers();
}
