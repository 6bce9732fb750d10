using System.Buffers;
using Millrace.Schemas.Data;

namespace Millrace.Schemas.Changes;

/// <summary>How many events a source transaction has for one table.</summary>
/// <param name="Collection">The table's qualified name.</param>
public readonly record struct TableEvents(string Collection, long Count);

/// <summary>The record with which Debezium's transaction metadata ends a transaction of the source database.</summary>
/// <param name="Id">As <see cref="IdOf"/> returns it.</param>
/// <param name="TimeMs">The time of the commit, if the record has it.</param>
public sealed record TransactionEnd(string Id, IReadOnlyList<TableEvents> Tables, long? TimeMs)
{
    private static readonly SearchValues<char> OfNumberPair = SearchValues.Create("0123456789:");

    /// <summary>Returns null for any other record.</summary>
    /// <exception cref="FormatException">A part of the record is missing.</exception>
    internal static TransactionEnd? Read(Value value)
    {
        if (value.Struct is not { } end || !end["status"].Is("END"u8))
            return null;
        var id = end["id"].Text ?? throw new FormatException("the END record has no id");
        var tables = new List<TableEvents>();
        foreach (var table in end["data_collections"] is { Kind: DataKind.Array } all ? all.Items : [])
        {
            var name = table.Struct?["data_collection"].Text
                ?? throw new FormatException("an entry of data_collections has no name");
            tables.Add(new TableEvents(name, table.Struct["event_count"].AsInt64));
        }
        return new TransactionEnd(IdOf(id), tables, end["ts_ms"] is { IsNull: false } time ? time.AsInt64 : null);
    }

    /// <summary>PostgreSQL's connector appends each record's own position to the id, so that part is removed.</summary>
    public static string IdOf(string id)
    {
        var colon = id.IndexOf(':');
        var isPairOfNumbers = colon > 0 && colon == id.LastIndexOf(':')
            && !id.AsSpan().ContainsAnyExcept(OfNumberPair);
        return isPairOfNumbers ? id[..colon] : id;
    }
}
