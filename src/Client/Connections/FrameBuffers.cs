namespace Millrace.Client.Connections;

/// <summary>
/// Two arrays that take a connection's large responses in turn, so that a reader who is behind causes no garbage
/// collections. A response is overwritten by the second one after it. Owned by one connection.
/// </summary>
internal sealed class FrameBuffers
{
    /// <summary>A smaller response shows that the reader has caught up, and frees the arrays.</summary>
    private const int MinBytes = 128 << 10;

    private byte[] _newer = [];
    private byte[] _older = [];

    public Memory<byte> Take(int length)
    {
        if (length < MinBytes)
        {
            _newer = [];
            _older = [];
            return GC.AllocateUninitializedArray<byte>(length);
        }
        var reused = _older.Length >= length ? _older : GC.AllocateUninitializedArray<byte>(length + (length / 8));
        _older = _newer;
        _newer = reused;
        return reused.AsMemory(0, length);
    }
}
