using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>Where a change event stands in a transaction of its database.</summary>
/// <param name="Server">The connector's topic.prefix.</param>
/// <param name="Order">The event's number in the transaction.</param>
internal readonly record struct TransactionPlace(string Server, string? Table, string Id, long Order)
{
    /// <summary>PostgreSQL's connector appends each event's own position to the id, so that part is removed.</summary>
    public static string IdOf(string id) =>
        id.IndexOf(':') is > 0 and var colon && !id.AsSpan().ContainsAnyExcept("0123456789:")
            && colon == id.LastIndexOf(':') ? id[..colon] : id;
}

/// <summary>Reads the values of a relation's records in one format. Its properties describe the last value.</summary>
internal abstract class RecordValue(Relation relation, RowFields fields)
{
    /// <summary>The field by which a flattened change event says that its row was deleted.</summary>
    protected const string DeletedField = "__deleted";

    /// <summary>Whether the relation declares the parts of change events as its columns.</summary>
    private readonly bool _declaresEnvelope = relation.Columns.Any(
        it => it.Name.ToLowerInvariant() is "before" or "after" or "source" or "op" or "ts_ms");

    private readonly bool _appliesDeletedField = relation is { Kind: ObjectKind.Table, IsLenient: false }
        && relation.Columns.All(it => it.Name != DeletedField);

    /// <summary>Also set if the event's row could not be read, because its transaction waits for it.</summary>
    public TransactionPlace? Transaction { get; protected set; }

    /// <summary>Whether the value is a change event, and not a plain row or a null.</summary>
    public bool IsEvent { get; protected set; }

    /// <summary>A change event's source.ts_ms.</summary>
    public long? SourceTime { get; protected set; }

    /// <summary>The fields of the row, if the record says which there are; null if it may omit some.</summary>
    public FieldMatch? Fields { get; protected set; }

    protected Relation Relation => relation;

    protected RowFields Needed => fields;

    protected MongoDocuments Documents { get; } = new(new RowFields(relation, fields.Columns, null));

    /// <summary>Whether a record outside a Debezium format can be more than a row for this relation.</summary>
    protected bool InspectsRows => !_declaresEnvelope || _appliesDeletedField;

    /// <summary>Reads the row, which for a deletion without a key is the event's before.</summary>
    public ChangeOperation Read(ReadOnlySpan<byte> value, bool hasKey, Datum[] row)
    {
        IsEvent = false;
        Transaction = null;
        SourceTime = null;
        Fields = null;
        return ReadValue(value, hasKey, row);
    }

    protected static SqlException IsNoEnvelope() =>
        new(SqlState.InvalidText, "the value is not a Debezium change event: it has no valid field op");

    protected static SqlException LacksRow() => new(SqlState.InvalidText, "the event has no row in its field after");

    protected static bool NeedsRow(ChangeOperation operation) =>
        operation is ChangeOperation.Create or ChangeOperation.Read or ChangeOperation.Update;

    /// <summary>Says what a record outside a Debezium format does.</summary>
    /// <exception cref="SqlException">It is a change event.</exception>
    protected ChangeOperation OperationOfRow(Struct record)
    {
        if (ChangeReader.IsEnvelope(record))
            return _declaresEnvelope ? ChangeOperation.Row : throw new SqlException(SqlState.InvalidText,
                "the value is a Debezium change event; declare a format such as 'debezium-json'");
        return _appliesDeletedField && ChangeReader.Read(Value.Of(record)).Operation == ChangeOperation.Delete
            ? ChangeOperation.Delete : ChangeOperation.Row;
    }

    protected abstract ChangeOperation ReadValue(ReadOnlySpan<byte> value, bool hasKey, Datum[] row);
}
