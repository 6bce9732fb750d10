using Millrace.Admin.Recovery;
using Millrace.Broker.Io.Disk;
using Millrace.Configuration;
using Millrace.Core.Log;
using Millrace.Core.Log.Verification;
using Millrace.Protocol.Encryption;
using Millrace.Protocol.Records;

namespace Millrace.Commands.Clusters;

/// <summary>
/// A data directory whose data keys no master key decrypts. Its node does not start, so the recovery runs on its files.
/// </summary>
internal sealed class LostDataKeys(string directory)
{
    private const int MaxNamesShown = 10;

    private static readonly string[] KeyFiles = [DataKeys.FileName, DataKeys.CopyName];

    /// <summary>Returns null if the master keys decrypt the data keys, or if there are none.</summary>
    /// <exception cref="UsageException">It is not a data directory.</exception>
    public RecoveryStep? Inspect(MasterKeys master)
    {
        if (!File.Exists(Path.Combine(directory, DataDirectory.MetaPropertiesName)))
            throw new UsageException($"--data {directory} has no {DataDirectory.MetaPropertiesName}.");
        try
        {
            DataKeys.Read(new ReadOnlyDisk(directory), master, out _);
            return null;
        }
        catch (MissingKeyException missing)
        {
            var partitions = Directory.GetDirectories(directory).Where(IsEncrypted).Select(Path.GetFileName)
                .Order(StringComparer.Ordinal).ToList();
            var named = string.Join(", ", partitions.Take(MaxNamesShown))
                + (partitions.Count > MaxNamesShown ? $" and {partitions.Count - MaxNamesShown} more" : "");
            var loss = partitions.Count == 0 ? null
                : $"this node's encrypted records of {named}. They stay on disk, and reads of them fail until you trim "
                    + "them with 'millrace topic trim'";
            return new RecoveryStep(
                "master_key_lost", $"{directory}: {missing.Message}",
                "The files of the data keys are renamed to *.N.lost, so that the node starts with new keys.", loss)
            {
                IsExecutable = true,
            };
        }
    }

    /// <exception cref="IOException">The node runs, or a file cannot be renamed.</exception>
    public void MoveAside()
    {
        if (DirectoryLock.IsHeld(directory) == true)
            throw new IOException($"A running node uses {directory}. Stop it, and run this command again.");
        var lockFile = Path.Combine(directory, ".lock");
        using var held =
            File.Exists(lockFile) ? File.Open(lockFile, FileMode.Open, FileAccess.Read, FileShare.None) : null;
        var paths = KeyFiles.Select(name => Path.Combine(directory, name)).ToList();

        // A name that ends in a dash and a number would be taken for a partition's.
        var suffix = Enumerable.Range(1, int.MaxValue).Select(number => $".{number}.lost")
            .First(candidate => !paths.Exists(path => File.Exists(path + candidate)));
        foreach (var path in paths.Where(File.Exists))
            File.Move(path, path + suffix);
    }

    private static bool IsEncrypted(string folder) =>
        LogFileName.TryParseFolder(Path.GetFileName(folder), out _)
        && Directory.EnumerateFiles(folder, "*.log").Any(HasEncryptedBatch);

    private static bool HasEncryptedBatch(string segment)
    {
        using var file = File.OpenHandle(segment, share: FileShare.ReadWrite);
        var header = new byte[RecordBatch.HeaderSize];
        for (var at = 0L; RandomAccess.Read(file, header, at) == header.Length;)
        {
            var batch = RecordBatch.FromHeader(header);
            if (batch.SizeInBytes < header.Length)
                return false;
            if (EncryptedBatch.Is(batch))
                return true;
            at += batch.SizeInBytes;
        }

        return false;
    }
}
