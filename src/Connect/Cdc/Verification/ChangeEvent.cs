using System.Text.Json;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Cdc.Verification;

/// <summary>What a change event in JSON says about the table's current state.</summary>
internal readonly struct ChangeEvent(Change change)
{
    /// <summary>It is <see cref="ChangeOperation.Row"/> if the record is no change event.</summary>
    public ChangeOperation Operation => change.Operation;

    /// <summary>The transaction ID, or 0.</summary>
    public uint Transaction => change.Source?["txId"] is { Kind: DataKind.Integer } id ? (uint)id.AsInt64 : 0;

    /// <summary>The event's table, with the qualifier of <see cref="TableNames.Schema"/>; null if it names none.
    /// </summary>
    public (string Schema, string Table)? Table
    {
        get
        {
            var schema = Source("schema");
            if (Source("connector") is not (null or "postgresql") && Source("db") is { } database)
                schema = schema is null ? database : $"{database}.{schema}";
            return schema is not null && (Source("table") ?? Source("collection")) is { } table
                ? (schema, table) : null;
        }
    }

    /// <summary>A text field of the source block; null if there is none.</summary>
    public string? Source(string field) => change.Source?[field] is { Kind: DataKind.String } text ? text.Text : null;

    /// <summary>Reads a record's value; with or without its schema.</summary>
    public static ChangeEvent Parse(byte[]? value) =>
        new((value is null ? null : JsonChanges.EventOf(JsonChanges.Read(value))) ?? new Change(ChangeOperation.Row));

    /// <summary>The bytes of an event's new row, or of its document as a string, for a digest; empty if it has none.
    /// </summary>
    public static ReadOnlySpan<byte> AfterOf(ReadOnlySpan<byte> value) => RowOf(value, "after"u8);

    /// <summary>The same for the row under any member of the event.</summary>
    public static ReadOnlySpan<byte> RowOf(ReadOnlySpan<byte> value, ReadOnlySpan<byte> name)
    {
        var payload = PayloadOf(value);
        var reader = new Utf8JsonReader(payload);
        for (reader.Read(); reader.Read() && reader.TokenType == JsonTokenType.PropertyName;)
        {
            var isWanted = reader.ValueTextEquals(name);
            if (Value(ref reader, payload) is [(byte)'{' or (byte)'"', ..] member && isWanted)
                return member;
        }
        return [];
    }

    /// <summary>Returns the payload of a schema envelope, or the whole record if it has no schema.</summary>
    public static ReadOnlySpan<byte> PayloadOf(ReadOnlySpan<byte> record)
    {
        if (!record.StartsWith("{\"schema\":"u8))
            return record;
        var reader = new Utf8JsonReader(record);
        for (reader.Read(); reader.Read() && reader.TokenType == JsonTokenType.PropertyName;)
        {
            var isPayload = reader.ValueTextEquals("payload"u8);
            var value = Value(ref reader, record);
            if (isPayload)
                return value;
        }
        return record;
    }

    /// <summary>Returns the bytes of the next value and advances the reader past it.</summary>
    public static ReadOnlySpan<byte> Value(scoped ref Utf8JsonReader reader, ReadOnlySpan<byte> json)
    {
        reader.Read();
        var start = (int)reader.TokenStartIndex;
        reader.Skip();
        return json[start..(int)reader.BytesConsumed];
    }
}
