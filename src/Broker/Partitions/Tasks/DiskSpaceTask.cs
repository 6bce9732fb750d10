using Millrace.Protocol;

namespace Millrace.Broker.Partitions.Tasks;

/// <summary>
/// Measures a data directory's free space, which other programs change too. While it is short, the task reports that
/// and applies retention. Runs on the maintenance loop.
/// </summary>
internal sealed class DiskSpaceTask(LogDir directory, RetentionTask retention, Action<Notice> log)
{
    private const string DiskFull = "disk_full";
    private const long IntervalMs = 1000;

    private bool _isReported;

    public void Start() => directory.Maintenance.Schedule(directory.Maintenance.Steady + IntervalMs, Run);

    private void Run()
    {
        if (directory.IsOffline)
            return;
        try
        {
            directory.Space.Measure();
            var isShort = directory.Space.IsShort;
            if (isShort != _isReported)
                Report(isShort);
            if (directory.Space.IsLow)
                retention.FreeSpace();
        }
        finally
        {
            Start();
        }
    }

    private void Report(bool isShort)
    {
        _isReported = isShort;
        if (!isShort)
        {
            log.Resolve(DiskFull, directory.Path);
            return;
        }

        log.Report(new Problem(
            DiskFull, ProblemSeverity.Error,
            $"The volume of {directory.Path} is full, but for the {directory.Space.ReservedBytes >> 20} MiB that "
            + "log.dirs.reserved.bytes keeps for the metadata. Producers are refused.",
            "Enlarge the volume, or lower the retention.ms of a topic whose records you no longer need. Do not delete "
            + "files in the data directory.")
        {
            Subject = directory.Path,
        });
    }
}
