using Millrace.Connect.Io;

namespace Millrace.Connect.Sinks;

/// <summary>
/// The keys that the copy of a table has written, as the target names them, so that all other rows can be deleted
/// afterwards. Those of a large table are in a scratch file. Owned by one task.
/// </summary>
internal sealed class CopiedKeys : IDisposable
{
    private readonly DigestStore _store = new();
    private readonly DigestMap<bool> _digests;

    public CopiedKeys() => _digests = _store.NewMap<bool>();

    public bool IsEmpty => _digests.Count == 0;

    public void Add(ReadOnlySpan<byte> key) => _digests.Set(DigestStore.DigestOf(key));

    /// <summary>Whether the copy lacks a key that the target has.</summary>
    public bool IsExtra(ReadOnlySpan<byte> key) => !_digests.Contains(DigestStore.DigestOf(key));

    public void Dispose()
    {
        _digests.Clear();
        _store.Dispose();
    }
}
