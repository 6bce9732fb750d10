using Millrace.Backups.Stored;
using Millrace.Base;
using Millrace.Broker.Cluster;
using Millrace.Broker.Io.Disk;
using Millrace.Broker.Io.Linux;
using Millrace.Core.Tiering;

namespace Millrace.Backups.Owning;

/// <summary>
/// A broker's right to write under the prefix, by <see cref="WriterRules"/>. Thread-safe.
/// 1. A confirmation is reused for at most <see cref="Validity"/>, which a new owner waits out.
/// 2. A process that was removed from the list, or whose root has vanished, does not claim the prefix again.
/// </summary>
internal sealed class Ownership(
    BackupStore store, string clusterId, NodeMetadata metadata, string fingerprint, Action<Notice> log) : IDisposable
{
    public const string ProblemKind = "remote_storage_not_owned";

    public static readonly TimeSpan Validity = TimeSpan.FromSeconds(1);

    private const int MaxCommits = 12;

    private static readonly TimeSpan AdmissionBackoff = TimeSpan.FromMilliseconds(200);
    private static readonly ExponentialBackoff CommitBackoff = new(FirstMs: 10, MaxMs: 1000);

    private readonly SemaphoreSlim _turn = new(1);
    private readonly StoreWriter _self =
        WriterRules.WriterOf(metadata.Image.Brokers.Find(metadata.NodeId)!, fingerprint);

    private volatile Confirmation? _confirmation;
    private bool _wasListed;

    /// <summary>The data directory, for messages.</summary>
    public required string Directory { get; init; }

    public required TimeSpan Heartbeat { get; init; }

    /// <summary>How long a broker waits for its peers to list it, or for its metadata to have theirs.</summary>
    public required TimeSpan AdmissionTimeout { get; init; }

    /// <summary>Why the objects are no longer this cluster's; null unless another one is known to own them.</summary>
    public RemoteFailure? Foreign { get; private set; }

    /// <summary>Whether the last root that was read does not let this broker write.</summary>
    public bool IsRefused { get; private set; }

    /// <summary>The last root that let this broker write.</summary>
    public StoreRoot? LastRoot { get; private set; }

    private TimeProvider Time => store.Time;

    /// <summary>A directory can lose its mount at any moment, and would then take the writes without an error.
    /// </summary>
    private TimeSpan Reuse =>
        store.Objects.Url.StartsWith("file:", StringComparison.Ordinal) ? TimeSpan.Zero : Validity;

    public static string FingerprintOf(string directory) =>
        Native.IdentityOf(Path.Combine(directory, DataDirectory.MetaPropertiesName));

    /// <summary>Callers that come together share one request, and its failure.</summary>
    /// <exception cref="IOException">This broker may not write, or the store does not say so.</exception>
    public Task<StoreRoot> ConfirmAsync() => _confirmation is { } recent && recent.IsCurrent(Time, Reuse)
        ? recent.Root
        : (_confirmation = new(Time.GetTimestamp(), Time.GetUtcNow(), ReadAsync())).Root;

    /// <inheritdoc cref="ChangeAsync"/>
    public Task<StoreRoot> ReadAsync() => ChangeAsync(_ => null);

    /// <summary>Reads the root, lists new registrations, and stores a change.</summary>
    /// <param name="change">Returns null to change nothing. It may be called more than once.</param>
    /// <exception cref="IOException">This broker may not write, or the store does not say so.</exception>
    public async Task<StoreRoot> ChangeAsync(Func<StoreRoot, StoreRoot?> change)
    {
        await _turn.WaitAsync();
        try
        {
            for (var retry = 0; retry < MaxCommits; retry++)
            {
                if (await TryAdmitAsync() is { } root
                    && (change(root) is { } changed ? await store.TryCommitAsync(changed) : root) is { } stored)
                    return LastRoot = stored;
                await Task.Delay(CommitBackoff.Delay(retry), Time);
            }

            throw new IOException($"{MaxCommits} attempts to change {store.Objects.Url}/cluster/root/ have failed. "
                + "The store must list each new object at once, and in the order of the keys.");
        }
        finally
        {
            _turn.Release();
        }
    }

    public void Dispose() => _turn.Dispose();

    /// <summary>Returns null after an attempt to change the list of writers.</summary>
    private async Task<StoreRoot?> TryAdmitAsync()
    {
        var began = Time.GetTimestamp();
        while (true)
        {
            var root = await store.ReadRootAsync() ?? (_wasListed ? throw Vanished() : new StoreRoot(clusterId));
            if (root.ClusterId != clusterId)
                throw RefuseForeign(root);
            Foreign = null;
            var metadataEnd = metadata.EndOffset.Value;
            var rules = new WriterRules(_self, metadata.Image.Brokers, metadataEnd);
            var mayList = rules.IsListed(root) || root.Version == 0 || (!_wasListed && rules.MayClaim(root));
            if (mayList && rules.Updated(root) is var writers && !writers.SequenceEqual(root.Writers))
            {
                var heartbeatMs = (long)Heartbeat.TotalMilliseconds;
                await store.TryCommitAsync(root with { Writers = writers, HeartbeatMs = heartbeatMs, Restore = null });
                return null;
            }

            _wasListed |= rules.IsListed(root);
            if (rules.MayWrite(root))
            {
                IsRefused = false;
                log.Resolve(ProblemKind);
                return root;
            }

            if (IsRefused || Time.GetElapsedTime(began) >= AdmissionTimeout)
                throw RefuseCopy();
            await Task.Delay(AdmissionBackoff, Time);
        }
    }

    /// <summary>Uploads to the directory below a lost mount would be hidden once that is back.</summary>
    private RemoteStoreException Vanished() => new(new RemoteFailure(RemoteError.Unavailable,
        $"{store.Objects.Url} no longer has this cluster's backup, so nothing is written there. Mount it again, or "
        + "put its objects back. If they are gone for good, restart this node to begin a new backup"));

    private RemoteStoreException RefuseForeign(StoreRoot root) => new(Foreign = Refuse(
        $"belongs to cluster {root.ClusterId}, and this is cluster {clusterId}",
        "If that cluster was restored from this one, stop this one. Otherwise give each cluster its own prefix."));

    private RemoteStoreException RefuseCopy() => new(Refuse(
        "belongs to another copy of this cluster's data directories",
        $"If that copy is gone for good, stop this node and run 'millrace restore URL --adopt --data {Directory}'."));

    private RemoteFailure Refuse(string reason, string remedy)
    {
        var text = $"{store.Objects.Url} {reason}, so this node writes nothing there.";
        IsRefused = true;
        log.Report(new Problem(ProblemKind, ProblemSeverity.Error, text, remedy));
        return new RemoteFailure(RemoteError.Refused, text);
    }

    /// <summary>The steady clock stands still while a machine is suspended, so the wall clock counts too.</summary>
    private sealed record Confirmation(long Ticks, DateTimeOffset At, Task<StoreRoot> Root)
    {
        public bool IsCurrent(TimeProvider time, TimeSpan reuse) =>
            !Root.IsCompleted || (time.GetElapsedTime(Ticks) < reuse && time.GetUtcNow() - At < reuse);
    }
}
