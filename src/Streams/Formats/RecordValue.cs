using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using Change = Millrace.Schemas.Changes.Change;

namespace Millrace.Streams.Formats;

/// <summary>Where a change event stands in a transaction of its database.</summary>
/// <param name="Server">The connector's topic.prefix.</param>
/// <param name="Order">The event's number in the transaction.</param>
internal readonly record struct TransactionPlace(string Server, string? Table, string Id, long Order);

/// <summary>Reads the values of a relation's records in one format. Its properties describe the last value.</summary>
internal abstract class RecordValue(Relation relation, RowFields fields)
{
    /// <summary>The field by which a flattened change event says that its row was deleted.</summary>
    protected const string DeletedField = "__deleted";

    /// <summary>Whether the relation declares the parts of change events as its columns.</summary>
    private readonly bool _declaresEnvelope = relation.Columns.Any(
        it => it.Name.ToLowerInvariant() is "before" or "after" or "source" or "op" or "ts_ms");

    private readonly MongoDocuments _documents = new(relation, fields.Columns);

    private readonly bool _appliesDeletedField = relation is { Kind: ObjectKind.Table, IsLenient: false }
        && relation.Columns.All(it => it.Name != DeletedField);

    /// <summary>Also set if the event's row could not be read, because its transaction waits for it.</summary>
    public TransactionPlace? Transaction { get; private set; }

    /// <summary>Whether the value is a change event, and not a plain row or a null.</summary>
    public bool IsEvent { get; private set; }

    /// <summary>Whether the value is an event with a row, and names the connector that wrote it.</summary>
    public bool IsOfConnector { get; private set; }

    /// <summary>A change event's source.ts_ms.</summary>
    public long? SourceTime { get; private set; }

    /// <summary>Set for each event of a stream, without regard to the record's key.</summary>
    public RowArrival Arrival { get; private set; }

    /// <summary>The fields of the row, if the record says which there are; null if it may omit some.</summary>
    public FieldMatch? Fields { get; protected set; }

    protected Relation Relation => relation;

    protected RowFields Needed => fields;

    /// <summary>Whether a record outside a Debezium format can be more than a row for this relation.</summary>
    protected bool InspectsRows => !_declaresEnvelope || _appliesDeletedField;

    /// <summary>Reads the row, which for a deletion without a key is the event's before.</summary>
    public ChangeOperation Read(ReadOnlySpan<byte> value, bool hasKey, Datum[] row)
    {
        IsEvent = false;
        IsOfConnector = false;
        Transaction = null;
        SourceTime = null;
        Fields = null;
        return ReadValue(value, hasKey, row);
    }

    /// <summary>Reads a record of a Debezium format.</summary>
    /// <param name="rowSchema">The schema of the event's rows; null if the record has none.</param>
    protected ChangeOperation ReadEvent(Struct? envelope, Schema? rowSchema, bool hasKey, Datum[] row)
    {
        var change = envelope is null ? default : ChangeReader.ReadDeclared(envelope);
        if (!change.IsEnvelope)
            return change.Operation == ChangeOperation.Control ? change.Operation : throw new SqlException(
                SqlState.InvalidText, "the value is not a Debezium change event: it has no valid field op");
        IsEvent = true;
        ReadOrigin(change);
        if (relation.IsStreamOfChanges)
            Arrival = RowHashes.Of(change);
        if (change.Row is { } after)
        {
            IsOfConnector = change.Source?.Schema.IndexOf("connector") >= 0;
            var match = fields.Read(after, rowSchema, row);

            // A connector writes every column, and other producers may omit those with NULL.
            if (rowSchema?.Fields is not null)
                Fields = match.Missing.Count == 0 ? match : fields.Match(rowSchema);
            else if (IsOfConnector)
                Fields = match;
        }
        else if (!change.Document.IsNull)
        {
            _documents.Read(change.Document.Text!, row);
        }
        else if (change.Operation == ChangeOperation.Update && envelope!.Child("updateDescription") is { } update)
        {
            _documents.ReadUpdate(update, row);
        }
        else if (change.Operation is ChangeOperation.Create or ChangeOperation.Read or ChangeOperation.Update)
        {
            throw new SqlException(SqlState.InvalidText, "the event has no row in its field after");
        }
        else if (!hasKey && change.Before is { } before)
        {
            fields.Read(before, rowSchema, row);
        }
        return change.Operation;
    }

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

    private void ReadOrigin(in Change change)
    {
        var source = change.Source;
        if (source?["ts_ms"] is { Kind: DataKind.Integer } time)
            SourceTime = time.AsInt64;
        if (EventPlace.Of(change.Transaction) is not { } place)
            return;
        Transaction = new TransactionPlace(source?["name"].Text ?? "",
            source?["table"].Text ?? source?["collection"].Text, place.Transaction, place.Order);
    }
}
