using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>
/// Computes window functions over a partition's rows in order. A partition's state is an array of slots. A row's
/// inputs are its first sort key and then the inputs of the calls.
/// </summary>
internal interface IFrames
{
    int Width { get; }

    /// <summary>Describes the slots of a partition's state.</summary>
    IEnumerable<string> Slots { get; }

    /// <summary>Precedes the rows that have equal sort keys.</summary>
    void BeginPeers(Datum[] state, ReadOnlySpan<byte> partition);

    /// <summary>Takes the next row of the partition.</summary>
    void Add(Datum[] state, ReadOnlySpan<byte> partition, ReadOnlySpan<Datum> inputs, long copies);

    /// <summary>
    /// Writes the results for the next row, whose frame has been added. Returns the error if one is out of range.
    /// </summary>
    SqlException? Next(Datum[] state, ReadOnlySpan<byte> partition, ReadOnlySpan<Datum> inputs, Span<Datum> results);

    void Forget(ReadOnlySpan<byte> partition);
}
