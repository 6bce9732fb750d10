using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Web.Tracing;

/// <summary>
/// Gives all spellings of a key's value one text, by which a trace and an erasure compare what a user has typed with
/// what a record has. Pure. Invariants:
/// 1. The column's type decides, so 007 and 7 are one integer and two texts.
/// 2. The result is the usual spelling of events, which is also what a target's query and a pseudonym need.
/// 3. A text that is no value of the type stays as it is.
/// </summary>
/// <param name="row">The schema of the rows or of their keys; null if it is not known.</param>
internal sealed class KeyValues(Schema? row, bool areOfDocuments = false)
{
    public bool AreOfDocuments => areOfDocuments;

    public string Of(string column, string text) => areOfDocuments ? DocumentIds.Of(text)
        : row?.Fields?.FirstOrDefault(it => it.Name == column) is { } field
            ? ColumnValues.Of(field.Schema.Logical, text) : text;

    /// <summary>What a typed text means if no row has its first meaning; null if it has only one.</summary>
    public string? OtherReadingOf(string text) => areOfDocuments ? DocumentIds.OtherReadingOf(text) : null;
}
