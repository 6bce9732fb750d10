using System.Buffers.Binary;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol.Records;

namespace Millrace.Broker.Cluster;

/// <summary>
/// Distinguishes a torn tail of the metadata log, which a crash leaves and recovery truncates, from corruption before
/// valid records. Each append is flushed before the next, so everything before a valid batch was committed and must not
/// be lost.
/// </summary>
internal static class MetadataLogCheck
{
    private const int MagicAt = 16;
    private const int LengthAt = 8;

    /// <summary>Returns the end offset of the valid records; 0 if there are none.</summary>
    /// <exception cref="IOException">Valid records follow a corrupt range.</exception>
    public static Offset ValidEnd(IDisk disk)
    {
        var files = disk.List(MetadataFiles.Folder).Where(name => name.EndsWith(".log", StringComparison.Ordinal))
            .Order(StringComparer.Ordinal).Select(name => $"{MetadataFiles.Folder}/{name}").ToList();
        var next = 0L;
        foreach (var file in files)
        {
            var bytes = DiskFiles.ReadAll(disk, file);
            var valid = ValidBytes(bytes, ref next);
            if (valid < bytes.Length && (file != files[^1] || HasValidBatch(bytes.AsSpan(valid), next)))
            {
                throw new IOException(
                    $"{file} is damaged at position {valid}, offset {next}, and the valid records after that "
                    + $"would be lost. {Remedies.ForMetadata}");
            }
        }

        return new Offset(next);
    }

    private static int ValidBytes(ReadOnlySpan<byte> bytes, ref long next)
    {
        var valid = 0;
        foreach (var batch in RecordBatch.Enumerate(bytes))
        {
            if (!batch.IsCrcValid || batch.BaseOffset < next)
                break;
            valid += batch.SizeInBytes;
            next = batch.LastOffset + 1;
        }

        return valid;
    }

    private static bool HasValidBatch(ReadOnlySpan<byte> bytes, long next)
    {
        for (var at = 0; at <= bytes.Length - RecordBatch.HeaderSize; at++)
        {
            var rest = bytes[at..];
            if (rest[MagicAt] == 2 && BinaryPrimitives.ReadInt64BigEndian(rest) >= next
                && BinaryPrimitives.ReadInt32BigEndian(rest[LengthAt..]) is var length
                && length >= RecordBatch.HeaderSize - RecordBatch.Overhead
                && length <= rest.Length - RecordBatch.Overhead
                && RecordBatch.TryRead(rest, out var batch) == RecordBatchError.None && batch.IsCrcValid)
                return true;
        }

        return false;
    }
}
