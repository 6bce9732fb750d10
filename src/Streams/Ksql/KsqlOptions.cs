using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Ksql;

/// <summary>The WITH list of one of ksqlDB's CREATE statements, which its constructor reads.</summary>
internal sealed class KsqlOptions
{
    private static readonly string[] Effective =
    [
        "kafka_topic", "format", "key_format", "value_format", "key_delimiter", "value_delimiter", "timestamp",
        "timestamp_format", "partitions", "wrap_single_value", "window_type", "window_size",
    ];

    private static readonly string[] Ignored =
        ["replicas", "retention_ms", "value_avro_schema_full_name", "value_schema_full_name", "key_schema_full_name"];

    private static readonly Dictionary<string, Encoding> Encodings = new()
    {
        ["json"] = Encoding.Json,
        ["avro"] = Encoding.Avro,
        ["protobuf"] = Encoding.Protobuf,
        ["json_sr"] = Encoding.JsonSchema,
    };

    private readonly Options _given;

    public KsqlOptions(KsqlTokens tokens, List<string> notices)
    {
        _given = new Options(!tokens.Accept("with") ? [] : tokens.InParentheses(() => tokens.Separated(() =>
        {
            var name = new Name(At: tokens.At, Text: tokens.Advance().Text.ToLowerInvariant());
            tokens.Expect("=");
            return new Option(name, tokens.Advance().Text);
        })), [.. Effective, .. Ignored]);
        notices.AddRange(Ignored.Where(name => _given.Text(name) is not null)
            .Select(name => $"{name.ToUpperInvariant()} has no effect"));
        if (_given.Flag("wrap_single_value") == false)
            throw _given.Invalid("wrap_single_value", "is supported only as true");
        if (_given.Value("partitions", SqlType.Integer)?.Long < 1)
            throw _given.Invalid("partitions", "must be positive");
    }

    public string? Topic => _given.Text("kafka_topic");

    public int? Partitions => (int?)_given.Value("partitions", SqlType.Integer)?.Long;

    /// <inheritdoc cref="RecordLayout.PassesKeyOn"/>
    public bool PassesKeyOn { get; set; }

    /// <summary>The column with the rows' time.</summary>
    public string? TimeColumn => _given.Text("timestamp") is { } name
        ? name is ['`', .. var quoted, '`'] && quoted.Any(char.IsLower) ? quoted : name.Trim('`').ToLowerInvariant()
        : null;

    /// <summary>The size of the windows in a declared topic's keys; "0" for sessions, and null for none.</summary>
    public string? Window => _given.Choice("window_type", "tumbling", "hopping", "session") switch
    {
        null => null,
        "session" => "0",
        _ => _given.Text("window_size") ?? throw _given.Invalid("window_type", "needs a WINDOW_SIZE"),
    };

    public string TimeOf(string column) => _given.Text("timestamp_format") is { } pattern
        ? $"ksql_parse_time({column}, {KsqlTokens.Literal(pattern)}, 'UTC')" : $"ksql_time({column})";

    /// <summary>Returns this engine's WITH list.</summary>
    /// <param name="source">The relation whose formats are the defaults; null for a declaration.</param>
    public string Sql(
        string topic, List<string> keys, string? window, IEnumerable<string> quotedNames, Relation? source)
    {
        var ofKey = OptionOf("key_format");
        var ofValue = OptionOf("value_format");
        var key = _given.Choice(ofKey, keys.Count == 0 ? [.. Encodings.Keys, "kafka", "delimited", "none"]
            : ["kafka", "json", "delimited"]);
        var value = _given.Choice(ofValue, [.. Encodings.Keys, "kafka", "delimited"]);
        if (value is null && source is null)
            throw new SqlException(SqlState.InvalidParameter, "VALUE_FORMAT is missing");
        var layout = source?.Layout;
        var encoding = value is null ? source!.Encoding : Encodings.GetValueOrDefault(value);
        var options = new (string Name, string? Value)[]
        {
            ("topic", topic),
            ("format", encoding == Encoding.JsonSchema ? "json-schema"
                : encoding == Encoding.Raw ? "json" : $"{encoding}"),
            (LayoutOptions.Keys, string.Join(',', keys)),
            (LayoutOptions.KeyFormat, $"{PartOf(key) ?? layout?.KeyFormat ?? PartFormat.Kafka}"),
            (LayoutOptions.ValueFormat, $"{PartOf(value) ?? layout?.ValueFormat ?? PartFormat.Encoded}"),
            (LayoutOptions.KeyDelimiter, DelimiterOf("key_delimiter", layout?.KeyDelimiter)),
            (LayoutOptions.ValueDelimiter, DelimiterOf("value_delimiter", layout?.ValueDelimiter)),
            (LayoutOptions.PassesKeyOn, PassesKeyOn && keys.Count > 1 ? "true" : null),
            (LayoutOptions.Window, window),
            (LayoutOptions.QuotedNames, string.Join(',', quotedNames.Union(layout?.QuotedNames ?? []))),
        };
        return $"WITH ({string.Join(", ", options.Where(option => !string.IsNullOrEmpty(option.Value))
            .Select(option => $"{option.Name} = {KsqlTokens.Literal(option.Value!)}"))})";
    }

    private static PartFormat? PartOf(string? format) => format switch
    {
        null => null,
        "kafka" or "none" => PartFormat.Kafka,
        "delimited" => PartFormat.Delimited,
        _ => PartFormat.Encoded,
    };

    private string OptionOf(string name) => _given.Text("format") is null ? name
        : _given.Text(name) is null ? "format" : throw _given.Invalid(name, "cannot be given beside FORMAT");

    private string? DelimiterOf(string name, char? inherited) => _given.Text(name) switch
    {
        null => inherited is null or ',' ? null : $"{inherited}",
        "SPACE" => " ",
        "TAB" => "\t",
        [not ('"' or '\n' or '\r')] one => one,
        _ => throw _given.Invalid(name, "must be one character, SPACE or TAB"),
    };
}
