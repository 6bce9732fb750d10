using System.Text;
using Millrace.Protocol.Records;

namespace Millrace.Client.Consuming;

/// <summary>Returns bytes with which a key or value begins and others are likely to; null if it knows none.</summary>
public delegate byte[]? PrefixFinder(ReadOnlySpan<byte> bytes);

/// <summary>
/// Copies records out of their batches. What a record repeats of the previous one is shared and not copied: its
/// headers, and the prefixes of its key and value. Owned by one thread at a time.
/// </summary>
public sealed class RecordCopier(PrefixFinder? ofKeys = null, PrefixFinder? ofValues = null)
{
    private byte[]? _keyPrefix;
    private byte[]? _valuePrefix;
    private byte[] _headerBytes = [];
    private List<KeyValuePair<string, byte[]?>> _headers = [];

    internal ReadRecord Copy(int partition, in Record record) =>
        new(partition, record.Offset, Timestamps.Of(record.Timestamp), null, null, HeadersOf(record))
        {
            KeyBytes = record.HasKey ? Copy(record.Key, ref _keyPrefix, ofKeys) : default,
            ValueBytes = record.HasValue ? Copy(record.Value, ref _valuePrefix, ofValues) : default,
        };

    private static RecordBytes Copy(ReadOnlySpan<byte> bytes, ref byte[]? prefix, PrefixFinder? find)
    {
        if (prefix is null || !bytes.StartsWith(prefix))
            prefix = find?.Invoke(bytes);
        return new RecordBytes(bytes[(prefix?.Length ?? 0)..].ToArray(), prefix);
    }

    private List<KeyValuePair<string, byte[]?>> HeadersOf(in Record record)
    {
        if (record.HeaderBytes.SequenceEqual(_headerBytes))
            return _headers;
        _headerBytes = record.HeaderBytes.ToArray();
        _headers = new(record.HeaderCount);
        foreach (var header in record.Headers)
            _headers.Add(new(Encoding.UTF8.GetString(header.Key), header.HasValue ? header.Value.ToArray() : null));
        return _headers;
    }
}
