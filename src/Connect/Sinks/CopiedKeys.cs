using System.Buffers.Binary;
using System.Security.Cryptography;
using Millrace.Base;

namespace Millrace.Connect.Sinks;

/// <summary>
/// The keys that the copy of a table has written, as the target names them, so that all other rows can be deleted
/// afterwards. A key takes 8 bytes. Owned by one task.
/// </summary>
/// <param name="progress">Called now and then while the target's keys are checked.</param>
internal sealed class CopiedKeys(Action progress)
{
    private const int KeysPerReport = 1000;

    private readonly List<ulong> _digests = [];
    private long _checked;

    public bool IsEmpty => _digests.Count == 0;

    /// <summary>How often <see cref="IsExtra"/> has returned true.</summary>
    public long Extra { get; private set; }

    public void Add(ReadOnlySpan<byte> key)
    {
        Invariant.That(_checked == 0);
        _digests.Add(DigestOf(key));
    }

    /// <summary>After the last <see cref="Add"/>: whether the copy lacks a key that the target has.</summary>
    public bool IsExtra(ReadOnlySpan<byte> key)
    {
        if (_checked == 0)
            _digests.Sort();
        if (++_checked % KeysPerReport == 0)
            progress();
        var isExtra = _digests.BinarySearch(DigestOf(key)) < 0;
        Extra += isExtra ? 1 : 0;
        return isExtra;
    }

    private static ulong DigestOf(ReadOnlySpan<byte> key)
    {
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(key, hash);
        return BinaryPrimitives.ReadUInt64LittleEndian(hash);
    }
}
