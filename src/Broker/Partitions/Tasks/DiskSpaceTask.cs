using Millrace.Base;

namespace Millrace.Broker.Partitions.Tasks;

/// <summary>
/// Measures a data directory's free space, which other programs change too. While it is short, the task reports that
/// and applies retention. Runs on the maintenance loop.
/// </summary>
internal sealed class DiskSpaceTask(LogDir directory, RetentionTask retention, Action<Notice> log)
{
    private const string DiskFull = "disk_full";
    private const long IntervalMs = 1000;

    private Problem? _reported;

    public void Start() => directory.Maintenance.Schedule(directory.Maintenance.Steady + IntervalMs, Run);

    private void Run()
    {
        if (directory.IsOffline)
            return;
        try
        {
            directory.Space.Measure();
            var problem = directory.Space.IsShort ? Describe() : null;
            if (problem != _reported)
                Report(problem);
            if (directory.Space.IsLow)
                retention.FreeSpace();
        }
        finally
        {
            Start();
        }
    }

    private void Report(Problem? problem)
    {
        _reported = problem;
        if (problem is null)
            log.Resolve(DiskFull, directory.Path);
        else
            log.Report(problem);
    }

    private Problem Describe()
    {
        var reserve = $"the {directory.Space.ReservedBytes >> 20} MiB that log.dirs.reserved.bytes keeps";
        var state = directory.Space.IsReserveTaken
            ? $"is full, and files other than the topics' have taken most of {reserve}"
            : $"is full, but for {reserve}";
        return new Problem(
            DiskFull, ProblemSeverity.Error,
            $"The volume of {directory.Path} {state} for the metadata. Producers are refused.",
            "Enlarge the volume, or move other programs' files off it. If 'du' shows that a topic takes the space, and "
            + "you no longer need its records on any replica, lower its retention.ms. Do not delete files in the data "
            + "directory. Tiered topics free their uploaded records by themselves: do not lower their retention.ms.")
        {
            Subject = directory.Path,
        };
    }
}
