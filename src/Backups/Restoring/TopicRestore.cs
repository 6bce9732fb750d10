using System.Text;
using Millrace.Backups.Stored;
using Millrace.Base.Config;
using Millrace.Broker.Io;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Tiering;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Backups.Restoring;

/// <summary>
/// Copies one topic's objects to a running cluster's prefix, and then creates the topic on them.
/// 1. The source is only read, so its cluster may be running.
/// 2. The topic appears whole or not at all. Another attempt finds its id in the target, and keeps what was copied.
/// </summary>
internal sealed class TopicRestore(BackupStore source, BackupStore target, RequestRouter router, RestoreOptions options)
{
    private const string Pending = "cluster/imports/";

    public async Task<RestoreReport> RunAsync(string original, string? name, CancellationToken cancellation)
    {
        var stored = await StoredTopic.FindAsync(await Backup.ReadAsync(source, options.AllowsMissing), original);
        var (backup, topic) = (stored.Backup, stored.Image);
        name ??= topic.Name;
        var clusterId = (await router.MetadataAsync([], cancellation)).ClusterId;
        if (await target.ReadRootAsync() is not { } owner || owner.ClusterId != clusterId)
        {
            throw new RefusedException($"{target.Objects.Url} is not the store of the running cluster {clusterId}. "
                + "Give that cluster's remote.log.storage.url with --into.");
        }

        var creation = Creation(backup, topic, name);
        await CreateAsync(creation, validateOnly: true, cancellation);
        var partitions = await StoredPartition.InspectAsync(backup, [topic]);
        if (!options.AllowsMissing)
            StoredPartition.RequireIntact(partitions);
        var isEncrypted = partitions.Exists(it => it.Manifest.Keys.Count > 0);
        if (isEncrypted && owner.Definitions?.MasterKeyId != source.Keys!.CurrentId)
        {
            throw new RefusedException($"Topic {original} is encrypted. Set {EncryptionConfigs.MasterKeyFile} to a "
                + "file with the running cluster's master key in its first line, and the backup's in the next.");
        }

        if (!options.IsDryRun)
        {
            var pending = $"{Pending}{topic.Id}/{name}";
            var epoch = partitions.Max(it => it.Manifest.LeaderEpoch) + 1;
            (creation.RestoredId, creation.RestoredEpoch) = (await ReserveIdAsync(pending), epoch + 1);
            await StoredPartition.EachAsync(partitions, it => CopyAsync(backup, it, creation, epoch));
            await stored.RequireKeptAsync();
            await target.Objects.DeleteAsync(pending); // first, because no second topic may ever get this id
            await CreateAsync(creation, validateOnly: false, cancellation);
        }

        return RestoreReport.OfTopic(backup, owner.ClusterId, name, partitions).WithNotes(stored.Notes);
    }

    /// <summary>The topic takes its former cluster's defaults along, and gets the replication of the new one.</summary>
    private static CreateTopicsRequest.CreatableTopic Creation(Backup backup, TopicImage topic, string name) => new()
    {
        Name = name,
        NumPartitions = topic.Partitions.Length,
        ReplicationFactor = -1,
        RestoredId = Randomness.Machine.NewUuid(),
        RestoredEpoch = 1,
        Configs =
        [
            .. EffectiveConfigs.Describe(new BrokerSettings([]), backup.Image.Configs, topic.Configs)
                .Where(it => it.Source != ConfigSource.Default
                    && !it.Definition.Name.EndsWith(".replicas", StringComparison.Ordinal))
                .Select(it => new CreateTopicsRequest.CreatableTopicConfig
                {
                    Name = it.Definition.Name,
                    Value = it.Value,
                }),
        ],
    };

    private static void Verify(string key, byte[] segment, RemoteChunk chunk)
    {
        if (Crc32C.Compute(segment.AsSpan((int)chunk.Position, chunk.Length)) != chunk.Crc)
        {
            throw new RemoteDamageException(
                chunk.BaseOffset, chunk.EndOffset, $"{key} is corrupt. {BackupStore.PutBack}");
        }
    }

    private async Task<Uuid> ReserveIdAsync(string key)
    {
        if (Uuid.TryParse(Encoding.ASCII.GetString(await target.TryGetAsync(key) ?? []), out var id))
            return id;
        id = Randomness.Machine.NewUuid();
        await target.Objects.CreateAsync(key, new RemoteBytes(Encoding.ASCII.GetBytes($"{id}")));
        return id;
    }

    private async Task CopyAsync(
        Backup backup, StoredPartition partition, CreateTopicsRequest.CreatableTopic topic, int epoch)
    {
        var (manifest, now) = (partition.Manifest, Clock.Machine.Now);
        var log = new RemoteLog(target.Objects, topic.RestoredId, partition.Number, Randomness.Machine);
        await foreach (var earlier in target.Objects.ListAsync(log.Keys.Manifests))
            await target.Objects.DeleteAsync(earlier.Key);
        var copied = await target.Objects.ListAsync(log.Keys.Data).Select(found => found.Key).ToHashSetAsync();
        foreach (var page in manifest.Pages)
            await CopyObjectAsync(page.Name);
        await foreach (var segment in partition.Log.SegmentsAsync(manifest, manifest.StartOffset))
        {
            await CopyObjectAsync(segment.IndexName);
            await CopyObjectAsync(segment.Name, options.AllowsMissing ? null : segment);
            if (segment.EndOffset >= partition.Cut)
                break;
        }

        var keys = manifest.Keys.Count == 0 ? null
            : RemoteCipher.Renew(manifest.Keys, source.Keys, Randomness.Machine, now, rotationMs: long.MaxValue);
        manifest = manifest with { Topic = topic.Name, Keys = keys ?? manifest.Keys };
        var cut = new PartitionCut(log, manifest, epoch, now)
        {
            ForgetsProducers = true,
            KeepsCommits = backup.Root.IsSetAside,
        };
        partition.Restored = await cut.CommitAsync(partition.Start, partition.Cut);

        async Task CopyObjectAsync(string name, RemoteSegment? toVerify = null)
        {
            if (copied.Contains(log.Keys.Data + name))
                return;
            var key = partition.Log.Keys.Data + name;
            var bytes = await source.TryGetAsync(key);
            if (bytes is null && partition.Damage.Count > 0)
                return;
            if (bytes is null)
                throw new IOException($"{key} was deleted during the copy. Run the restore again, which continues it.");
            foreach (var chunk in toVerify is null ? [] : (await partition.Log.IndexAsync(toVerify)).Chunks)
                Verify(key, bytes, chunk);
            await target.Objects.PutAsync(log.Keys.Data + name, new RemoteBytes(bytes));
        }
    }

    private async Task CreateAsync(
        CreateTopicsRequest.CreatableTopic topic, bool validateOnly, CancellationToken cancellation)
    {
        var request = new CreateTopicsRequest { Topics = [topic], ValidateOnly = validateOnly };
        var result = (await router.ControllerAsync(
            new Request<CreateTopicsResponse>(ApiKey.CreateTopics, request, 7, it => it.Topics[0].ErrorCode),
            cancellation)).Topics[0];
        if (result.ErrorCode == ErrorCode.TopicAlreadyExists)
            throw new RefusedException($"The running cluster has a topic {topic.Name}. Give another name with --as.");
        ClusterException.Check(result.ErrorCode, topic.Name, result.ErrorMessage,
            needs: NeededPermission.OnCluster("Create and Alter"));
        if (result.TopicId != topic.RestoredId)
            throw new IOException("The running cluster's controller cannot restore topics. Upgrade it.");
    }
}
