using Millrace.Base;
using Millrace.Core.Model;
using Millrace.Core.Tiering;

namespace Millrace.Broker.Tiering;

/// <content>Ranges that are damaged in the store, or were damaged on the disk before their upload.</content>
internal sealed partial class RemoteLeader
{
    /// <summary>A range that the next round uploads again if the local log still has it.</summary>
    public RemoteDamageException? Damage { get; set; }

    /// <summary>A step of its own, so that damage that it cannot repair does not stop the uploads.</summary>
    public async Task RepairAsync()
    {
        var damage = Damage;
        Damage = null;
        if (damage is not null && await remote.FindAsync(Manifest, damage.From) is { } damaged)
            await UploadAgainAsync(damaged);

        var lost = Manifest with { Pages = [.. Manifest.Pages.Where(page => page.IsLost)] };
        await foreach (var segment in remote.SegmentsAsync(lost, Log.LocalStartOffset))
        {
            if (segment.IsLost)
                await UploadAgainAsync(segment);
        }
    }

    /// <summary>Reports the first object that the store has lost, before a reader or a restore needs it.</summary>
    private async Task FindMissingAsync(RemoteManifest manifest)
    {
        try
        {
            await foreach (var segment in remote.SegmentsAsync(manifest, manifest.StartOffset))
                await remote.CheckPresenceAsync(segment);
        }
        catch (RemoteDamageException damage)
        {
            if (!await remote.IsStillDamagedAsync(damage))
                return;
            setup.Problems.OnDamage(replica, damage);
            Damage = damage;
        }
    }

    private async Task UploadAgainAsync(RemoteSegment segment)
    {
        // Compacted records must not come back.
        var (from, end) = (segment.BaseOffset, segment.EndOffset);
        if (from < Offset.Max(Log.LocalStartOffset, Manifest.CleanedTo)
            || Log.KnownDamage.Any(it => it.From < end && it.End > from) || !await CopyAsync(from, end, int.MaxValue))
            return;
        setup.Problems.OnIntact(replica, from, end);
        SweepLater(); // More objects may be missing.
        setup.Log.Info($"Uploaded the offsets {from.As("from")} to {(end + -1).As("to")} of "
            + $"{replica.Id.As("partition")} again from the local log.");
    }

    /// <summary>Where the upload continues after a damaged range of which no replica has a copy.</summary>
    /// <exception cref="IOException">The range may still be repaired, or is not stable.</exception>
    private Offset EndOfLoss(Offset from, Offset stable)
    {
        var end = replica.Image.Replicas.Length == 1 ? Log.DamageAt(from, out _)?.End
            : replica.IsFullyReplicated ? Log.UnreadableFrom(from)?.Offset
            : null;
        return end > from && end <= stable ? end.Value
            : throw new IOException($"the local log is damaged at offset {from}, and waits for a repair");
    }
}
