using System.Text;
using Millrace.Connect.Changes;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Types;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Postgres;

/// <summary>
/// Builds the <see cref="TableSchema"/> of a table from what the stream and the catalog say about it. Pure. The
/// columns are those of the stream's Relation message, which belong to the row; optionality, defaults and keys come
/// from the catalog, which may be ahead of the row: see <see cref="TableSchema.For"/>.
/// </summary>
internal sealed class TableSchemas(TableFilter filter, ConnectorConfig config)
{
    private readonly ValueModes _modes = config.ValueModes();
    private readonly ConverterSettings _converters = config.ConverterSettings();
    private readonly ColumnRules _rules = new(config);
    private readonly NameAdjustment _schemaNames = new(config.String("schema.name.adjustment.mode"));
    private readonly NameAdjustment _fieldNames = new(config.String("field.name.adjustment.mode"));
    private readonly string _prefix = config.String("topic.prefix");
    private readonly string _delimiter = config.String("topic.delimiter");

    public TableSchema Build(TableDescription table, Relation? relation, IReadOnlyDictionary<uint, PgType> types)
    {
        var mapping = new TypeMapping(_modes, types);
        var schema = relation?.Schema ?? table.Schema;
        var name = relation?.Name ?? table.Name;
        var all = new List<TableColumn>();
        var captured = new List<TableColumn>();
        foreach (var shape in relation is null ? FromCatalog(table) : FromStream(table, relation))
        {
            var column = Column(shape, all.Count, mapping);
            all.Add(column);
            if (!shape.Generated && filter.IncludesColumn(schema, name, shape.Name))
                captured.Add(_rules.Apply($"{schema}.{name}", column, shape, mapping.NameOf(shape.TypeOid)));
        }
        if (all.DistinctBy(c => c.FieldName).Count() < all.Count)
            throw new ConnectorException($"two columns of {schema}.{name} get one name in records",
                "set field.name.adjustment.mode=avro_unicode, which keeps them apart, or none");
        var keys = KeysOf(table, relation, schema, name)
            .Select(key => all.Find(c => c.Name == key)).OfType<TableColumn>().ToList();
        var topic = TopicOf(schema, name);
        return new TableSchema(new TableNames(schema, name, topic, _schemaNames.Schema(topic)), captured, keys,
            _converters)
        {
            Identity = table.KeyColumns.Count == 0 ? all
                : [.. table.KeyColumns.Select(key => all.Find(c => c.Name == key)).OfType<TableColumn>()],
            Row = all,
            OldKey = table.Kind != 'r' || (relation?.ReplicaIdentity ?? table.ReplicaIdentity) is not ('d' or 'i') ? []
                : relation is not null ? [.. all.Where(c => relation.Columns[c.Index].InIdentity)]
                : table.HasUsableIdentity ? [.. all.Where(c => table.KeyColumns.Contains(c.Name))] : [],
        };
    }

    private TableColumn Column(ColumnDescription shape, int index, TypeMapping mapping)
    {
        var type = mapping.Resolve(shape.TypeOid, shape.TypMod, shape.Dimensions);
        return new TableColumn(shape.Name, _fieldNames.Field(shape.Name), index, type,
            shape.NotNull || mapping.IsNotNullDomain(shape.TypeOid))
        {
            Default = DefaultValue.Json(shape.DefaultExpression, type) is { } json
                ? Encoding.UTF8.GetBytes(json) : null,
            DefaultSince = shape.DefaultSince,
            MaxLength = SourceType.Length(mapping.NameOf(shape.TypeOid), shape.TypMod),
        };
    }

    public string TopicOf(string schema, string table) =>
        Sanitised(string.Join(_delimiter, _prefix, schema, table));

    /// <summary>Topic names allow letters, digits, '.', '_' and '-'.</summary>
    public static string Sanitised(string name)
    {
        var topic = new StringBuilder(name);
        for (var i = 0; i < topic.Length; i++)
        {
            if (!(char.IsAsciiLetterOrDigit(topic[i]) || topic[i] is '.' or '_' or '-'))
                topic[i] = '_';
        }
        return topic.ToString();
    }

    /// <summary>Generated columns are in the stream from PostgreSQL 18 on, if at all: everything leaves them out.
    /// </summary>
    public static IEnumerable<ColumnDescription> FromCatalog(TableDescription table) =>
        table.Columns.Where(c => !c.Generated);

    private static IEnumerable<ColumnDescription> FromStream(TableDescription table, Relation relation) =>
        relation.Columns.Select(column => table.Columns.FirstOrDefault(c => c.Name == column.Name) is { } known
            ? known with { TypeOid = column.TypeOid, TypMod = column.TypMod }
            : new ColumnDescription(column.Name, column.TypeOid, column.TypMod));

    /// <summary>Under DEFAULT and USING INDEX the message itself says which columns are the key; their order and the
    /// key under FULL come from the catalog. If that is younger than the message there is none: a part of it would be
    /// the key of other rows too.</summary>
    private IReadOnlyList<string> KeysOf(TableDescription table, Relation? relation, string schema, string name)
    {
        if (filter.MessageKey(schema, name) is { } configured)
            return configured;
        if (relation is null)
            return table.KeyColumns;
        var inBand = relation.Columns.Where(c => c.InIdentity).Select(c => c.Name).ToList();
        if (inBand.Count == 0 || relation.ReplicaIdentity is 'f' or 'n')
            return table.KeyIsYoungerThan(relation) ? [] : table.KeyColumns;
        return inBand.ToHashSet(StringComparer.Ordinal).SetEquals(table.KeyColumns) ? table.KeyColumns : inBand;
    }
}
