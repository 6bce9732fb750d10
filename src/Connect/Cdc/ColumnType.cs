using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc;

/// <summary>Turns a value in the database's text form into JSON.</summary>
internal delegate void ValueWriter(ReadOnlySpan<byte> text, JsonOutput output);

/// <summary>The representation of a column type in events: its schema and its value writer.</summary>
/// <param name="Schema">Required and without default; the column adds both.</param>
/// <param name="Zero">The JSON for a NOT NULL column that the server did not send (in an old row).</param>
/// <param name="Placeholder">The JSON for an unchanged large value that the server did not send.</param>
/// <param name="HasDefaults">Whether a column's default appears in the schema (Debezium leaves some types out).</param>
internal sealed record ColumnType(
    Schema Schema, ValueWriter Write, string Zero, byte[] Placeholder, bool HasDefaults = true)
{
    private readonly (string Name, ValueWriter? Writer) _sourceType;

    /// <summary>
    /// Names the source's type if a column of that type in another database reads a row's bytes as the same value;
    /// otherwise empty. Another writer, such as a mask's, voids it.
    /// </summary>
    public string SourceType
    {
        get => ReferenceEquals(_sourceType.Writer, Write) ? _sourceType.Name : "";
        init => _sourceType = (value, Write);
    }

    /// <summary>
    /// Whether the bytes of a string column are its UTF-8 text, which column rules then use directly.
    /// </summary>
    public bool IsUtf8 { get; init; } = true;

    /// <summary>Whether readers can tell <see cref="Placeholder"/> from a value or from NULL.</summary>
    public bool HasPlaceholder { get; init; } =
        Schema.Type is "string" or "bytes" or "map" && !Placeholder.AsSpan().SequenceEqual("null"u8);

    /// <summary>The labels of an enum that its schema names.</summary>
    public IReadOnlyList<byte[]> Labels { get; init; } = [];

    /// <summary>How many attributes of a composite type its schema names.</summary>
    public int Attributes { get; init; }

    /// <summary>Counts the attributes in a value of a composite type; null for other types.</summary>
    public Func<ReadOnlySpan<byte>, int>? CountAttributes { get; init; }
}
