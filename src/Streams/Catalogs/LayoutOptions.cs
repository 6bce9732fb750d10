using Millrace.Streams.Formats;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Catalogs;

/// <summary>Reads the options "ksqldb.*", in which a translated statement stores its <see cref="RecordLayout"/>.
/// </summary>
internal static class LayoutOptions
{
    public const string Keys = Prefix + "keys", KeyFormat = Prefix + "key_format";
    public const string ValueFormat = Prefix + "value_format", QuotedNames = Prefix + "quoted_names";
    public const string KeyDelimiter = Prefix + "key_delimiter", ValueDelimiter = Prefix + "value_delimiter";
    public const string PassesKeyOn = Prefix + "passes_key_on";

    /// <summary>The size of the windows, or 0 for sessions.</summary>
    public const string Window = Prefix + "window";

    private const string Prefix = "ksqldb.";

    public static IEnumerable<Option> Others(CreateStatement statement) => statement.Options.Where(it => !IsOwn(it));

    /// <summary>Whether a declaration leaves its value's columns to the registry. It may list those of its key.
    /// </summary>
    public static bool InfersValues(CreateRelation statement, Relation bare) =>
        OptionsOf(statement) is { } options && bare.Encoding != Encoding.Json
        && statement.Columns.Count(column => column.Computed is null) == NamesOf(options, Keys).Length;

    /// <summary>ksqlDB ignores the case of a schema's fields.</summary>
    public static List<StoredColumn> ValuesOf(IEnumerable<StoredColumn> inferred, CreateRelation statement) =>
    [
        .. inferred.Select(column => new StoredColumn(column.Name.ToLowerInvariant(), column.Type, IsKey: false))
            .Where(column => statement.Columns.All(declared => declared.Name.Text != column.Name)),
    ];

    /// <exception cref="SqlException">The formats cannot hold the columns.</exception>
    public static Relation Apply(CreateStatement statement, Relation relation)
    {
        if (OptionsOf(statement) is not { } options)
            return relation;
        var columns = relation.Columns;
        var at = statement.Name.At;
        var keys = NamesOf(options, Keys).Select(IndexOf).ToList();
        var window = options.Value(Window, SqlType.Interval)?.Long is not { } size ? null
            : new KeyWindow(IndexOf(RecordLayout.WindowStart), IndexOf(RecordLayout.WindowEnd), size > 0 ? size : null);
        List<int> identity = window is null ? keys : [.. keys, window.Start, window.End];
        int? time = relation.Plan is not null && columns[^1].Name == RecordLayout.RowTime ? columns.Count - 1 : null;
        var values = Enumerable.Range(0, columns.Count).Except(identity)
            .Where(index => index != time && columns[index].Computed is null).ToList();
        var layout = new RecordLayout(keys, values)
        {
            KeyFormat = FormatOf(options, KeyFormat),
            ValueFormat = FormatOf(options, ValueFormat),
            KeyDelimiter = options.Text(KeyDelimiter) is [var ofKey] ? ofKey : ',',
            ValueDelimiter = options.Text(ValueDelimiter) is [var ofValue] ? ofValue : ',',
            PassesKeyOn = options.Flag(PassesKeyOn) ?? false,
            Time = time,
            Window = window,
            QuotedNames = NamesOf(options, QuotedNames),
        };
        Check("key", layout.KeyFormat, keys.ConvertAll(index => columns[index]), at);
        Check("value", layout.ValueFormat, values.ConvertAll(index => columns[index]), at);
        if (values.Count == 0)
            throw new SqlException(SqlState.InvalidDefinition, "there must be a column besides those of the key", at);
        var isIdentified = relation.Plan?.Root.Keys.Any(key => key.All(identity.Contains))
            ?? relation.Key?.SequenceEqual(identity);
        if (relation.Key is not null && isIdentified != true)
            throw new SqlException(SqlState.InvalidDefinition, "the columns of the key do not identify a row", at)
            {
                Hint = "Select the expressions of GROUP BY, or the primary key of the first table.",
            };
        return relation with
        {
            Layout = layout,
            Key = relation.Key is null ? null : identity,
            HasCopies = false,
            Watermark = time is { } column ? new Watermark(column, 0) : relation.Watermark,
        };

        int IndexOf(string name) => columns.Index().Where(it => it.Item is { Computed: null } && it.Item.Name == name)
            .Select(it => (int?)it.Index).FirstOrDefault()
            ?? throw SqlException.Unknown(SqlState.UndefinedColumn, "column", name, columns.Select(it => it.Name), at);
    }

    private static bool IsOwn(Option option) => option.Name.Text.StartsWith(Prefix, StringComparison.Ordinal);

    private static Options? OptionsOf(CreateStatement statement) => !statement.Options.Any(IsOwn) ? null : new(
        statement.Options.Where(IsOwn),
        Keys, KeyFormat, ValueFormat, KeyDelimiter, ValueDelimiter, Window, QuotedNames, PassesKeyOn);

    private static string[] NamesOf(Options options, string name) =>
        (options.Text(name) ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries);

    private static PartFormat FormatOf(Options options, string name) =>
        Enum.Parse<PartFormat>(options.Choice(name, "encoded", "kafka", "delimited") ?? "encoded", ignoreCase: true);

    private static void Check(string part, PartFormat format, List<Column> columns, Position at)
    {
        if (format == PartFormat.Kafka && (columns.Count > 1 || !columns.TrueForAll(it => KafkaKeys.Supports(it.Type))))
            throw new SqlException(SqlState.InvalidDefinition,
                $"a {part} in the format KAFKA has one column of type INT, BIGINT, DOUBLE, STRING or BYTES", at)
            {
                Hint = $"Give {part.ToUpperInvariant()}_FORMAT = 'JSON'.",
            };
        if (format == PartFormat.Delimited
            && columns.Find(it => it.Type.Kind is TypeKind.Array or TypeKind.Map or TypeKind.Struct) is { } nested)
            throw new SqlException(
                SqlState.InvalidDefinition, $"the format DELIMITED cannot hold the column \"{nested.Name}\"", at)
            {
                Hint = $"Give {part.ToUpperInvariant()}_FORMAT = 'JSON'.",
            };
    }
}
