using Millrace.Base;
using Millrace.Core.Model;
using Millrace.Protocol.Records;

namespace Millrace.Core.Log;

/// <content>
/// Encryption at rest. Batches are encrypted on their way into the file and decrypted on their way out, so each replica
/// has its own keys. An empty marker file is durable before the first encrypted batch; a log without it is served
/// without a look at its batches.
/// </content>
internal sealed partial class PartitionLog
{
    public const string EncryptionMarker = "encrypted";

    private const string NoMasterKey = "The topic has encryption.enable=true, and this broker has no master key. "
        + "Set encryption.master.key.file and restart it.";

    private volatile bool _hasEncrypted;
    private Action<MissingKeyException>? _reportKey;

    /// <summary>Returns whole batches as they are to be stored: encrypted, in the buffer, if the topic is.</summary>
    /// <exception cref="MissingKeyException">The node has no master key.</exception>
    internal ReadOnlySpan<byte> Encrypt(ReadOnlySpan<byte> batches, PooledBuffer buffer, Instant now)
    {
        BatchCipher cipher = Settings.Cipher ?? throw new MissingKeyException(NoMasterKey);
        if (!_hasEncrypted)
        {
            _disk.Open($"{_directory}/{EncryptionMarker}").Dispose();
            _disk.FlushDirectory(_directory);
            _hasEncrypted = true;
        }

        buffer.Clear();
        cipher.Encrypt(batches, buffer, now);
        return buffer.Span;
    }

    private LogSlice Decrypted(LogSlice slice) => IsEncrypted
        ? DecryptedSlice.Of(slice, Settings.Cipher, _reportKey ??= ReportKey)
        : slice;

    /// <summary>Logs each different problem once.</summary>
    private void ReportKey(MissingKeyException failure)
    {
        lock (_reported)
        {
            if (!_reported.Add((failure.Message, -1)))
                return;
        }

        _report.Error($"{Partition.As("partition")}: {failure.Message.As("reason")}");
    }

    /// <summary>Whether stored bytes are intact batches with the same offsets and leader epochs as a copy.</summary>
    private static bool IsIntactLike(ReadOnlySpan<byte> present, ReadOnlySpan<byte> copy)
    {
        RecordBatches batches = RecordBatch.Enumerate(present);
        foreach (RecordBatch wanted in RecordBatch.Enumerate(copy))
        {
            if (!batches.MoveNext() || !batches.Current.IsCrcValid || batches.Current.BaseOffset != wanted.BaseOffset
                || batches.Current.PartitionLeaderEpoch != wanted.PartitionLeaderEpoch)
                return false;
        }

        return true;
    }
}
