using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Postgres.Tables;
using Millrace.Protocol.Records;

namespace Millrace.Connect.Postgres.Copying;

/// <summary>
/// One read of a range, which continues in the same snapshot after it has given way to a migration. Owned by one task.
/// Invariant: the caller gets each row exactly once, or an exception.
/// </summary>
internal sealed class ResumedRead(ViewReader reader, LockWatch locks, TableRead read, string query)
{
    private const int MaxAttemptsPerBlock = 10;

    /// <summary>The view's interruptions when the running COPY began; null if none runs.</summary>
    private int? _interruptions;
    private long _blocks;
    private uint _checksum;

    /// <inheritdoc cref="ViewReader.NextAsync"/>
    public async Task<Memory<byte>> NextAsync(CancellationToken cancellation)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                var block = await (_interruptions is null ? BeginAsync(cancellation) : reader.NextAsync(cancellation));
                _checksum = Crc32C.Append(_checksum, block.Span);
                _blocks++;
                return block;
            }
            catch (Exception e) when (e is PostgresServerException or IOException
                && locks.Interruptions != _interruptions && attempt < MaxAttemptsPerBlock)
            {
                _interruptions = null;
                await reader.DisposeAsync();
            }
        }
    }

    /// <summary>Returns the first block that the caller has not had.</summary>
    private async Task<Memory<byte>> BeginAsync(CancellationToken cancellation)
    {
        _interruptions = locks.Interruptions;
        var block = await reader.CopyAsync(read, query, cancellation);
        var (skipped, checksum) = (0L, 0u);
        for (; skipped < _blocks && !block.IsEmpty; skipped++)
        {
            checksum = Crc32C.Append(checksum, block.Span);
            block = await reader.NextAsync(cancellation);
        }
        return skipped == _blocks && checksum == _checksum ? block : throw ViewCatalog.Changed(read.Table.FullName);
    }
}
