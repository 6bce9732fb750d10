namespace Millrace.Streams.Ksql;

/// <summary>
/// ksqlDB's functions in this engine's SQL, by name and number of arguments. {0} is the first argument. The aggregates
/// that depend on the order of records are in <see cref="KsqlTerms"/>.
/// </summary>
internal static class KsqlFunctions
{
    private const string Start = "CASE WHEN {1} < 0 THEN greatest(length({0}) + {1} + 1, 1) WHEN {1} = 0 THEN 1 "
        + "ELSE {1} END";

    private const string Haversine = "2 * asin(least(1, sqrt(power(sin(radians({2} - {0}) / 2), 2) "
        + "+ cos(radians({0})) * cos(radians({2})) * power(sin(radians({3} - {1}) / 2), 2))))"
        + " + 0 * ({0} + {1} + {2} + {3})"; // least() ignores NULL, and the result must not.

    private const string AsTexts = "ksql_cast({0}, CAST(NULL AS text[]))";

    private const string Scale = "CAST('1e' || {1} AS numeric)";

    /// <summary>The functions that take any number of arguments, and mean what PostgreSQL's do.</summary>
    private static readonly string[] Variadic = ["coalesce", "concat", "concat_ws", "greatest", "least"];

    private static readonly string[] Same =
    [
        "abs/1", "ceil/1", "floor/1", "exp/1", "cbrt/1", "sin/1", "cos/1", "tan/1", "atan/1", "atan2/2", "degrees/1",
        "radians/1", "pi/0", "nullif/2", "replace/3", "md5/1", "min/1", "max/1", "count/1",
    ];

    private static readonly Dictionary<string, string> Templates = new()
    {
        ["as_value/1"] = "coalesce({0}, NULL)",
        ["ifnull/1"] = "{0}",
        ["ifnull/2"] = "coalesce({0}, {1})",
        ["count/0"] = "count(*)",
        ["count_distinct/1"] = "count(DISTINCT {0})",
        ["sum/1"] = "coalesce(sum({0}), 0)",
        ["avg/1"] = "coalesce(avg(CAST({0} AS double)), 0)",
        ["collect_set/1"] = "ksql_set({0})",
        ["stddev_sample/1"] = "coalesce(stddev_samp(CAST({0} AS double)), 0)",
        ["stddev_samp/1"] = "coalesce(var_samp(CAST({0} AS double)), 0)", // ksqlDB's takes no square root.
        ["ln/1"] = "ksql_ln({0})",
        ["sqrt/1"] = "ksql_sqrt({0})",
        ["asin/1"] = "ksql_asin({0})",
        ["acos/1"] = "ksql_acos({0})",
        ["sign/1"] = "CAST(sign({0}) AS int)",
        ["power/2"] = "power(CAST({0} AS double), {1})",
        ["round/1"] = "floor(CAST({0} AS numeric) + 0.5)",
        ["round/2"] = $"round(floor(CAST({{0}} AS numeric) * {Scale} + 0.5) / {Scale}, {{1}})",
        ["geo_distance/4"] = $"(6371 * ({Haversine}))",
        ["geo_distance/5"] = "(CASE WHEN lower({4}) LIKE 'mi%' THEN 3959 WHEN lower({4}) LIKE 'k%' THEN 6371 END "
            + $"* ({Haversine}))",
        ["ucase/1"] = "upper({0})",
        ["lcase/1"] = "lower({0})",
        ["len/1"] = "length({0})",
        ["trim/1"] = @"btrim({0}, E' \t\n\r')",
        ["instr/2"] = "coalesce(strpos({0}, {1}), 0)",
        ["substring/2"] = $"substr({{0}}, {Start})",
        ["substring/3"] = $"substr({{0}}, {Start}, CASE WHEN {{2}} < 0 THEN 0 ELSE {{2}} END)",
        ["lpad/3"] = "CASE WHEN {1} >= 0 AND length({2}) > 0 THEN lpad({0}, {1}, {2}) END",
        ["rpad/3"] = "CASE WHEN {1} >= 0 AND length({2}) > 0 THEN rpad({0}, {1}, {2}) END",
        ["split/2"] = "CASE WHEN {0} = '' AND {1} IS NOT NULL THEN ARRAY[''] "
            + "WHEN {1} IS NOT NULL THEN string_to_array({0}, nullif({1}, '')) END",
        ["mask/1"] = "ksql_mask({0}, 'X', 'x', 'n', '-')",
        ["mask/5"] = "ksql_mask({0}, {1}, {2}, {3}, {4})",
        ["regexp_extract/2"] = "regexp_extract({1}, {0}, 0)",
        ["regexp_extract/3"] = "regexp_extract({1}, {0}, {2})",
        ["regexp_replace/3"] = @"regexp_replace({0}, {1}, regexp_replace({2}, '\$(\d)', '\\\1', 'g'), 'g')",
        ["extractjsonfield/2"] = "ksql_json_field({0}, {1})",
        ["array_length/1"] = "coalesce(array_length({0}, 1), cardinality({0}))",
        ["array_contains/2"] = "coalesce({1} = ANY({0}), false)",
        ["array_join/1"] = $"array_to_string({AsTexts}, ',', 'null')",
        ["array_join/2"] = $"array_to_string({AsTexts}, coalesce({{1}}, ''), 'null')",
        ["explode/1"] = "unnest({0})",
        ["from_unixtime/1"] = "ksql_time({0})",
        ["unix_timestamp/1"] = "ksql_millis({0})",
        ["format_timestamp/2"] = "ksql_format_time({0}, {1}, 'UTC')",
        ["format_timestamp/3"] = "ksql_format_time({0}, {1}, {2})",
        ["format_date/2"] = "ksql_format_time(CAST({0} AS timestamp), {1}, 'UTC')",
        ["timestamptostring/2"] = "ksql_format_time(ksql_time({0}), {1}, 'UTC')",
        ["timestamptostring/3"] = "ksql_format_time(ksql_time({0}), {1}, {2})",
        ["parse_timestamp/2"] = "ksql_try_time({0}, {1}, 'UTC')",
        ["parse_timestamp/3"] = "ksql_try_time({0}, {1}, {2})",
        ["parse_date/2"] = "ksql_try_date({0}, {1}, 'UTC')",
        ["stringtotimestamp/2"] = "ksql_millis(ksql_try_time({0}, {1}, 'UTC'))",
        ["stringtotimestamp/3"] = "ksql_millis(ksql_try_time({0}, {1}, {2}))",
    };

    public static IEnumerable<string> Names =>
        Templates.Keys.Concat(Same).Select(key => key.Split('/')[0]).Concat(Variadic).Concat(OfOffsets).Distinct();

    public static string[] OfOffsets { get; } = ["latest_by_offset", "earliest_by_offset", "collect_list"];

    /// <summary>Returns null for a function that has no translation.</summary>
    public static string? Translate(string name, List<string> args) =>
        Variadic.Contains(name) || Same.Contains($"{name}/{args.Count}") ? $"{name}({string.Join(", ", args)})"
        : Templates.TryGetValue($"{name}/{args.Count}", out var template) ? string.Format(null, template, [.. args])
        : null;
}
