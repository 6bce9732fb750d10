using Millrace.Protocol.Records;

namespace Millrace.Connect.Sources;

/// <summary>
/// Records of one topic, encoded directly in wire format and sent as one batch if the topic has one partition. Has the
/// same owner as its <see cref="TransactionPart"/>.
/// </summary>
internal sealed class TopicBatch(CompressionType compression) : IDisposable
{
    public const int Capacity = 1 << 20;
    private readonly EncodedHeaders _headers = new();
    private readonly long _timestamp = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>The topic of every record in the batch.</summary>
    public string Topic { get; private set; } = "";

    /// <summary>Whether the last record has a key.</summary>
    public bool HasKeys { get; private set; }

    public RecordBatchBuilder Records { get; private set; } = new(Capacity) { Compression = compression };

    /// <param name="record">The record, which is copied. Its key determines the partition.</param>
    public void Add(in SourceRecord record)
    {
        Topic = record.Topic;
        HasKeys = record.Key.Array is not null;
        Records.Append(record.Encoded(_headers, Records.Count, _timestamp));
    }

    /// <summary>Hands the records over to the caller, and leaves the batch empty.</summary>
    public RecordBatchBuilder Take()
    {
        var taken = Records;
        Records = new RecordBatchBuilder { Compression = compression };
        return taken;
    }

    public void Dispose() => Records.Dispose();
}
