using Millrace.Protocol.Records;

namespace Millrace.Streams.Inputs;

/// <summary>
/// The header by which INSERT exempts a row from the limit of <see cref="FutureTimes"/>. It is part of the record, so a
/// replay has the same watermark.
/// </summary>
internal static class GivenTimes
{
    private const string Name = "__millrace.given.time";

    private static readonly byte[] NameBytes = System.Text.Encoding.UTF8.GetBytes(Name);

    /// <summary>The encoded headers of such a record, which are this one alone.</summary>
    public static byte[] Header { get; } = Encode();

    public static bool AreIn(in Record record)
    {
        foreach (var header in record.Headers)
        {
            if (header.Key.SequenceEqual(NameBytes))
                return true;
        }
        return false;
    }

    private static byte[] Encode()
    {
        List<KeyValuePair<string, byte[]?>> headers = [new(Name, [.. "true"u8])];
        using var encoded = RecordBatchBuilder.Encode(headers);
        return encoded.Span.ToArray();
    }
}
