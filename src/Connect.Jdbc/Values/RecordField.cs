using System.Text;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Values;

/// <summary>A value of a record that becomes a column: a field of its row or key, a header, or a coordinate.</summary>
internal sealed record RecordField(string Name, Schema Schema, Func<SinkRecord, Value> Read)
{
    private static readonly Schema UnchangedNames = Schema.String.AsOptional() with { IsInferred = true };

    /// <summary>The type that the field's column should have. JSON's digits are not rounded to a float.</summary>
    public DataType Type { get; init; } =
        Schema.Logical is { Kind: LogicalKind.Float, IsInferred: true } ? new(LogicalKind.Decimal) : Schema.Logical;

    public bool IsKey { get; init; }

    /// <summary>The field's place in the row; null if it comes from elsewhere.</summary>
    public int? RowIndex { get; init; }

    /// <summary>
    /// Whether the default is the epoch or the nil UUID, which Debezium reports for a function such as now().
    /// </summary>
    public bool HasStandInDefault => Schema.Default is { } json && Value.OfJson(json) is { IsNull: false } value
        && (Type.Kind == LogicalKind.Uuid ? Guid.TryParse(value.Text, out var id) && id == Guid.Empty
            : Type.Kind is >= LogicalKind.Date and <= LogicalKind.ZonedTimestamp && IsEpoch(value));

    /// <summary>The fields of the primary key, for this record and all others with its schemas.</summary>
    /// <exception cref="SinkRecordException">The record does not have them.</exception>
    public static List<RecordField> KeysOf(JdbcSettings settings, SinkRecord record)
    {
        var names = settings.KeyFields;
        IEnumerable<RecordField> fields = settings.Keys switch
        {
            KeyMode.None => [],
            KeyMode.Kafka =>
            [
                new(names.ElementAtOrDefault(0) ?? "__connect_topic", Schema.String, r => Value.Of(r.Partition.Topic)),
                new(names.ElementAtOrDefault(1) ?? "__connect_partition", Schema.Int32,
                    r => Value.Of(r.Partition.Partition)),
                new(names.ElementAtOrDefault(2) ?? "__connect_offset", Schema.Int64, r => Value.Of(r.Offset)),
            ],
            KeyMode.RecordHeader => record.Headers.Reverse().DistinctBy(header => header.Name).Reverse().Select(
                header => new RecordField(header.Name, header.Schema,
                    r => r.Headers.LastOrDefault(other => other.Name == header.Name)?.Value ?? default)),
            KeyMode.RecordValue => Members(record, r => r.Row ?? r.Before).Select(Exact),
            _ when record.Key.IsNull || record.Key.Struct is not null =>
                Members(record, r => r.Key.Struct).Select(field => settings.TransformsKeys ? field : Exact(field)),
            _ => names is [var only] ? [new(only, record.KeySchema ?? Schema.String, r => r.Key)]
                : throw new SinkRecordException("the record's key is not a struct, so "
                    + $"{settings.KeyFieldsProperty} must name one column for it", record: record),
        };
        List<RecordField> all = [.. fields.Select(field => field with { IsKey = true })];
        if (settings.Keys != KeyMode.None && all.Count == 0 && !IsKeyless(settings, record))
            throw new SinkRecordException(
                $"the record has no key where {settings.KeyModeProperty} looks for it", record: record)
            {
                Remedy = "give the source table a primary key, or set message.key.columns in the source,",
            };

        // A unique key is all that a tombstone has, so further columns are written as values.
        var namesMoreThanKey = settings.Keys == KeyMode.RecordKey && all.Count > 0 && names.Count > all.Count
            && all.TrueForAll(field => names.Contains(field.Name));
        if (namesMoreThanKey && settings.HasUniqueRecordKey)
            names = [.. names.Where(name => all.Exists(it => it.Name == name) || record.Row?.Schema.IndexOf(name) < 0)];
        var advice = !namesMoreThanKey || settings.HasUniqueRecordKey ? ""
            : $" in its key. If that key alone identifies a row, set {JdbcProperties.RecordKeyIsUnique}=true";
        return names.Count == 0 || settings.Keys == KeyMode.None ? all
            : [.. names.Select(name => all.Find(field => field.Name == name) ?? throw new SinkRecordException(
                $"{settings.KeyFieldsProperty} names this field, which the record does not have{advice}",
                name, record))];
    }

    /// <summary>Whether a record changes a row that is known only by its values.</summary>
    public static bool IsKeyless(JdbcSettings settings, SinkRecord record) =>
        record is { Key.IsNull: true, Operation: "c" or "r" or "u" or "d" } && settings.TakesKeyless;

    /// <summary>The key's fields, and then the other fields of the row that are to be written.</summary>
    public static List<RecordField> AllOf(JdbcSettings settings, SinkRecord record)
    {
        if (record.Row is null)
            throw new SinkRecordException("the record's value is not a struct, so it has no columns. Wrap it with the "
                + "transform HoistField", record: record);
        var keys = KeysOf(settings, record);
        var topic = record.Topic;
        Func<string, bool> isWritten = name => settings.Includes(topic, name) && !keys.Exists(key => key.Name == name);
        var others = Members(record, r => r.Row).Select((field, index) => field with { RowIndex = index })
            .Where(field => isWritten(field.Name)).ToList();
        if (settings.IsKeyed)
            return [.. keys, .. others];

        // An appended row has no earlier value to keep. The column that says so is needed only with its first value.
        List<RecordField> all = [.. keys, .. others.Select(field => field with
        {
            Read = r => field.Read(r) is { IsUnchanged: false } value ? value : default,
        })];
        if (!all.Exists(field => field.Name == SinkRecord.UnchangedColumn))
            all.Add(new RecordField(SinkRecord.UnchangedColumn, UnchangedNames, r => r.UnchangedFields(isWritten)));
        return all;
    }

    /// <summary>A value that was filled in from an earlier record has that record's schema.</summary>
    public Schema SchemaIn(SinkRecord record) => RowIndex is { } at ? record.Row!.Schema.Fields![at].Schema : Schema;

    /// <summary>One value that is equal for records of the same key.</summary>
    public static Value KeyOf(IReadOnlyList<RecordField> keys, SinkRecord record)
    {
        if (keys is [var only])
            return only.Read(record);
        var parts = new Value[keys.Count];
        for (var i = 0; i < parts.Length; i++)
            parts[i] = keys[i].Read(record);
        return Value.OfItems(parts);
    }

    /// <summary>The source's text of a field whose type does not hold its value, such as a zero date.</summary>
    public static Value? VerbatimOf(SinkRecord record, string field) =>
        record.Raw.Header(ChangeReader.VerbatimHeader) is { } header
        && ChangeReader.VerbatimFields(header).TryGetValue(field, out var text)
            ? Value.OfVerbatim(Encoding.UTF8.GetBytes(text)) : (Value?)null;

    /// <summary>A record's key has only a stand-in for such a value, which other rows' keys may have too.</summary>
    private static RecordField Exact(RecordField key) =>
        key.Type.Kind is LogicalKind.Integer or LogicalKind.String or LogicalKind.Uuid ? key
        : key with { Read = record => VerbatimOf(record, key.Name) ?? key.Read(record) };

    private static bool IsEpoch(Value value) => value.Kind == DataKind.Integer ? value.AsInt64 == 0
        : value.Kind == DataKind.String && Temporal.TryParse(value.Utf8.Span, out var time)
            && time is { Seconds: 0, Nanos: 0, OffsetSeconds: null or 0 };

    private static IEnumerable<RecordField> Members(SinkRecord record, Func<SinkRecord, Struct?> owner) =>
        (owner(record)?.Schema.Fields ?? []).Select(
            (field, index) => new RecordField(field.Name, field.Schema, r => owner(r)!.Values[index]));
}
