using System.Runtime.ExceptionServices;
using Millrace.Base;
using Millrace.Core.Configs;
using Millrace.Core.Model;
using Millrace.Core.Replication;
using Millrace.Core.Tiering;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Tiering;

/// <summary>What tiered storage runs on. The host disposes both.</summary>
/// <param name="Loop">A loop of its own, which may wait for the disk.</param>
internal sealed record TieringMachine(IRemoteStore Store, ILoop Loop)
{
    public int ChunkBytes { get; init; } = RemoteSegmentWriter.ChunkBytes;

    public int PageSize { get; init; } = RemoteLog.DefaultPageSize;
}

/// <summary>
/// What the tiered partitions of a node share. Their asynchronous methods all run on one loop, and so need no lock and
/// are deterministic: every task that they await is completed on that loop, and has only one awaiter.
/// </summary>
internal sealed class TieringSetup(
    TieringMachine machine, BrokerSettings settings, IRandomness randomness, Action<Notice> log)
{
    private const long ThrottledMs = 20;

    /// <summary>The number of task intervals after which a write that has failed is taken not to appear.</summary>
    private const int SettlingIntervals = 10;

    public TieringMachine Machine { get; } = machine;

    public ILoop Loop => Machine.Loop;

    public BrokerSettings Settings { get; } = settings;

    public IRandomness Randomness => randomness;

    public Action<Notice> Log { get; } = log;

    public RemoteObjects Objects { get; } = new(machine.Store, machine.Loop.Post);

    public TieringProblems Problems { get; } = new(machine.Store.Url, log);

    public long TaskIntervalMs { get; } = settings[TieringConfigs.TaskIntervalMs];

    public long UploadIntervalMs { get; } = settings[TieringConfigs.UploadIntervalMs];

    public long SettlingMs => SettlingIntervals * Math.Min(TaskIntervalMs, int.MaxValue);

    public ReplicationThrottle UploadThrottle { get; } = new();

    public ReplicationThrottle DownloadThrottle { get; } = new();

    /// <summary>Each upload holds a segment in memory.</summary>
    public Slots Uploads { get; } = new(4, machine.Loop);

    /// <summary>Each download holds a chunk in memory.</summary>
    public Slots Downloads { get; } = new(16, machine.Loop);

    /// <summary>Spreads the requests with which thousands of partitions follow an election.</summary>
    public Slots Lookups { get; } = new(32, machine.Loop);

    public Slots Sweeps { get; } = new(4, machine.Loop);

    public CleanerTurns Cleaner { get; } = new();

    /// <summary>Gives the offset that compaction must not pass, by topic id and partition.</summary>
    public Func<Uuid, int, long> CleanLimit { get; set; } = (_, _) => long.MaxValue;

    public bool FollowersSkipUploaded { get; set; }

    /// <summary>Starts work on the loop, which gets any exception that escapes from it. Thread-safe.</summary>
    public void Start(Func<Task> work) => Loop.Post(() => _ = GuardAsync(work));

    /// <summary>Continues after the loop's other work, and no earlier than after a delay.</summary>
    public Task DelayAsync(long delayMs)
    {
        var due = new TaskCompletionSource();
        if (delayMs == 0)
            Loop.Post(due.SetResult);
        else
            Loop.Schedule(Loop.Steady + delayMs, due.SetResult);
        return due.Task;
    }

    /// <summary>Waits until a quota allows more bytes, and counts them.</summary>
    public async Task PayAsync(ReplicationThrottle throttle, int bytes)
    {
        await DelayAsync(0);
        while (throttle.IsExceeded(Loop.Steady))
            await DelayAsync(ThrottledMs);
        throttle.Record(bytes, Loop.Steady);
    }

    /// <summary>Runs work on another loop, and continues on this one.</summary>
    public Task RunOnAsync(ILoop other, Action work)
    {
        var done = new TaskCompletionSource();
        other.Post(() =>
        {
            try
            {
                work();
                Loop.Post(done.SetResult);
            }
            catch (Exception failure)
            {
                Loop.Post(() => done.SetException(failure));
            }
        });
        return done.Task;
    }

    private async Task GuardAsync(Func<Task> work)
    {
        try
        {
            await work();
        }
        catch (Exception failure)
        {
            Loop.Post(ExceptionDispatchInfo.Capture(failure).Throw);
        }
    }
}
