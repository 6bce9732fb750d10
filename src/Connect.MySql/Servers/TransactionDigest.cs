using System.IO.Hashing;
using Millrace.Connect.MySql.Binlog;

namespace Millrace.Connect.MySql.Servers;

/// <summary>
/// Computes the mark of a stream's current transaction. Positions store the result, so the choice of bytes must stay.
/// </summary>
internal sealed class TransactionDigest
{
    /// <summary>Bounds what a check must read again.</summary>
    private const int MaxBytes = 64 * 1024;

    private readonly XxHash32 _hash = new();
    private string? _file;
    private long _start;
    private int _length;

    /// <summary>Null before the first transaction, and beyond 4 GiB, where the server cannot start a stream.</summary>
    public TransactionMark? Mark => _file is null || _start > uint.MaxValue ? null
        : new(_file, (uint)_start, (uint)_length, _hash.GetCurrentHashAsUInt32());

    public void Add(BinlogEvent next)
    {
        if (next.Kind == EventKind.Gtid)
        {
            (_file, _start, _length) = (next.File, next.Start, 0);
            _hash.Reset();
        }

        // A compressed transaction can only be read whole. Its Gtid event has the commit time in microseconds.
        if (next.IsCompressed || next.Kind is not (EventKind.Gtid or EventKind.Query or EventKind.TableMap
            or EventKind.Rows or EventKind.Xid))
            return;
        var bytes = next.Bytes.Span[..Math.Min(next.Bytes.Length, MaxBytes - _length)];
        _hash.Append(bytes);
        _length += bytes.Length;
    }
}
