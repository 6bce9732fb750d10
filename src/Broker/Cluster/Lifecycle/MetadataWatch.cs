using Millrace.Base;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Network;
using Millrace.Core.Model;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// Keeps clients away from a node that cannot follow the metadata, because it would name outdated leaders to them and
/// hold their requests. It runs on the controller's loop.
/// 1. A node that publishes a large change step by step is following, however long that takes.
/// 2. A cluster without a quorum changes no metadata, so its nodes keep their clients.
/// </summary>
/// <param name="stallTimeoutMs">The timeout of a flush.</param>
internal sealed class MetadataWatch(
    QuorumMetadataLog metadataLog, PublishingQueue published, ControllerSearch search, ClientGate gate,
    int stallTimeoutMs, Action<Notice> log)
{
    public const string Kind = "metadata_stalled";

    /// <summary>The publisher shares its loop with other work, so it gets more time than a flush.</summary>
    private const int TimeoutFactor = 3;

    /// <summary>A stalled disk explains even a short wait.</summary>
    private const int StalledDiskWaitMs = 200;

    private static readonly Problem Unapplied = new(Kind, ProblemSeverity.Error,
        "This node cannot store or apply the changes of the metadata, so it closes its clients' connections.",
        "Check its disks. It serves again as soon as it has caught up.");

    private static readonly Problem CutOff = new(Kind, ProblemSeverity.Error,
        "This node gets no metadata from etcd although the cluster has an active controller, so it closes its clients' "
            + "connections.",
        "Check its connections to etcd and to the voters. It serves again as soon as it has caught up.");

    private readonly StallTimer _publishing = new((long)TimeoutFactor * stallTimeoutMs);
    private Problem? _problem;

    public Responsiveness State => _publishing.State;

    /// <summary>Why the node has no clients, as a sentence; null if it follows the metadata.</summary>
    public string? Stall => _problem?.Text;

    /// <summary>Call many times a second, after the first image is published.</summary>
    public void Tick(Responsiveness disks, Instant now)
    {
        _publishing.Observe(published.AwaitedStep, now);
        search.Tick(isWanted: metadataLog.Election.SilentMs >= metadataLog.Election.LostAfterMs);
        var isUnapplied = State == Responsiveness.Stalled
            || (disks == Responsiveness.Stalled && _publishing.WaitedMs >= StalledDiskWaitMs);
        var problem = search.HasFound ? CutOff : isUnapplied ? Unapplied : null;
        if (problem == _problem)
            return;
        _problem = problem;
        metadataLog.Election.IsReluctant = problem is not null;
        if (problem is null)
        {
            gate.Open();
            log.Resolve(Kind);
            return;
        }

        gate.Close();
        log.Report(problem);

        // Clients send their administrative requests to the active controller.
        metadataLog.Election.GiveUp(() => { });
    }
}
