using Millrace.Protocol.Records;

namespace Millrace.Connect.Sources;

/// <summary>A record's headers in wire format, cached because consecutive records usually share them.</summary>
internal sealed class EncodedHeaders
{
    private IReadOnlyList<KeyValuePair<string, byte[]?>>? _from;

    public int Count { get; private set; }

    public byte[] Bytes { get => Count == 0 ? [] : field; private set; } = [];

    /// <summary>Switches to the next record's headers, encoding them only if they are a different object.</summary>
    public void Set(IReadOnlyList<KeyValuePair<string, byte[]?>>? headers)
    {
        Count = headers?.Count ?? 0;
        if (Count == 0 || ReferenceEquals(headers, _from))
            return;
        _from = headers;
        using var encoded = RecordBatchBuilder.Encode(headers!);
        Bytes = encoded.Span.ToArray();
    }
}
