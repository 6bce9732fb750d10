using System.Text.Json;

namespace Millrace.Connect.Postgres;

/// <summary>
/// What a publication lets through, as the server had it when it was read. A table that was taken out and put back is
/// another member, with another identity.
/// </summary>
/// <param name="Oid">The server's identity of the publication.</param>
/// <param name="Operations">The published operations, of "insert, update, delete, truncate".</param>
internal sealed record PublicationState(uint Oid, string Operations, IReadOnlyList<PublicationMember> Members)
{
    /// <summary>The operations that the connector wanted then, in the same form.</summary>
    public string Wanted { get; init; } = "";

    /// <summary>Its row of pg_publication as text; null where that was not stored.</summary>
    public string? Row { get; init; }

    /// <summary>The transaction that wrote the row.</summary>
    public uint Xmin { get; init; }

    public static byte[] Key(string connector, string server) =>
        JsonSerializer.SerializeToUtf8Bytes(new object[] { connector, new { server, publication = true } });

    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this);

    /// <summary>Null for what cannot be read: the state is then taken anew.</summary>
    public static PublicationState? FromJson(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonSerializer.Deserialize<PublicationState>(json);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

/// <param name="Oid">The server's identity of the membership.</param>
/// <param name="Relation">The table's own identity; 0 for a schema.</param>
/// <param name="Table">schema.table, or schema.* for all tables of a schema.</param>
/// <param name="Filter">The row filter as the server prints it; empty for all rows.</param>
/// <param name="Columns">Numbers of the published columns; empty for all.</param>
internal sealed record PublicationMember(uint Oid, uint Relation, string Table, string Filter, string Columns)
{
    /// <summary>Whether the changes of a table come by it, whatever the table is called by now.</summary>
    public bool Brings(TableDescription table) =>
        Relation == 0 ? Table == $"{table.Schema}.*" : Relation == table.Oid || table.Ancestors.Contains(Relation);
}
