namespace Millrace.Client.Consuming;

/// <summary>A key or value whose first bytes may be shared with other records, as a repeated schema is.</summary>
/// <param name="Own">The bytes after the prefix; null for a null key or value.</param>
public readonly record struct RecordBytes(byte[]? Own, byte[]? Prefix = null)
{
    public int Length => OwnLength + (Prefix?.Length ?? 0);

    public int OwnLength => Own?.Length ?? 0;

    /// <summary>All bytes, which are copied if there is a prefix.</summary>
    public byte[]? Whole() => Prefix is null ? Own : [.. Prefix, .. Own!];
}
