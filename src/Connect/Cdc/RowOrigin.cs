using Millrace.Schemas.Serdes;

namespace Millrace.Connect.Cdc;

/// <summary>
/// The stored form of what an event says about its change's place, and of what a transaction's boundaries say. Numbers
/// are varints, so that neighbouring changes differ in few bytes. Pure.
/// </summary>
internal static class RowOrigin
{
    /// <summary>Writes the present time, and then the place that <see cref="ReadPlace"/> reads.</summary>
    public static void Write(in SourcePosition position, ISourceBlock source, WireOutput output)
    {
        output.Varint((ulong)(DateTime.UtcNow - DateTime.UnixEpoch).Ticks);
        output.Zigzag(position.TotalOrder);
        output.Zigzag(position.CollectionOrder);
        output.Zigzag(position.CommitMicros);
        output.Text(position.Snapshot);
        source.Save(output);
        output.Text(position.Transaction);
    }

    /// <summary>Returns the position, and gives the source block the fields that it had there.</summary>
    public static SourcePosition ReadPlace(ReadOnlyMemory<byte> place, ISourceBlock source)
    {
        var input = new PayloadReader(place);
        var position = new SourcePosition
        {
            TotalOrder = input.Zigzag(),
            CollectionOrder = input.Zigzag(),
            CommitMicros = input.Zigzag(),
            Snapshot = input.Text(),
        };
        source.Restore(input);
        position.Transaction = input.Text();
        return position;
    }

    /// <summary>Reads only the commit's time from a place.</summary>
    public static long CommitMicrosOf(ReadOnlyMemory<byte> place)
    {
        var input = new PayloadReader(place);
        input.Zigzag(); // TotalOrder
        input.Zigzag(); // CollectionOrder
        return input.Zigzag();
    }

    /// <param name="counts">The events of each table in a transaction that ends; null for one that begins.</param>
    public static void WriteBoundary(in SourcePosition position, Dictionary<string, long>? counts, WireOutput output)
    {
        output.Zigzag(position.CommitMicros);
        output.Text(position.Transaction);
        if (counts is null)
            return;
        foreach (var (table, count) in counts)
        {
            output.Text(table);
            output.Zigzag(count);
        }
    }

    public static (SourcePosition Position, Dictionary<string, long> Counts) ReadBoundary(byte[] content)
    {
        var input = new PayloadReader(content);
        var position = new SourcePosition { CommitMicros = input.Zigzag(), Transaction = input.Text() };
        var counts = new Dictionary<string, long>();
        while (!input.IsAtEnd)
            counts[input.Text() ?? ""] = input.Zigzag();
        return (position, counts);
    }
}
