using Millrace.Schemas.Types;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>Turns the rows of an INSERT into records in their relation's format.</summary>
internal sealed class RecordEncoder(Relation relation)
{
    private readonly RegistryRecords? _registryKeys = RegistryOf(relation, isKey: true);
    private readonly RegistryRecords? _registryValues = RegistryOf(relation, isKey: false);

    private LayoutKey LayoutKeys => field ??= new LayoutKey(relation);

    private LayoutPart LayoutValues => field ??= new LayoutPart(relation, isKey: false);

    private RowEncoder Keys => field ??= EncoderOf(relation.Key ?? [], _registryKeys);

    private RowEncoder Values => field ??= EncoderOf(
        relation.Columns.Index().Where(it => it.Item.Computed is null).Select(it => it.Index), _registryValues);

    /// <exception cref="SqlException">The row violates a constraint, or does not fit the topic's schema.</exception>
    public (byte[]? Key, byte[] Value) Encode(Datum[] row)
    {
        if (relation.Columns.Where(
            (it, i) => row[i].IsNull && (it.IsNotNull || (i == 0 && relation.Encoding == Encoding.Raw)))
            .FirstOrDefault() is { } column)
            throw new SqlException(
                SqlState.NotNullViolation, $"null value in column \"{column.Name}\" violates not-null constraint");
        if (relation.Layout is { } layout)
        {
            var hasKey = layout.Window is not null || layout.Keys.Any(index => !row[index].IsNull);
            return (hasKey ? LayoutKeys.Encode(row).ToArray() : null, LayoutValues.Encode(row).ToArray());
        }
        if (relation.Encoding == Encoding.Raw)
            return (relation.Key is null ? null : row[0].Bytes.ToArray(), row[0].Bytes.ToArray());
        var value = Values.Encode(row).ToArray();
        try
        {
            if (_registryValues is null)
                return (KeyOf(row), value);
            var encoded = _registryValues.FromJson(value) ?? throw new SqlException(
                SqlState.UndefinedObject, $"the schema registry has no subject {relation.Topic}-value");
            return (KeyOf(row), encoded);
        }
        catch (FormatException e)
        {
            throw new SqlException(
                SqlState.DatatypeMismatch, $"the row does not fit the schema of {relation.Topic}: {e.Message}");
        }
    }

    private static RegistryRecords? RegistryOf(Relation relation, bool isKey) =>
        relation.Encoding is Encoding.Json or Encoding.Raw ? null
            : new RegistryRecords(relation, relation.Topic!, isKey);

    private byte[]? KeyOf(Datum[] row)
    {
        if (relation.Key is null)
            return null;
        if (relation.HasKafkaKey)
            return KafkaKeys.Write(row[relation.Key[0]], relation.Columns[relation.Key[0]].Type);
        var json = Keys.Encode(row).ToArray();
        return _registryKeys?.FromJson(json) ?? json;
    }

    /// <summary>A field of a logical type takes jsonb as its text, and an interval as its microseconds.</summary>
    private RowEncoder EncoderOf(IEnumerable<int> selected, RegistryRecords? registry)
    {
        var fields = registry?.Latest?.Fields ?? [];
        var columns = relation.Columns.Select(
            column => (column.Type.Kind, fields.FirstOrDefault(it => it.Name == column.Name)?.Schema.Logical) switch
            {
                (TypeKind.Json, { Kind: LogicalKind.Json }) => column with { Type = SqlType.Text },
                (TypeKind.Interval, { Kind: LogicalKind.Duration, Scale: 6 }) => column with { Type = SqlType.BigInt },
                _ => column,
            });
        return new RowEncoder([.. columns], selected) { ListsJsonNulls = registry is null };
    }
}
