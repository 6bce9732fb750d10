using System.Text.Json.Nodes;
using Millrace.Broker.Partitions;
using Millrace.Core.Tiering;
using Millrace.Protocol.Records;
using Millrace.Shared.Simulated;

namespace Millrace.Simulation.Tiering;

/// <summary>What the newest manifest of a partition says.</summary>
/// <param name="Keys">The objects that it names, directly or through its pages.</param>
internal sealed record Stored(string Key, int Epoch, long End, long CleanedTo, HashSet<string> Keys);

/// <summary>
/// The objects of a simulated store. It reads manifests without the product's code, and checks each change.
/// 1. No object is overwritten.
/// 2. A partition's newest manifest never goes back to an earlier leader or end.
/// 3. Everything that it names exists.
/// </summary>
internal sealed class Bucket(World world)
{
    private readonly Dictionary<string, Stored> _newest = [];
    private readonly HashSet<string> _everNamed = [];

    public MemoryRemoteStore Memory { get; init; } = new();

    /// <summary>False where the rules do not hold, because a restore cuts partitions.</summary>
    public bool IsChecked { get; init; } = true;

    /// <summary>Called with the key of a leader's last manifest when its successor commits.</summary>
    public Action<string>? OnSuperseded { get; set; }

    public Stored? Of(Partition replica) => _newest.GetValueOrDefault(FolderOf(replica));

    public bool WasNeverNamed(string key) => !_everNamed.Contains(key) && !IsManifest(key);

    public IEnumerable<string> Orphans(Partition replica)
    {
        var (folder, named) = (FolderOf(replica) + "data/", Of(replica)?.Keys ?? []);
        return Memory.Objects.Keys.Where(key => key.StartsWith(folder, StringComparison.Ordinal)).Except(named);
    }

    /// <summary>The checksum of each batch that a manifest has ever named, by folder and base offset.</summary>
    public Dictionary<(string Folder, long Offset), uint> Batches { get; } = [];

    public static string FolderOf(Partition replica) => new RemoteKeys(replica.TopicId, replica.Id.Partition).Folder;

    public RemoteFailure? Create(string key, byte[] bytes)
    {
        if (!Memory.Objects.ContainsKey(key))
            return Write(key, bytes);
        world.Sometimes.Count(Rare.CommitRefused);
        return new RemoteFailure(RemoteError.AlreadyExists, $"{key} exists");
    }

    public RemoteFailure? Write(string key, byte[] bytes)
    {
        if (!IsChecked)
        {
            Memory.Objects[key] = bytes;
            return null;
        }

        if (!Memory.Objects.TryAdd(key, bytes))
            world.Fail($"an object is overwritten: {key}");
        var before = _newest.GetValueOrDefault(FolderOf(key));
        if (IsManifest(key) && !MayBeDeleted(key) && (before is null || string.CompareOrdinal(key, before.Key) < 0))
            Commit(key, before);
        return null;
    }

    public RemoteFailure? Delete(string key)
    {
        if (!Memory.Objects.Remove(key) || !IsChecked)
            return null;
        if (MayBeDeleted(key))
            world.Sometimes.Count(Rare.RemoteTopicDeleted);
        else if (_newest.GetValueOrDefault(FolderOf(key))?.Keys.Contains(key) == true)
            world.Fail($"an object that is in use is deleted: {key}");
        else if (WasNeverNamed(key))
            world.Sometimes.Count(Rare.OrphanRemoved);
        return null;
    }

    private static bool IsManifest(string key) => key.Contains("/manifest/", StringComparison.Ordinal);

    private static string FolderOf(string key) => RemoteKeys.Parse(key)!.Value.Folder;

    private bool MayBeDeleted(string key) =>
        world.Ledger.Find(RemoteKeys.Parse(key)!.Value.TopicId) is { MayBeGone: true };

    private void Commit(string key, Stored? before)
    {
        var (folder, manifest) = (FolderOf(key), Parse(key));
        var now = _newest[folder] = new Stored(
            key, (int)manifest["LeaderEpoch"]!, (long)manifest["EndOffset"]!, (long)manifest["CleanedTo"]!, [key]);
        world.Trace.Line($"bucket: {manifest["Topic"]}-{key.Split('/')[2]} has {manifest["StartOffset"]} to {now.End} "
            + $"in epoch {now.Epoch}, version {manifest["Version"]}");
        if (now.Epoch < before?.Epoch || now.End < before?.End)
            world.Fail($"the store goes back from {before} to {now}");
        var next = (long)manifest["StartOffset"]!;
        var paged = manifest["Pages"]!.AsArray().SelectMany(page => Parse(Name(page!["Name"])).AsArray());
        foreach (var segment in paged.Concat(manifest["Segments"]!.AsArray()))
        {
            if ((long)segment!["BaseOffset"]! > next || (long)segment["EndOffset"]! <= next)
                world.Fail($"the segments of {key} do not continue at offset {next}");
            next = (long)segment["EndOffset"]!;
            Name(segment["IndexName"]);
            Name(segment["Name"]);
        }

        if (next != now.End)
            world.Fail($"the segments of {key} end at offset {next}");
        if (now.Epoch > before?.Epoch)
            OnSuperseded?.Invoke(before.Key);

        string Name(JsonNode? name)
        {
            var named = $"{folder}data/{name}";
            now.Keys.Add(named);
            if (before?.Keys.Contains(named) != true)
                OnNamed(folder, named);
            return named;
        }
    }

    private void OnNamed(string folder, string key)
    {
        _everNamed.Add(key);
        if (!Memory.Objects.TryGetValue(key, out var bytes))
            world.Fail($"an object that is in use is deleted, or was never written: {key}");
        if (!key.EndsWith(".log", StringComparison.Ordinal))
            return;
        foreach (var batch in RecordBatch.Enumerate(bytes))
            Batches.TryAdd((folder, batch.BaseOffset), batch.Crc);
    }

    private JsonNode Parse(string key)
    {
        var bytes = Memory.Objects[key].AsSpan();
        return JsonNode.Parse(bytes[bytes.IndexOf((byte)'\n')..])!;
    }
}
