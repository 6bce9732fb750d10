using System.Text;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Sinks.Stored;

/// <summary>A field as a target's driver returns it. Dates and times are text in ISO 8601 or SQL's form.</summary>
/// <param name="Type">The column's type. It is of kind Other where only the value shows its type, as in a document.
/// </param>
/// <param name="Value">A scalar, a container, or the text that the target prints for either.</param>
public sealed record StoredValue(DataType Type, Value Value)
{
    private static readonly DataType Undeclared = new(LogicalKind.Other);

    /// <summary>Stands for a field that the sink does not write, such as a computed column.</summary>
    public static StoredValue NotWritten { get; } = Of(Value.Unchanged);

    /// <summary>The zone of a timestamp without an offset that stands for an instant.</summary>
    public TimeZoneInfo Zone { get; init; } = TimeZoneInfo.Utc;

    /// <summary>In an old database: the schema of this value, for which a record may have only text or JSON.</summary>
    internal Schema? Former { get; init; }

    /// <summary>The value's text. A store without types, such as Redis, returns text as bytes.</summary>
    internal string Text => Value.Kind == DataKind.Bytes ? Encoding.UTF8.GetString(Value.AsBytes.Span) : Value.Text!;

    internal bool IsContainer => Value.Kind is DataKind.Array or DataKind.Map;

    /// <summary>A member of a document, or an element of a container.</summary>
    public static StoredValue Of(Value value) => new(Undeclared, value);
}
