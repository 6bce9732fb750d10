using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Sources;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc.Model;

/// <summary>Chooses a connector's tables, and builds their schemas as the properties say. Thread-safe.</summary>
internal sealed class TableRules
{
    private const string Parameter = "__debezium.source.column.";

    private readonly ConnectorConfig _config;
    private readonly IReadOnlyList<UserPattern>[] _lists;
    private readonly NameAdjustment _schemaNames;
    private readonly NameAdjustment _fieldNames;
    private readonly Lock _lock = new();
    private TopicOwners? _owners;
    private volatile ImmutableHashSet<string> _added = [];

    /// <param name="config">The connector's properties.</param>
    /// <param name="lists">The prefixes of the include and exclude lists, of schemas and of tables.</param>
    public TableRules(ConnectorConfig config, (string Schema, string Table) lists)
    {
        _config = config;
        ListProperties = [.. new[] { lists.Schema, lists.Table }
            .SelectMany(kind => new[] { $"{kind}.include.list", $"{kind}.exclude.list" })];
        _lists = [.. ListProperties.Select(config.RegexesIfAny)];
        (Topics, Columns, Keys) = (new TopicNaming(config), new ColumnRules(config), new RecordKeys(config));
        _schemaNames = new(config[CaptureProperties.SchemaNameAdjustmentMode]);
        _fieldNames = new(config[CaptureProperties.FieldNameAdjustmentMode]);
        if (config[SnapshotProperties.SignalDataCollection] is { Length: > 0 } signals)
            Add(signals);
    }

    public TopicNaming Topics { get; }

    public ColumnRules Columns { get; }

    public RecordKeys Keys { get; }

    /// <summary>The include and exclude list of schemas, then those of tables.</summary>
    public IReadOnlyList<string> ListProperties { get; }

    /// <summary>The tables that are captured whatever the lists say.</summary>
    public IReadOnlyCollection<string> Added => _added;

    /// <summary>Changes when a table is added. A stream starts again after that.</summary>
    public int Version => _added.Count;

    /// <summary>Receives a hint about a rule that does not do what it says.</summary>
    public Action<Finding> Found { get; init; } = _ => { };

    /// <summary>Whether the database takes a table's name in any case. The source sets it when it connects.</summary>
    public bool IgnoresCase { get; set; }

    /// <summary>Compares a table's name with one that a property spells out.</summary>
    public StringComparer Names => IgnoresCase ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal;

    public void Add(string table) => _added = _added.Add(table);

    public bool Includes(string schema, string table) => Includes(new SourceTable(schema, table));

    public bool Includes(SourceTable table) => _added.Contains(table.FullName)
        || (IgnoresCase && _added.Contains(table.FullName, Names))
        || (Passes(table.Schema, _lists[0], _lists[1]) && Passes(table.RuleName, _lists[2], _lists[3])
            && (!table.IsUnlogged || _lists[2].Count > 0));

    /// <summary>Those of a table's columns that the lists do not leave out.</summary>
    public string[] Selected(SourceTable table, IEnumerable<string> columns) =>
        [.. columns.Where(name => Columns.Includes(RuleColumn.Of(table, name)))];

    /// <summary>The names of the record key's columns: those of message.key.columns, or else the table's key.</summary>
    public IReadOnlyList<string> KeyOf(SourceTable table, IEnumerable<string> columns) =>
        Keys.RuleOf(table)?.ColumnsAmong(columns) ?? table.Key;

    /// <exception cref="ConnectorException">The table cannot have its topic.</exception>
    public TableNames NamesOf(SourceTable table)
    {
        lock (_lock)
        {
            if ((_owners ??= new TopicOwners(_config)).Claim(table) is { Severity: Severity.Error } collision)
                throw new ConnectorException([collision]);
        }

        var topic = TopicOf(table);
        return new TableNames(table.Qualifier, table.Name, topic, _schemaNames.Schema(topic));
    }

    public string TopicOf(SourceTable table) => Topics.Routed(table.NameUnder(Topics));

    /// <summary>The field that a Regex naming strategy adds to each key; null if there is none.</summary>
    public TableColumn? KeyConstant(SourceTable table) => KeyConstant(Topics, table.TopicPart(Topics), table.Name);

    public static TableColumn? KeyConstant(TopicNaming topics, string schema, string table)
    {
        if (topics.KeyField is not { } field)
            return null;
        var value = new JsonOutput();
        value.String(topics.IdentifierOf(schema, table));
        var type = new ColumnType(Schema.String, ValueWriters.String, "\"\"", []);
        return new TableColumn(field, field, -1, type, notNull: true).Hidden(Encoding.UTF8.GetString(value.Written));
    }

    /// <param name="table">The table, with its key.</param>
    /// <param name="columns">The columns of its rows, in their order.</param>
    /// <param name="source">The schema of the events' source block.</param>
    /// <exception cref="ConnectorException">The properties do not fit the table.</exception>
    public TableSchema Build(SourceTable table, IReadOnlyList<SourceColumn> columns, Schema source)
    {
        List<TableColumn> all = [.. columns.Select((column, index) =>
            new TableColumn(column.Name, _fieldNames.Field(column.Name), index, column.Type, column.NotNull)
            {
                Default = column.Default,
                MaxLength = column.MaxLength,
            })];
        if (all.DistinctBy(c => c.FieldName).Count() < all.Count)
            throw new ConnectorException($"two columns of {table.FullName} get one name in records",
                "set field.name.adjustment.mode=avro_unicode, which keeps them apart, or none");
        var captured = all.Where(c => Columns.Includes(RuleColumn.Of(table, c.Name)))
            .Select(c => WithRules(table, c, columns[c.Index])).ToList();
        var keys = Named(KeyOf(table, columns.Select(c => c.Name)));
        return new TableSchema(NamesOf(table), captured, keys, _config.ConverterSettings(), source, KeyConstant(table))
        {
            Identity = table.Key.Count > 0 && table.Key.All(key => all.Exists(c => c.Name == key))
                ? Named(table.Key) : keys.Count > 0 ? keys : all,
            Row = all,
        };

        List<TableColumn> Named(IEnumerable<string> names) =>
        [
            .. names.Select(name => all.Find(c => c.Name == name)
                ?? all.Find(c => c.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
                ?? throw new ConnectorException($"the rows of {table.FullName} lack the key column {name}",
                    $"choose a key among its columns with {RecordKeys.Property}")),
        ];
    }

    private static bool Passes(string name, IReadOnlyList<UserPattern> include, IReadOnlyList<UserPattern> exclude) =>
        (include.Count == 0 || include.Any(e => e.IsMatch(name))) && !exclude.Any(e => e.IsMatch(name));

    private static List<(string, string)> SourceType(SourceColumn column)
    {
        List<(string, string)> parameters = [(Parameter + "type", column.TypeName.ToUpperInvariant())];
        if (column.Length is { } length)
            parameters.Add((Parameter + "length", length.ToString(CultureInfo.InvariantCulture)));
        if (column.Scale is { } scale)
            parameters.Add((Parameter + "scale", scale.ToString(CultureInfo.InvariantCulture)));
        parameters.Add((Parameter + "name", column.Name));
        return parameters;
    }

    private TableColumn WithRules(SourceTable table, TableColumn column, SourceColumn source)
    {
        var names = RuleColumn.Of(table, column.Name);
        var checks = new ColumnRuleChecks(Columns,
        [
            new CheckedColumn(table, column.Name, names)
            {
                IsKey = () => false,
                IsNotText = () => !ColumnRules.IsText(column.Type),
            },
        ]);
        foreach (var finding in checks.Run().Where(f => f.Name == "rule_on_non_text_column"))
            Found(finding);
        return Columns.Apply(table, column, names, source.TypeName, () => SourceType(source));
    }
}
