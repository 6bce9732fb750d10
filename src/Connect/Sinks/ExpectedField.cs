using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Sinks;

/// <summary>A value that a target must have.</summary>
public sealed record ExpectedField(string Name, Schema? Schema, Value Value)
{
    /// <summary>The name of a record's value that is no struct.</summary>
    public const string Whole = "value";

    /// <summary>The fields of a record's row, or else its whole value.</summary>
    public static IEnumerable<ExpectedField> AllOf(SinkRecord record) => record.Row is { } row
        ? row.Schema.Fields!.Zip(row.Values, (field, value) => new ExpectedField(field.Name, field.Schema, value))
        : [new ExpectedField(Whole, record.ValueSchema, record.Value)];

    /// <summary>Whether a row has the value. Of an unchanged one it is only known that it is no placeholder,
    /// and that it is not null if it is a TOAST value.</summary>
    /// <param name="row">What <see cref="ISinkReader.ReadAsync"/> has returned.</param>
    /// <param name="placeholders">Knows the connector's unavailable.value.placeholder.</param>
    /// <param name="isOfDocument">Whether the record is a partial update of MongoDB, which omits nulls too.</param>
    internal bool IsIn(IReadOnlyDictionary<string, StoredValue> row, ChangeReader placeholders, bool isOfDocument)
    {
        var stored = row.GetValueOrDefault(Name) ?? StoredValue.Of(default);
        if (!Value.IsUnchanged)
            return StoredEquality.AreEqual(Schema, Value, stored);
        if (stored.Value.IsNull)
            return isOfDocument;

        // An array of one placeholder is text in some targets.
        return !placeholders.IsPlaceholder(stored.Value) && !(stored.Value.Kind is DataKind.String or DataKind.Bytes
            && placeholders.IsPlaceholder(Value.Of(stored.Text.Trim('{', '}', '[', ']', '"'))));
    }
}
