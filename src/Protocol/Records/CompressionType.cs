namespace Millrace.Protocol.Records;

/// <summary>Bits 0 to 2 of a batch's attributes.</summary>
public enum CompressionType
{
    None = 0,
    Gzip = 1,
    Snappy = 2,
    Lz4 = 3,
    Zstd = 4,
}

/// <summary>Bit 3 of a batch's attributes: whether the producer or the broker set the timestamps.</summary>
public enum TimestampType
{
    CreateTime = 0,
    LogAppendTime = 1,
}
