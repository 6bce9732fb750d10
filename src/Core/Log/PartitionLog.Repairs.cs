using Millrace.Core.Model;

namespace Millrace.Core.Log;

/// <content>
/// Rebuilds files derived from the log, and reports it: a disk that corrupts them may corrupt the log next.
/// </content>
internal sealed partial class PartitionLog
{
    /// <summary>
    /// Rebuilds the leader epochs from the batches and flushes them, because the recovery point cannot pass an
    /// unflushed epoch. The file should exist if the log was closed cleanly or checkpointed.
    /// </summary>
    private void RestoreEpochs(List<string> repaired, LogOpening opening)
    {
        bool shouldBeThere = opening.CleanlyClosed || opening.RecoveryPoint > Offset.Zero;
        if (_epochs.IsEmpty || shouldBeThere)
        {
            _epochs.TruncateTo(Offset.Zero);
            Recovery.RebuildEpochs(_segments, _epochs);
        }

        if (_epochs.IsEmpty || (!opening.CleanlyClosed && _epochs.FirstUnflushed >= opening.RecoveryPoint.Value))
            return;
        repaired.Add(_epochs.Path);
        Guarded(_epochs.Flush);
    }

    /// <summary>Reports, once, a derived file that was found corrupt while the log is in use. Thread-safe.</summary>
    private void OnRepair(string path)
    {
        // A reader may hold a segment whose files have just been deleted.
        if (_offline || !_disk.Exists(path))
            return;
        lock (_reported)
        {
            if (!_reported.Add((path, 0)))
                return;
        }

        ReportRepaired([path]);
    }

    private void ReportRepaired(IReadOnlyList<string> paths) => _report(
        $"{Partition}: rebuilt damaged or missing files from the log: {string.Join(", ", paths)}. "
        + "No records were lost, but this can indicate a failing disk: check the disk.");
}
