using Millrace.Core.Log;
using Millrace.Core.Log.Verification;
using Millrace.Core.Model;
using Millrace.Protocol.Encryption;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Tiering;

/// <summary>
/// Downloads every partition in a store, and reports the offsets that a consumer could not read. It changes nothing,
/// and leaders may upload, compact and delete meanwhile.
/// </summary>
internal sealed class RemoteVerifier(
    RemoteObjects objects, IRandomness randomness, Findings findings, Action<VerificationSummary> progress)
{
    private const string Advice =
        "Restore the object from a version or a backup of the bucket, and check its lifecycle rules.";

    public VerificationSummary Summary { get; } = new();

    /// <summary>If set, these keys must unwrap the data keys of each encrypted partition.</summary>
    public MasterKeys? MasterKeys { get; init; }

    /// <summary>The only topic to download; null for all.</summary>
    public string? Topic { get; init; }

    /// <summary>Selects the topics by their ids.</summary>
    public Predicate<Uuid> Includes { get; init; } = _ => true;

    /// <exception cref="RemoteStoreException">The store has failed.</exception>
    public async Task RunAsync()
    {
        OrderedDictionary<RemoteKeys, long> dataObjects = [];
        await foreach (RemoteObject found in objects.ListAsync(RemoteKeys.Topics))
        {
            if (RemoteKeys.Parse(found.Key) is not { } keys || !Includes(keys.TopicId))
                continue;
            bool isData = found.Key.StartsWith(keys.Data, StringComparison.Ordinal);
            dataObjects[keys] = dataObjects.GetValueOrDefault(keys) + (isData ? 1 : 0);
        }

        foreach ((RemoteKeys keys, long count) in dataObjects)
        {
            try
            {
                await VerifyAsync(new RemoteLog(objects, keys.TopicId, keys.Partition, randomness), count);
            }
            catch (RemoteDamageException damage)
            {
                findings.Of(keys.Folder).Error("remote-manifest", $"The {damage.Message}.", Advice);
            }

            findings.EndPartition();
        }
    }

    private async Task VerifyAsync(RemoteLog log, long dataObjects)
    {
        RemoteManifest manifest = await LoadAsync(log);
        if (Topic is not null && manifest.Topic != Topic)
            return;
        Summary.Partitions++;
        Summary.Segments += manifest.SegmentCount;
        FileFindings report = findings.Of(Summary.Folder = $"{manifest.Topic}-{log.Keys.Partition}");
        if (dataObjects - (2L * manifest.SegmentCount) - manifest.Pages.Count is > 0 and var unnamed)
            report.Note("remote-orphans", $"{unnamed} objects are being uploaded, or wait for their deletion.");
        CheckKeys(manifest, report);

        Offset end = manifest.EndOffset;
        Offset reloadedAt = Offset.None;
        for (Offset at = manifest.StartOffset; at < Offset.Min(end, manifest.EndOffset); progress(Summary))
        {
            try
            {
                at = await VerifyChunkAsync(log, manifest, at);
            }
            catch (RemoteDamageException) when (at != reloadedAt)
            {
                // The leader may have replaced or deleted the object since the manifest was read.
                manifest = await LoadAsync(log);
                reloadedAt = at = Offset.Max(at, manifest.StartOffset);
            }
            catch (RemoteDamageException damage)
            {
                report.Error("remote-object", $"The {damage.Message}.", Advice,
                    Place.Offsets(damage.From.Value, damage.End.Value - 1));
                at = damage.End;
            }
        }
    }

    private static async Task<RemoteManifest> LoadAsync(RemoteLog log) => await log.LoadAsync()
        ?? throw new RemoteDamageException(
            Offset.Zero, Offset.None, "there is no manifest, which is normal only while the topic is being deleted");

    private void CheckKeys(RemoteManifest manifest, FileFindings report)
    {
        try
        {
            if (MasterKeys is not null)
                RemoteCipher.Open(manifest.Keys, MasterKeys, randomness);
        }
        catch (MissingKeyException missing)
        {
            report.Error("remote-key", missing.Message);
        }
    }

    /// <summary>Verifies the chunk that has an offset, and returns its end.</summary>
    private async Task<Offset> VerifyChunkAsync(RemoteLog log, RemoteManifest manifest, Offset at)
    {
        RemoteSegment? segment = await log.SegmentsAsync(manifest, at).FirstOrDefaultAsync();
        if (segment is null || segment.BaseOffset > at)
            throw new RemoteDamageException(at, segment?.BaseOffset ?? manifest.EndOffset, "no segment has them");
        RemoteChunk chunk = (await log.IndexAsync(segment)).Chunks.FirstOrDefault(it => it.EndOffset > at)
            ?? throw new RemoteDamageException(at, segment.EndOffset, $"{segment.IndexName} does not list them");
        using PooledBuffer bytes = await log.ReadAsync(segment, chunk);
        long next = 0;
        foreach (RecordBatch batch in RecordBatch.Enumerate(bytes.Span))
        {
            if (!batch.IsCrcValid || batch.BaseOffset < next)
                break;
            next = batch.LastOffset + 1;
            Summary.Batches++;
            Summary.Records += batch.Count;
        }

        Summary.Bytes += bytes.Length;
        return next == chunk.EndOffset.Value ? chunk.EndOffset
            : throw new RemoteDamageException(at, chunk.EndOffset, $"{segment.Name} has an invalid batch");
    }
}
