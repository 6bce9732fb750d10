using Millrace.Connect.Converters;
using Millrace.Connect.Data;

namespace Millrace.Connect.Postgres.Types;

/// <summary>Turns a value in PostgreSQL's text form into JSON.</summary>
internal delegate void ValueWriter(ReadOnlySpan<byte> text, JsonOutput output);

/// <summary>The representation of a PostgreSQL type in events: its schema and its value writer.</summary>
/// <param name="Schema">Required and without default; the column adds both.</param>
/// <param name="Zero">The JSON for a NOT NULL column that the server did not send (in an old row).</param>
/// <param name="Placeholder">The JSON for an unchanged TOASTed value that the server did not send.</param>
/// <param name="HasDefaults">Whether a column's default appears in the schema (Debezium leaves some types out).</param>
internal sealed record ColumnType(
    Schema Schema, ValueWriter Write, string Zero, byte[] Placeholder, bool HasDefaults = true)
{
    /// <summary>The labels of an enum that its schema names.</summary>
    public IReadOnlyList<byte[]> Labels { get; init; } = [];

    /// <summary>How many attributes of a composite type its schema names.</summary>
    public int Attributes { get; init; }
}
