namespace Millrace.Broker.Cluster.Quorum;

/// <summary>
/// Writes a snapshot file to the store in pieces. One last write names it, and deletes the batches and the snapshots
/// that it replaces, so no reader sees half of it.
/// </summary>
internal static class SnapshotUpload
{
    /// <param name="store">The store.</param>
    /// <param name="id">The snapshot's end and epoch.</param>
    /// <param name="upload">A name that no other upload has.</param>
    /// <param name="file">The snapshot in Kafka's format.</param>
    /// <param name="last">The conditions of every write, and what else the last one puts and deletes.</param>
    /// <param name="done">Gets the last write's puts; null if a write failed, after which the caller starts again.
    /// </param>
    public static void Run(
        QuorumSession store, SnapshotId id, string upload, byte[] file, StoreWrite last,
        Action<IReadOnlyList<StoreEntry>?> done)
    {
        const int PieceBytes = QuorumSession.MaxValueBytes;
        var snapshot = new SnapshotRecord(id, upload, (file.Length + PieceBytes - 1) / PieceBytes);
        WritePiece(0);

        void WritePiece(int number)
        {
            if (number == snapshot.Pieces)
            {
                Finish();
                return;
            }

            var piece = file[(number * PieceBytes)..Math.Min(file.Length, (number + 1) * PieceBytes)];
            var write = last with { Puts = [new(snapshot.KeyOf(number), piece)], Deletes = [] };
            store.Write(write, outcome =>
            {
                if (outcome == WriteOutcome.Applied)
                    WritePiece(number + 1);
                else
                    done(null);
            });
        }

        void Finish()
        {
            var write = last with
            {
                Puts = [.. last.Puts, new(QuorumKeys.Snapshot, snapshot.Bytes)],
                Deletes =
                [
                    .. last.Deletes,
                    (QuorumKeys.Log, QuorumKeys.Batch(id.EndOffset)),

                    // Uploads are named in ascending order, so a late write spares the pieces of a later upload.
                    (QuorumKeys.Snapshots, snapshot.Prefix),
                ],
            };
            store.Write(write, outcome => done(outcome == WriteOutcome.Applied ? write.Puts : null));
        }
    }
}
