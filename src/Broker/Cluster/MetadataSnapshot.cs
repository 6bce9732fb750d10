using System.Globalization;
using Millrace.Base;
using Millrace.Core.Log;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster;

/// <summary>Identifies a snapshot by the log offset that it ends before and by its leader epoch.</summary>
internal readonly record struct SnapshotId(Offset EndOffset, LeaderEpoch Epoch) : IComparable<SnapshotId>
{
    public const string Suffix = ".checkpoint";

    private const int OffsetDigits = 20;

    /// <summary>The snapshot of a new cluster, which holds its initial records.</summary>
    public static readonly SnapshotId Bootstrap = new(Offset.Zero, LeaderEpoch.Zero);

    public string Path => $"{MetadataFiles.Folder}/{EndOffset.Value:D20}-{Epoch.Value:D10}{Suffix}";

    /// <summary>Parses a file name. Returns false if it is not that of a snapshot.</summary>
    public static bool TryParse(string name, out SnapshotId id)
    {
        id = default;
        if (!name.EndsWith(Suffix, StringComparison.Ordinal)
            || name.Length != OffsetDigits + 1 + 10 + Suffix.Length
            || !long.TryParse(
                name.AsSpan(0, OffsetDigits), NumberStyles.None, CultureInfo.InvariantCulture, out var offset)
            || !int.TryParse(
                name.AsSpan(OffsetDigits + 1, 10), NumberStyles.None, CultureInfo.InvariantCulture, out var epoch))
            return false;
        id = new SnapshotId(new Offset(offset), new LeaderEpoch(epoch));
        return true;
    }

    public int CompareTo(SnapshotId other) =>
        (EndOffset, Epoch.Value).CompareTo((other.EndOffset, other.Epoch.Value));
}

/// <summary>
/// A metadata snapshot (KIP-630): a file of batches with offsets from 0, holding a header, the image's records and a
/// footer. The file gets its final name only after it is completely flushed.
/// </summary>
internal static class MetadataSnapshot
{
    private const string Unfinished = ".part";
    private const int RecordsPerBatch = 1000;

    /// <summary>Reads a snapshot. Returns null if the file is incomplete or corrupt.</summary>
    public static LoadedMetadata? TryParse(byte[] bytes, bool keepsRecords = true)
    {
        var loaded = new LoadedMetadata();
        var batches = RecordBatch.Enumerate(bytes);
        while (batches.MoveNext())
        {
            if (!loaded.TryAdd(batches.Current))
                return null;
            if (!keepsRecords)
                loaded.Records.Clear();
        }

        return loaded.IsWhole && batches.Rest.IsEmpty ? loaded : null;
    }

    public static bool IsValid(byte[] bytes) => TryParse(bytes, keepsRecords: false) is not null;

    /// <summary>Parses a valid snapshot one batch at a time, so that its records are never all in memory.</summary>
    public static IEnumerable<IMessage> Records(byte[] bytes)
    {
        var loaded = new LoadedMetadata();
        for (var position = 0; position < bytes.Length;)
        {
            RecordBatch.TryRead(bytes.AsSpan(position), out var batch);
            position += batch.SizeInBytes;
            var isValid = loaded.TryAdd(batch);
            Invariant.That(isValid);
            foreach (var record in loaded.TakeRecords())
                yield return record;
        }
    }

    /// <summary>Returns the bytes of a snapshot's file.</summary>
    public static byte[] Encode(SnapshotId id, IEnumerable<IMessage> records, LoadedMetadata quorum, Instant now)
    {
        using var file = new MemoryStream();
        var output = new Output(file, id.Epoch);
        output.Write(control: true, batch =>
        {
            var header = new SnapshotHeaderRecord { LastContainedLogTimestamp = quorum.LastTimestamp };
            ControlRecord.Append(batch, now.Milliseconds, ControlRecordType.SnapshotHeader, header);
            if (quorum.KRaftVersion == 0 || quorum.Voters is not { } voters)
                return;
            var version = new KRaftVersionRecord { KRaftVersion = quorum.KRaftVersion };
            ControlRecord.Append(batch, now.Milliseconds, ControlRecordType.KRaftVersion, version);
            ControlRecord.Append(batch, now.Milliseconds, ControlRecordType.KRaftVoters, voters);
        });
        foreach (var chunk in records.Chunk(RecordsPerBatch))
            output.Write(control: false, batch => MetadataFiles.Fill(batch, chunk, now));
        output.Write(control: true, batch => ControlRecord.Append(
            batch, now.Milliseconds, ControlRecordType.SnapshotFooter, new SnapshotFooterRecord()));
        return file.ToArray();
    }

    /// <exception cref="IOException">The write failed; the previous snapshot remains valid.</exception>
    public static void Write(
        IDisk disk, SnapshotId id, IEnumerable<IMessage> records, LoadedMetadata quorum, Instant now) =>
        Write(disk, id, Encode(id, records, quorum, now));

    /// <exception cref="IOException">The write failed; the previous snapshot remains valid.</exception>
    public static void Write(IDisk disk, SnapshotId id, byte[] bytes)
    {
        var temporary = id.Path + Unfinished;
        using (var file = DiskFiles.Replace(disk, temporary, bytes))
            file.Flush();
        disk.Rename(temporary, id.Path);
        disk.FlushDirectory(MetadataFiles.Folder);
    }

    /// <summary>Lists the snapshots, oldest first, and deletes unfinished ones.</summary>
    public static List<SnapshotId> Find(IDisk disk)
    {
        var found = new List<SnapshotId>();
        foreach (var name in disk.List(MetadataFiles.Folder))
        {
            if (SnapshotId.TryParse(name, out var id))
                found.Add(id);
            else if (name.Contains(SnapshotId.Suffix, StringComparison.Ordinal)
                && (name.EndsWith(Unfinished, StringComparison.Ordinal)
                    || name.EndsWith(".deleted", StringComparison.Ordinal)))
                disk.Delete($"{MetadataFiles.Folder}/{name}");
        }

        found.Sort();
        return found;
    }

    /// <summary>Writes batches sequentially to a file.</summary>
    private sealed class Output(Stream file, LeaderEpoch epoch)
    {
        private long _offset;

        public void Write(bool control, Action<RecordBatchBuilder> fill)
        {
            using var batch = new RecordBatchBuilder
            {
                BaseOffset = _offset,
                PartitionLeaderEpoch = epoch.Value,
                IsControl = control,
            };
            fill(batch);
            file.Write(batch.Build());
            _offset += batch.Count;
        }
    }
}
