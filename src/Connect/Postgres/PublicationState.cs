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

    /// <summary>Tables of which it has let changes through, or may have, that the connector left out: its lists did
    /// not choose them, by the names that they had then.</summary>
    public IReadOnlyList<uint> Unchosen { get; init; } = [];

    public static byte[] Key(string connector, string server) =>
        JsonSerializer.SerializeToUtf8Bytes(new object[] { connector, new { server, publication = true } });

    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(this);

    /// <summary>The state once tables were added that are going to be read. What somebody else has published meanwhile
    /// stays new for the next start.</summary>
    public PublicationState WithAdded(IReadOnlyList<TableDescription> tables, PublicationState now) => now with
    {
        Members = [.. now.Members.Where(m => Has(m) || tables.Any(t => t.Oid == m.Relation))],
        Unchosen = [.. Unchosen.Except(tables.Select(t => t.Oid))],
    };

    /// <summary>Whether it has a member for the same table or schema.</summary>
    public bool Has(PublicationMember member) =>
        Members.Any(m => m.Relation == member.Relation && (m.Relation != 0 || m.Table == member.Table));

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
