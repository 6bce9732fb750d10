using System.Runtime.CompilerServices;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Changes;

/// <summary>Where the values of one schema have the parts of a change. An absent part has the index -1.</summary>
internal sealed class ChangeLayout
{
    private static readonly ConditionalWeakTable<Schema, ChangeLayout> Known = [];
    private readonly int _operation;
    private readonly int _source;
    private readonly int _transaction;
    private readonly int _deleted;
    private readonly bool _isControl;
    private readonly bool _mayBeEnvelope;

    /// <summary>Whether before and after may be text, as the documents of MongoDB's events are.</summary>
    private readonly bool _hasDocuments;

    private ChangeLayout(Schema schema)
    {
        _operation = schema.IndexOf("op");
        _source = schema.IndexOf("source");
        _transaction = schema.IndexOf("transaction");
        _deleted = schema.IndexOf("__deleted");
        Before = schema.IndexOf("before");
        After = schema.IndexOf("after");
        var source = At(_source) is { Type: "struct" } block ? block : null;
        var hasOperation = At(_operation)?.Type == "string";
        var isNamed = EventNames.IsEnvelope(schema);
        _hasDocuments = source?.IndexOf("connector") >= 0 || source?.IndexOf("collection") >= 0
            || (At(After) ?? At(Before))?.Logical.Kind == LogicalKind.Json;

        // A transform may have removed some parts, and JSON without a schema may omit its nulls.
        var hasParts = isNamed ? Before >= 0 || After >= 0 || _hasDocuments
            : source is not null && (schema.IsInferred ? Before >= 0 || After >= 0 : Before >= 0 && After >= 0);
        _mayBeEnvelope = hasOperation && hasParts && MayBeRow(At(Before)) && MayBeRow(At(After));
        _isControl = schema.Name is { } name
            ? EventNames.IsOfConnector(schema) && name.Split('.')[^1]
                is "Heartbeat" or "TransactionMetadataValue" or "MessageValue" or "SchemaChangeValue"
            : hasOperation && source is not null && At(schema.IndexOf("message"))?.IndexOf("prefix") >= 0;

        Schema? At(int index) => index < 0 ? null : schema.Fields![index].Schema;
    }

    public int Before { get; }

    public int After { get; }

    public static ChangeLayout Of(Schema schema) => Known.GetValue(schema, static first => new ChangeLayout(first));

    /// <summary>An inferred schema has the same type for null and for text, so the value decides.</summary>
    public bool IsEnvelope(Struct value) => _mayBeEnvelope && (_hasDocuments
        || (Part(value, Before).Kind != DataKind.String && Part(value, After).Kind != DataKind.String));

    /// <summary>The operation of an envelope; null if it is unknown.</summary>
    public ChangeOperation? OperationOf(Struct envelope)
    {
        var code = Part(envelope, _operation);
        return (code.Kind == DataKind.String ? code.Utf8.Span : default) switch
        {
            [(byte)'c'] => ChangeOperation.Create,
            [(byte)'r'] => ChangeOperation.Read,
            [(byte)'u'] => ChangeOperation.Update,
            [(byte)'d'] => ChangeOperation.Delete,
            [(byte)'t'] => ChangeOperation.Truncate,
            [(byte)'m'] => ChangeOperation.Control,
            _ => null,
        };
    }

    public Change Read(Struct value)
    {
        if (IsEnvelope(value))
            return ReadEnvelope(value);
        var isDeleted = Part(value, _deleted) is var flag && (flag.Is("true"u8) || flag == Value.Of(true));
        var operation = isDeleted ? ChangeOperation.Delete : ChangeOperation.Row;
        return new Change(_isControl ? ChangeOperation.Control : operation) { Row = value };
    }

    public Change ReadEnvelope(Struct value)
    {
        var after = Part(value, After);
        return new Change(OperationOf(value)
            ?? throw new FieldException("op", "the change event's operation is none of c, r, u, d, t and m"))
        {
            IsEnvelope = true,
            Row = after.Struct,
            Document = after.Kind == DataKind.String ? after : default,
            Before = Part(value, Before).Struct,
            Source = Part(value, _source).Struct,
            Transaction = Part(value, _transaction).Struct,
        };
    }

    private static Value Part(Struct value, int index) => index < 0 ? default : value.Values[index];

    private bool MayBeRow(Schema? part) =>
        part is null or { Type: "struct" } || (part.Type == "string" && (_hasDocuments || part.IsInferred));
}
