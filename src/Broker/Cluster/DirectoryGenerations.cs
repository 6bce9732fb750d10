using System.Globalization;
using Millrace.Base;
using Millrace.Broker.Partitions;
using Millrace.Core.Log;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster;

/// <summary>
/// Detects a data directory that was replaced by an older copy of itself. Each start and shutdown gives the online
/// directories a new generation, and each directory has a file with lines of "ID GENERATION" for itself and the others.
/// 1. A file names another directory's generation only after that directory has stored it. A crash, a full disk or an
/// absence therefore never makes a directory look outdated.
/// 2. An outdated directory stays so until <see cref="Advance"/>, which must follow the node's registration.
/// </summary>
internal sealed class DirectoryGenerations
{
    public const string FileName = "log-dirs.generations";

    private readonly IReadOnlyList<LogDir> _directories;
    private readonly Dictionary<LogDir, long> _own = [];
    private readonly Dictionary<Uuid, long> _expected = []; // according to the other directories

    /// <summary>Reads the files. The directories must have their ids.</summary>
    /// <exception cref="IOException">The directory with the metadata cannot be read.</exception>
    public DirectoryGenerations(IReadOnlyList<LogDir> directories)
    {
        _directories = directories;
        foreach (var dir in directories)
            dir.Guard(() => Read(dir));
        Outdated = [.. Online.Where(dir => _own.GetValueOrDefault(dir) < _expected.GetValueOrDefault(dir.Id))];
    }

    /// <summary>The directories that were older at the start than another directory remembers.</summary>
    public IReadOnlyList<LogDir> Outdated { get; }

    private IEnumerable<LogDir> Online => _directories.Where(dir => !dir.IsOffline);

    /// <summary>Logs the outdated directories.</summary>
    /// <param name="isSingleNode">A single node cannot copy the missing records, so the operator must give them up.
    /// </param>
    /// <exception cref="IOException">The single node must not start; the message has the remedy.</exception>
    public void Report(bool isSingleNode, Action<Notice> log)
    {
        if (isSingleNode && Outdated.FirstOrDefault(_own.ContainsKey) is { } refused)
        {
            throw new IOException($"The data directory {refused.Path} is an outdated copy: this node has run with a "
                + "newer one. Mount the current disk, or restore all directories from one backup. To use this copy "
                + $"and give up the newer records, delete {refused.Path}/{FileName}.");
        }

        foreach (var dir in Outdated)
        {
            log($"The data directory {dir.Path.As("directory")} is an outdated copy: this node has run with a newer "
                + $"one. The records that it lacks are lost unless another replica has them.");
        }
    }

    /// <summary>Stores a new generation in each online directory that can be written.</summary>
    public void Advance()
    {
        var next = _own.Values.Concat(_expected.Values).DefaultIfEmpty().Max() + 1;
        var stored = Online.Where(dir => TryWrite(dir, next)).ToList();
        foreach (var dir in stored)
            _expected[dir.Id] = next;
        if (stored.Count > 1)
            stored.ForEach(dir => TryWrite(dir, next));
    }

    private void Read(LogDir dir)
    {
        foreach (var line in dir.Disk.Exists(FileName) ? DiskFiles.ReadLines(dir.Disk, FileName) : [])
        {
            if (line.Split(' ') is not [var name, var number] || !Uuid.TryParse(name, out var id)
                || !long.TryParse(number, CultureInfo.InvariantCulture, out var generation))
                continue;
            if (id == dir.Id)
                _own[dir] = generation;
            else
                _expected[id] = Math.Max(generation, _expected.GetValueOrDefault(id));
        }
    }

    private bool TryWrite(LogDir dir, long generation)
    {
        var entries = new Dictionary<Uuid, long>(_expected) { [dir.Id] = generation };
        try
        {
            DiskFiles.WriteAtomically(
                dir.Disk, FileName, string.Concat(entries.Select(it => $"{it.Key} {it.Value}\n")));
            return true;
        }
        catch (IOException)
        {
            return false; // A node must start on a full disk too, and a failed write takes the directory offline.
        }
    }
}
