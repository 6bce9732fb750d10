using Millrace.Core.Log.Segments;
using Millrace.Core.Model;

namespace Millrace.Core.Tiering;

/// <content>
/// A change writes new objects for the next version of a manifest, and then commits that version. After any failure the
/// caller must load the manifest again, because the commit may still take effect.
/// </content>
internal sealed partial class RemoteLog
{
    /// <summary>Uploads a segment that has at least one batch.</summary>
    public async Task<RemoteSegment> WriteAsync(
        RemoteManifest manifest, RemoteSegmentWriter writer, IReadOnlyList<AbortedTransaction> aborted,
        byte[] producers)
    {
        var index = new RemoteIndex(writer.Chunks, aborted, producers);
        string name = await PutAsync(manifest, writer.BaseOffset, ".log", writer);
        var segment = new RemoteSegment(
            name, IndexName: "", writer.BaseOffset, writer.EndOffset, writer.Length,
            index.Chunks.Max(chunk => chunk.MaxTimestamp), writer.Created.Milliseconds);
        return await WriteIndexAsync(manifest, segment, index);
    }

    /// <summary>Uploads an index, and returns the segment with it.</summary>
    public async Task<RemoteSegment> WriteIndexAsync(RemoteManifest manifest, RemoteSegment segment, RemoteIndex index)
        => segment with { IndexName = await PutAsync(manifest, segment.BaseOffset, ".index", Encoded(index)) };

    /// <summary>
    /// Returns the manifest with other segments in place of those that lie wholly in a range, and writes the pages that
    /// change. The manifest's offsets are the caller's to set.
    /// </summary>
    public async Task<RemoteManifest> ReplaceAsync(
        RemoteManifest manifest, Offset from, Offset end, IReadOnlyList<RemoteSegment> segments)
    {
        bool Stays(RemoteSegment entry) => entry.BaseOffset < from || entry.EndOffset > end;
        List<RemoteSegment> pages = [];
        List<RemoteSegment> loose = [.. segments];
        foreach (RemoteSegment page in manifest.Pages.Where(Stays))
        {
            if (page.EndOffset <= from || page.BaseOffset >= end)
                pages.Add(page);
            else
                loose.AddRange((await PageAsync(page)).Where(Stays));
        }

        bool reachesTail = pages.TrueForAll(page => page.EndOffset <= from);
        IReadOnlyList<RemoteSegment> tail = reachesTail ? [] : manifest.Segments;
        if (reachesTail)
            loose.AddRange(manifest.Segments.Where(Stays));
        foreach (RemoteSegment[] group in loose.OrderBy(segment => segment.BaseOffset).Chunk(PageSize))
        {
            if (reachesTail && group.Length < PageSize)
                tail = group;
            else
                pages.Add(await WritePageAsync(manifest, group));
        }

        return manifest with { Pages = [.. pages.OrderBy(page => page.BaseOffset)], Segments = tail };
    }

    /// <summary>Returns the manifest without the records below an offset, which may lie beyond its end.</summary>
    public async Task<RemoteManifest> TrimAsync(RemoteManifest manifest, Offset start)
    {
        int ended = manifest.Epochs.Count(epoch => epoch.StartOffset <= start) - 1;
        return await ReplaceAsync(manifest, Offset.Zero, start, []) with
        {
            StartOffset = start,
            EndOffset = Offset.Max(manifest.EndOffset, start),
            Epochs = start >= manifest.EndOffset ? [] : [.. manifest.Epochs.Skip(ended)],
        };
    }

    /// <summary>
    /// Stores a changed manifest as the next version, and returns that. Fails with
    /// <see cref="RemoteError.AlreadyExists"/> if another writer has committed since it was read.
    /// </summary>
    public async Task<RemoteManifest> CommitAsync(RemoteManifest changed)
    {
        RemoteManifest next = changed with { Version = changed.Version + 1 };
        await objects.CreateAsync(Keys.Manifest(next.Version), Encoded(next));

        // The key is also free if a successor has used it and deleted it since.
        List<long> versions = await VersionsAsync();
        if (versions.FirstOrDefault() != next.Version)
            throw new RemoteStoreException(new(RemoteError.AlreadyExists, $"{Keys.Manifests} has another writer"));
        Note(next);
        foreach (long old in versions.Where(version => version <= next.Version - KeptManifests))
            await objects.DeleteAsync(Keys.Manifest(old));
        return next;
    }

    /// <summary>
    /// Deletes the objects that begin below an offset and that neither a committed manifest nor any later one can name.
    /// That is safe however old the manifest is, because later ones add only objects of later versions.
    /// </summary>
    public async Task<SweepResult> SweepAsync(RemoteManifest manifest, Offset below)
    {
        bool hasLater = false;
        long named = 0;
        await foreach (RemoteObject found in objects.ListAsync(Keys.Data))
        {
            string name = found.Key[Keys.Data.Length..];
            if (RemoteKeys.ParseName(name) is not var (baseOffset, version))
                continue;
            if (baseOffset >= below)
                break;
            if (version > manifest.Version)
                hasLater = true;
            else if (await IsNamedAsync(manifest, name, baseOffset))
                named++;
            else
                await objects.DeleteAsync(found.Key);
        }

        return new SweepResult(hasLater, named);
    }

    private async Task<bool> IsNamedAsync(RemoteManifest manifest, string name, Offset baseOffset) =>
        name.EndsWith(".page", StringComparison.Ordinal)
            ? manifest.Pages.Any(page => page.Name == name)
            : await FindAsync(manifest, baseOffset) is { } found && (found.Name == name || found.IndexName == name);

    private async Task<RemoteSegment> WritePageAsync(RemoteManifest manifest, RemoteSegment[] segments) => new(
        await PutAsync(manifest, segments[0].BaseOffset, ".page", Encoded(segments)), IndexName: "",
        segments[0].BaseOffset, segments[^1].EndOffset, segments.Sum(it => it.Bytes),
        segments.Max(it => it.MaxTimestamp), segments.Max(it => it.CreatedMs), segments.Length)
    {
        IsLost = segments.Any(it => it.IsLost),
    };

    private async Task<string> PutAsync(RemoteManifest manifest, Offset from, string suffix, IRemoteContent content)
    {
        string name = RemoteKeys.NewName(from, manifest.Version + 1, suffix, randomness);
        await objects.PutAsync(Keys.Data + name, content);
        return name;
    }

    private static RemoteBytes Encoded<T>(T value) => new(RemoteFormat.Encode(value));
}

/// <param name="HasLater">Whether it has left objects of a later version, which may be orphans too.</param>
/// <param name="Named">How many of the manifest's objects it has found.</param>
internal readonly record struct SweepResult(bool HasLater, long Named);
