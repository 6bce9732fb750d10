using System.Text;

namespace Millrace.Connect.MySql.Sessions;

/// <summary>A column of a query's result, as the server describes it.</summary>
/// <param name="Name">The column's alias.</param>
/// <param name="Collation">The collation of its values.</param>
/// <param name="Length">The longest value in bytes.</param>
/// <param name="Type">The protocol's number of its type.</param>
internal sealed record ResultColumn(string Name, int Collation, uint Length, byte Type)
{
    public static ResultColumn Parse(ReadOnlySpan<byte> message)
    {
        var reader = new ByteReader(message);
        for (var i = 0; i < 4; i++) // the catalog, the database, the table's alias and its name
            reader.PackedBytes();
        var name = Encoding.UTF8.GetString(reader.PackedBytes());
        reader.PackedBytes(); // the name without the alias
        reader.Packed(); // the size of the remaining fields
        return new ResultColumn(name, reader.UInt16(), reader.UInt32(), reader.Byte());
    }
}
