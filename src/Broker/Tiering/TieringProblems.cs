using Millrace.Base;
using Millrace.Broker.Partitions;
using Millrace.Core.Model;
using Millrace.Core.Tiering;

namespace Millrace.Broker.Tiering;

/// <summary>The store and a leader's log do not fit together, so neither may be changed.</summary>
internal sealed class RemoteConflictException(string message, string remedy) : IOException(message)
{
    public string Remedy => remedy;
}

/// <summary>Reports and resolves the problems of a node's tiered partitions. Owned by the tiering loop.</summary>
internal sealed class TieringProblems(string url, Action<Notice> log)
{
    private const string Failing = "remote_storage_failing";
    private const string Damaged = "remote_log_damaged";
    private const string Conflict = "remote_log_conflict";
    private const string Missing = "remote_storage_missing";
    private const int MaxDamagedRanges = 100; // of one partition

    private readonly HashSet<Partition> _failing = [];
    private readonly HashSet<Partition> _conflicting = [];
    private readonly Dictionary<Partition, List<RemoteDamageException>> _damaged = [];
    private Partition? _named; // the failing partition that the one problem for all of them names

    /// <summary>How many missing or corrupt objects were met. Thread-safe.</summary>
    public long DamagedObjects { get; private set; }

    /// <summary>The problem of a node that has a tiered topic and no store.</summary>
    public static Problem NoStore => new(
        Missing, ProblemSeverity.Error,
        "A topic has remote.storage.enable=true, and this node has no remote storage. Its older records cannot be "
        + "read here, and its local log grows without limit.",
        "Set remote.log.storage.system.enable=true and remote.log.storage.url, and restart the node.");

    public void OnFailure(Partition replica, IOException failure)
    {
        if (failure is RemoteConflictException conflict)
        {
            _conflicting.Add(replica);
            var text = $"{replica.Id} is not uploaded to {url}, and keeps its local log: {conflict.Message}.";
            log.Report(new(Conflict, ProblemSeverity.Error, text, conflict.Remedy) { Subject = $"{replica.Id}" });
            return;
        }

        _failing.Add(replica);
        if (_named is not null && _failing.Contains(_named))
            return;
        _named = replica;
        log.Report(new Problem(
            Failing, ProblemSeverity.Error,
            $"Tiered storage at {url} fails for {replica.Id}: {failure.Message.TrimEnd('.')}. Local records are kept "
            + "until they are uploaded, so the disk may fill up.",
            "Check the store, its credentials and the network. The node retries by itself."));
    }

    public void OnSuccess(Partition replica)
    {
        Resolve(replica, damage => damage.End == Offset.None); // that of a manifest
        if (_conflicting.Remove(replica))
            log.Resolve(Conflict, $"{replica.Id}");
        if (!_failing.Remove(replica) || _failing.Count > 0)
            return;
        _named = null;
        log.Resolve(Failing);
    }

    public void OnDamage(Partition replica, RemoteDamageException damage)
    {
        if (!_damaged.TryGetValue(replica, out var known))
            _damaged[replica] = known = [];
        if (known.Exists(it => it.Message == damage.Message))
            return;
        if (known.Count == MaxDamagedRanges)
            known.RemoveAt(0);
        known.Add(damage);
        DamagedObjects++;
        Report(replica, damage);
    }

    public bool HasDamage(Partition replica, Offset from, Offset end) =>
        _damaged.TryGetValue(replica, out var known) && known.Exists(Overlaps(from, end));

    /// <summary>A range was read or replaced.</summary>
    public void OnIntact(Partition replica, Offset from, Offset end) => Resolve(replica, Overlaps(from, end));

    public void OnDeleted(Partition replica, Offset below) =>
        Resolve(replica, damage => damage.End != Offset.None && damage.End <= below);

    private static Predicate<RemoteDamageException> Overlaps(Offset from, Offset end) =>
        damage => damage.From < end && damage.End > from;

    private void Resolve(Partition replica, Predicate<RemoteDamageException> isGone)
    {
        if (!_damaged.TryGetValue(replica, out var known) || known.RemoveAll(isGone) == 0)
            return;
        if (known.Count > 0)
        {
            Report(replica, known[^1]);
            return;
        }

        _damaged.Remove(replica);
        log.Resolve(Damaged, $"{replica.Id}");
    }

    private void Report(Partition replica, RemoteDamageException damage) => log.Report(new Problem(
        Damaged, ProblemSeverity.Error, $"{replica.Id} in {url}: {damage.Message}.",
        "Restore the object from a version or a backup of the bucket, and check its lifecycle rules."
        + (damage.End == Offset.None ? "" : $" Consumers can resume at offset {damage.End}."))
    {
        Subject = $"{replica.Id}",
    });
}
