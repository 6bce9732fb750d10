using System.Text.RegularExpressions;
using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Jdbc.Config;

/// <summary>A table's name, not quoted. Without a schema it is in the session's.</summary>
internal readonly record struct TableName(string? Schema, string Name)
{
    /// <summary>Takes the last two parts of catalog.schema.table: a session cannot leave its catalog.</summary>
    public static TableName Of(IReadOnlyList<string> parts) => new(parts.Count > 1 ? parts[^2] : null, parts[^1]);

    public override string ToString() => Schema is null ? Name : $"{Schema}.{Name}";
}

/// <summary>Derives the names of tables and columns from records, as the original connectors do.</summary>
internal sealed partial class Naming
{
    private const string Source = "source.";
    private readonly ConnectorConfig _config;
    private readonly bool _isDebezium;
    private readonly bool _keepsDots;
    private readonly string _format;
    private readonly NameTemplate[] _parts;

    /// <exception cref="ConfigException">The format has an unknown placeholder or an empty part.</exception>
    public Naming(ConnectorConfig config, bool isDebezium)
    {
        (_config, _isDebezium) = (config, isDebezium);
        _keepsDots = !isDebezium || config[JdbcProperties.CollectionNamingStrategy] == JdbcProperties.Passthrough;
        var property = isDebezium ? JdbcProperties.CollectionNameFormat : JdbcProperties.TableNameFormat;
        _format = config[property];
        _parts = PartsOf(_format);
        var names = new NameTemplate(_format).RecordVariables.ToList();
        UsesSource = names.Count > 0;
        if (_parts.Any(part => part.Parts.Count == 0)
            || names.Exists(name => !name.StartsWith(Source, StringComparison.Ordinal)))
            throw new ConfigException(property, _format,
                "must be table or schema.table, with no other placeholders than ${topic} and ${source.FIELD}");
        SourceFields = names.ConvertAll(name => name[Source.Length..]);
    }

    /// <summary>The fields of an event's source that the format has.</summary>
    public IReadOnlyList<string> SourceFields { get; }

    /// <summary>Whether the topic alone does not decide the table.</summary>
    public bool UsesSource { get; }

    /// <summary>Whether each topic has a table of its own.</summary>
    public bool IsPerTopic => !UsesSource && NameTemplate.HasTopic(_format);

    /// <exception cref="SinkRecordException">The event's source lacks a field of the format.</exception>
    public TableName Table(string topic, Struct? source)
    {
        var name = Given(_keepsDots ? topic : topic.Replace('.', '_'), source);
        var styled = Styled(name.Name, JdbcProperties.CollectionNamingPrefix, JdbcProperties.CollectionNamingStyle,
            JdbcProperties.CollectionNamingSuffix);
        return name with { Name = styled };
    }

    /// <summary>The format with its values as they are.</summary>
    /// <exception cref="SinkRecordException">The event's source lacks a field of the format.</exception>
    public TableName Given(string topic, Struct? source)
    {
        // Confluent's connector reads the dots of a topic as separators too. Those of other values are always data.
        var parts = _keepsDots && topic.Contains('.') ? PartsOf(NameTemplate.WithTopic(_format, topic)) : _parts;
        return TableName.Of([.. parts.Select(part => part.Fill((topic, source), ValueOf))]);
    }

    public string Column(string field, Schema schema) => Styled(!_isDebezium ? field
        : schema.Parameters?.FirstOrDefault(p => p.Key == "__debezium.source.column.name").Value ?? field,
        JdbcProperties.ColumnNamingPrefix, JdbcProperties.ColumnNamingStyle, JdbcProperties.ColumnNamingSuffix);

    private static NameTemplate[] PartsOf(string format) =>
        [.. DotOutsidePlaceholder().Split(format).Select(part => new NameTemplate(part))];

    private static string ValueOf(string variable, (string Topic, Struct? Source) record) =>
        variable == NameTemplate.Topic ? record.Topic
        : record.Source?[variable[Source.Length..]].Text ?? throw new SinkRecordException(
            "the table's name needs this field of a change event, which the record does not have", variable);

    private string Styled(string name, StringSetting prefix, StringSetting style, StringSetting suffix) =>
        !_isDebezium ? name : _config[prefix] + _config[style] switch
        {
            "snake_case" => WordStart().Replace(name, "_").Replace('.', '_').ToLowerInvariant(),
            "camel_case" => string.Concat(name.ToLowerInvariant()
                .Split(['_', '.', ' '], StringSplitOptions.RemoveEmptyEntries)
                .Select((word, index) => index == 0 ? word : char.ToUpperInvariant(word[0]) + word[1..])),
            "upper_case" => name.ToUpperInvariant(),
            "lower_case" => name.ToLowerInvariant(),
            _ => name,
        } + _config[suffix];

    [GeneratedRegex(@"\.(?![^{]*\})")]
    private static partial Regex DotOutsidePlaceholder();

    [GeneratedRegex("(?<=[a-z0-9])(?=[A-Z])")]
    private static partial Regex WordStart();
}
