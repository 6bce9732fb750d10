using Millrace.Base;
using Millrace.Broker.Partitions;
using Millrace.Core.Configs;
using Millrace.Core.Log;
using Millrace.Core.Model;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// Reports the data directories whose flushes do not return. It only reads counters, so no disk can block it, and it
/// writes nothing to an idle disk. Owned by the loop that calls it.
/// 1. A disk is stalled if one flush of the flush threads is overdue, or if it has flushes and none of them returns.
/// </summary>
internal sealed class DiskWatch(LogDirs directories, int timeoutMs, Action<Notice> log)
{
    public const string Kind = "disk_stalled";

    private readonly List<Watched> _watched =
        [.. directories.Opened.Select(dir => new Watched(dir, new StallTimer(timeoutMs), new StallTimer(timeoutMs)))];

    /// <summary>That of the slowest disk.</summary>
    public Responsiveness State { get; private set; }

    /// <summary>A sentence that names a stalled disk; null if there is none.</summary>
    public string? Stall => _watched.Find(static it => it.Problem is not null)?.Problem!.Text;

    /// <summary>Watches from a single node's loop. A cluster member calls <see cref="Tick"/> itself.</summary>
    public void Start(ILoop loop) => loop.Schedule(loop.Steady + StallTimer.MaxStepMs, () =>
    {
        Tick(loop.Steady);
        Start(loop);
    });

    public void Tick(Instant now)
    {
        State = Responsiveness.Normal;
        foreach (var watched in _watched)
        {
            var (dir, queue, disk) = watched;
            queue.Observe(dir.FlushQueue.OldestFlush, now);
            disk.Observe((dir.Disk as FailStopDisk)?.AwaitedFlush ?? StallTimer.Idle, now);
            dir.FlushWaitMs = Math.Max(queue.WaitedMs, disk.WaitedMs);
            var state = queue.State > disk.State ? queue.State : disk.State;
            State = state > State ? state : State;
            Report(watched, isStalled: state >= Responsiveness.Recovering);
        }
    }

    private void Report(Watched watched, bool isStalled)
    {
        var path = watched.Dir.Path;
        if (isStalled && watched.Problem is null)
        {
            log.Report(watched.Problem = new Problem(Kind, ProblemSeverity.Error,
                $"The disk of the data directory {path} is stalled: a flush has not returned within {timeoutMs} ms.",
                $"Check the disk and the kernel's log. If it is only overloaded, reduce its load or raise "
                    + $"{LogDirConfigs.StallTimeout.Name}.")
            {
                Subject = path,
            });
        }
        else if (!isStalled && watched.Problem is not null)
        {
            watched.Problem = null;
            log.Resolve(Kind, path);
        }
    }

    private sealed record Watched(LogDir Dir, StallTimer Queue, StallTimer Disk)
    {
        public Problem? Problem { get; set; }
    }
}
