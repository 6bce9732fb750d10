using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Sharing;

/// <summary>Finds the shared view for the first copy of one session.</summary>
/// <param name="expectsOther">Whether the other reader is about to begin its first copy.</param>
internal sealed class ViewSharing(
    CopyPairing pairing, CopyReader reader, ConnectorConfig capture, ICopySource source, Func<bool> expectsOther)
{
    private volatile ICopySource? _opener;

    /// <summary>What the source does for the latest shared view, which the other reader's source may have opened.
    /// </summary>
    public async Task<string?> ActivityAsync(CancellationToken cancellation) =>
        await source.ActivityAsync(cancellation)
        ?? (_opener is { } other && other != source ? await other.ActivityAsync(cancellation) : null);

    /// <summary>Returns null if the reader has to open a view of its own.</summary>
    /// <param name="before">The journal's end.</param>
    /// <param name="pace">Limits the rows that are read again, and that the copy does not get.</param>
    public async Task<SharedView?> TryOpenAsync(
        JournalPosition before, int jobs, CopyPace pace, ICopyProgress progress, CancellationToken cancellation)
    {
        _opener = null;
        var request = new ViewRequest(reader, capture, source, before, jobs)
        {
            Skipped = (rows, token) =>
            {
                progress.Advance(table: "", rows: 0);
                return pace.PassAsync(rows, token);
            },
        };
        if (capture[JournalProperties.CopySpoolBytes] == 0
            || await pairing.PairAsync(request, expectsOther, cancellation) is not { } copy)
            return null;
        _opener = copy.Source;
        return await copy.OpenAsync(request, cancellation);
    }
}
