namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// Reads a snapshot from the store in pages, because one response with all of a large snapshot would never arrive
/// within the store's timeout. It runs on the controller's loop.
/// 1. The pages that have arrived are kept when a read fails.
/// </summary>
internal sealed class SnapshotDownload(QuorumSession store, SnapshotRecord snapshot)
{
    public const int PiecesPerPage = 2;

    private readonly List<byte[]> _pieces = [];

    public SnapshotRecord Snapshot => snapshot;

    /// <summary>Reads the missing pages. One call runs at a time.</summary>
    /// <param name="done">Gets the file; null if a read has failed, or a newer snapshot has replaced this one.</param>
    public void Continue(Action<byte[]?> done)
    {
        var wanted = Math.Min(PiecesPerPage, snapshot.Pieces - _pieces.Count);
        if (wanted == 0)
        {
            done(Joined());
            return;
        }

        store.Read(snapshot.KeyOf(_pieces.Count), QuorumKeys.After(snapshot.Prefix), wanted, range =>
        {
            if (range?.Entries.Count != wanted)
            {
                done(null);
                return;
            }

            _pieces.AddRange(range.Entries.Select(entry => entry.Value));
            Continue(done);
        });
    }

    private byte[] Joined()
    {
        using var file = new MemoryStream(_pieces.Sum(piece => piece.Length));
        foreach (var piece in _pieces)
            file.Write(piece);
        return file.GetBuffer();
    }
}
