namespace Millrace.Streams.Syntax;

/// <summary>
/// What to write in place of the forms that users bring from ksqlDB, Flink, RisingWave, Materialize and PostgreSQL.
/// </summary>
internal static class Remedies
{
    public const string Topic = "Declare a topic with CREATE STREAM name (columns) WITH (topic = '...').";

    private const string Latest = "Use SELECT DISTINCT ON (key) ... ORDER BY key, _offset DESC.";

    /// <summary>By the token of a syntax error, or by the one before it. An underscore stands for any token.</summary>
    private static readonly Dictionary<string, string> Syntax = Index(
        ("tumbling (,hopping (,session (", "Write FROM TUMBLE(stream, time, size), HOP(stream, time, slide, size) or "
            + "SESSION(stream PARTITION BY key, time, gap), and GROUP BY window_start, window_end."),
        ("partition by", "Leave it out: joins and aggregates need no partitioning."),
        ("_ within", "Limit the times in ON: b.at BETWEEN a.at - INTERVAL '1 hour' AND a.at + INTERVAL '1 hour'."),
        ("_ key,_ headers,_ metadata", "Every relation has _key, _headers, _timestamp, _partition and _offset. "
            + "Name one in a computed column, such as: id AS convert_from(_key, 'UTF8')."),
        ("changes limit", "A subscription runs until it is cancelled. Leave out EMIT CHANGES to get some rows once."),
        ("_ delete", "DROP keeps the topic of a stream or a table. Delete it with: millrace topic delete NAME."),
        ("_ print,_ tail", "Use SUBSCRIBE, or: millrace consume TOPIC."),
        ("_ list", "Use SHOW STREAMS, SHOW TABLES or SHOW VIEWS."),
        ("_ terminate", "Use PAUSE or DROP."),
        ("connector _", "Write CREATE SOURCE name WITH (...), or CREATE SINK name FROM view WITH (...)."),
        ("_ connection", "Queries read the topics of this server. " + Topic),
        ("qualify _", "Compute the window function in a subquery, and filter it with WHERE."),
        ("_ \\", "Commands with a backslash work only at a prompt. Use SHOW OBJECTS or DESCRIBE name."),
        ("= =", "Compare with one =."),
        ("_ =>,_ :", "Arguments have no names; give them in order."));

    private static readonly Dictionary<string, string> Functions = Index(
        ("latest_by_offset,earliest_by_offset,arg_max,max_by,last", Latest),
        ("first_value,last_value", "It needs OVER (...). " + Latest),
        ("collect_list,collect_set,collect", "Use array_agg."),
        ("listagg,group_concat", "Use string_agg."),
        ("count_distinct,approx_count_distinct", "Use count(DISTINCT value)."),
        ("explode", "Use unnest."),
        ("extractjsonfield,json_value,json_extract", "Use value::jsonb #>> '{a,b}'."),
        ("ucase", "Use upper."), ("lcase", "Use lower."), ("len", "Use length."), ("nvl", "Use coalesce."),
        ("if,iif", "Use CASE WHEN."),
        ("to_timestamp_ltz,from_unixtime", "For milliseconds, use to_timestamp(millis / 1000.0)."),
        ("unix_timestamp", "Use extract(epoch FROM time)."),
        ("timestamptostring,format_timestamp", "Use to_char or date_format."),
        ("stringtotimestamp,parse_timestamp", "Use to_timestamp(text, pattern), or a cast."),
        ("datediff", "Subtract the times."),
        ("time_bucket", "Use date_bin(size, time, origin), or TUMBLE."),
        ("to_ascii", "PostgreSQL has it only for other encodings than UTF8. Use translate."),
        ("to_tsvector,to_tsquery,plainto_tsquery,phraseto_tsquery,websearch_to_tsquery",
            "Full-text search needs PostgreSQL's dictionaries. Use ILIKE or ~*, or replicate into a search index."),
        ("timeofday", "Use to_char(now(), pattern)."),
        ("jsonb_populate_record,json_populate_record", "Write FROM jsonb_to_record(value) AS r (name type, ...)."),
        ("jsonb_populate_recordset,json_populate_recordset",
            "Write FROM jsonb_to_recordset(value) AS r (name type, ...)."),
        ("mz_now", "Compare a time with now(), as in: WHERE at > now() - INTERVAL '1 day'."));

    private static readonly Dictionary<string, string> Columns = Index(
        ("rowtime", "Use _timestamp."), ("rowkey", "Use _key."), ("rowoffset", "Use _offset."),
        ("rowpartition", "Use _partition."), ("default", "Columns have no defaults. Write NULL."),
        ("xmin,xmax,cmin,cmax,ctid", "PostgreSQL's log lacks its system columns. Leave the column out of the model."));

    private static readonly Dictionary<string, string> Options = Index(
        ("kafka_topic", "Write topic = '...'."),
        ("value_format,value.format", "Write format = '...'."),
        ("partitions,replicas", "Leave it out, and create the topic with: millrace topic create NAME."),
        ("timestamp", "Declare the time in the column list: WATERMARK FOR column AS column - INTERVAL '5 seconds'."),
        ("connector,properties.bootstrap.servers,properties.bootstrap.server,properties.group.id,scan.startup.mode",
            "Leave it out: a query reads this server's topics from their start."));

    public static string? ForSyntax(string before, string token) => Syntax.GetValueOrDefault($"{before} {token}")
        ?? Syntax.GetValueOrDefault($"_ {token}") ?? Syntax.GetValueOrDefault($"{before} _");

    public static string? ForFunction(string name) => Functions.GetValueOrDefault(name);

    public static string? ForColumn(string name) => Columns.GetValueOrDefault(name);

    public static string? ForOption(string name) => Options.GetValueOrDefault(name);

    private static Dictionary<string, string> Index(params (string Names, string Remedy)[] rows) =>
        rows.SelectMany(row => row.Names.Split(','), (row, name) => (name, row.Remedy)).ToDictionary();
}
