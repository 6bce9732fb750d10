using Millrace.Base;
using Millrace.Core.Log.Segments;

namespace Millrace.Broker.Partitions.Tasks;

/// <summary>
/// Reports the logs of a data directory whose damage lasts, whichever read has found it. A repair from another replica
/// usually ends before that. Runs on the maintenance loop, and does not read the disk.
/// </summary>
internal sealed class DamageTask(LocalReplicas topics, LogDir directory, ScrubTask scrub, Action<Notice> log)
{
    private const string DamagedRecords = "damaged_records";
    private const long IntervalMs = 5000;

    private readonly Dictionary<Partition, DamagedRange> _reported = [];
    private List<Partition> _damaged = [];

    public void Start() => directory.Maintenance.Schedule(directory.Maintenance.Steady + IntervalMs, Run);

    private void Run()
    {
        var before = _damaged.ToHashSet();
        _damaged = [.. topics.OpenIn(directory).Where(it => it.Log.KnownDamage.Count > 0)];
        foreach (var partition in _reported.Keys.Except(_damaged).ToList())
        {
            _reported.Remove(partition);
            log.Resolve(DamagedRecords, partition.Id.ToString());
        }

        foreach (var partition in _damaged)
        {
            var isLasting = before.Contains(partition) || partition.Image.Replicas.Length <= 1;
            if (isLasting && partition.Log.KnownDamage is [var first, ..]
                && _reported.GetValueOrDefault(partition) != first)
            {
                Report(partition, _reported[partition] = first);
                scrub.OnDamage(partition);
            }
        }

        Start();
    }

    private void Report(Partition partition, DamagedRange damage) => log.Report(new Problem(
        DamagedRecords, ProblemSeverity.Error,
        $"{partition.Id} cannot be read from offset {damage.From} to {damage.End + -1}, in "
        + $"{directory.Path}/{damage.File}, and no in-sync replica has repaired that.",
        "Keep the file as it is, start any other replica that is down, and check the disk. If no replica has the "
        + "records, see docs/operate/durability.md, Restoring.")
    {
        Subject = partition.Id.ToString(),
    });
}
