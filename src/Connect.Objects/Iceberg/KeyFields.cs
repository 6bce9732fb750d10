using Millrace.Connect.Objects.Columns;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// Relates the fields of a record's key to columns. They have the same names, except that ExtractNewDocumentState
/// has a document's _id in the key as id, while the document may have an id of its own.
/// </summary>
internal static class KeyFields
{
    private const string KeyId = "id";
    private const string DocumentId = "_id";

    /// <summary>The names of the columns that the key stands for; none if it is no struct, or that is uncertain.
    /// </summary>
    public static IReadOnlyList<string> ColumnsOf(SinkRecord record, Column root)
    {
        if (record.Key.Struct is not { } key)
            return [];
        if (!HasOnlyId(key) || root.IndexOfField(DocumentId) < 0)
            return [.. key.Schema.Fields!.Select(field => field.Name)];
        if (root.IndexOfField(KeyId) < 0)
            return [DocumentId];

        // The key of a relational table has a name.
        if (key.Schema.Name is not null)
            return [KeyId];
        return record.Row is not { } row ? []
            : [row.Find(DocumentId)?.Value.Equals(key.Values[0]) == true ? DocumentId : KeyId];
    }

    /// <summary>The key's field for an id column; null if it has none.</summary>
    public static (Schema Schema, Value Value)? Find(SinkRecord record, string column) =>
        record.Key.Struct is { } key && column == DocumentId && HasOnlyId(key) ? key.Find(KeyId)
            : record.Key.Struct.Find(column);

    private static bool HasOnlyId(Struct key) => key.Schema.Fields is [{ Name: KeyId }];
}
