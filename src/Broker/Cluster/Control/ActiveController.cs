using Millrace.Base;
using Millrace.Core.Controller;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Control;

/// <summary>
/// Runs the controller's decisions while this node leads the metadata log: decide, append, and report the outcome.
/// 1. Decisions run on the controller's loop, one at a time; each sees the records of all earlier ones.
/// 2. A node that does not lead decides nothing.
/// 3. A failed append ends the process, because the log's content is then unknown.
/// 4. On a single node, a change that needs disk space outside the metadata log is stored only if there is some.
/// </summary>
/// <param name="localDisk">Null in a cluster, where one node's disk must not stop the changes of all.</param>
internal sealed class ActiveController(
    ILoop loop, Controller core, IMetadataLog metadataLog, LocalDiskCheck? localDisk, Action<Notice> log)
{
    private readonly Queue<(Action<Controller, List<IMessage>> Decide, Action<AppendOutcome> Done)> _waiting = new();
    private bool _isAppending;
    private bool _isDeciding;
    private volatile bool _isDiskFull;

    /// <summary>Whether the last change was rejected because the disk is full. Thread-safe.</summary>
    public bool IsDiskFull => _isDiskFull;

    /// <summary>
    /// Queues a decision, which adds its records to the list. Call on the loop. The queue is bounded by the requests
    /// that connections may have in flight, and is drained when the quorum does not respond.
    /// </summary>
    public void Run(Action<Controller, List<IMessage>> decide, Action<AppendOutcome> done)
    {
        _waiting.Enqueue((decide, done));
        DecideWaiting();
    }

    /// <summary>Runs a decision on a single node and passes its result on. Thread-safe.</summary>
    public void Post<T>(Func<Controller, List<IMessage>, T> decide, Action<T> use)
    {
        T result = default!;
        loop.Post(() => Run((controller, records) => result = decide(controller, records), _ => use(result)));
    }

    private void DecideWaiting()
    {
        if (_isDeciding)
            return;
        _isDeciding = true;
        try
        {
            while (!_isAppending && _waiting.TryDequeue(out var next))
                Decide(next.Decide, next.Done);
        }
        finally
        {
            _isDeciding = false;
        }
    }

    private void Decide(Action<Controller, List<IMessage>> decide, Action<AppendOutcome> done)
    {
        if (metadataLog.Leader is not { IsSelf: true })
        {
            done(AppendOutcome.NotLeader);
            return;
        }

        var records = new List<IMessage>();
        decide(core, records);
        if (records.Count == 0)
            done(AppendOutcome.Stored);
        else if (records.Exists(record => record is TopicRecord) && localDisk?.TryForgetFormerTopics() == false)
            done(AppendOutcome.DiskFull);
        else
            Append(records, done);
    }

    private void Append(List<IMessage> records, Action<AppendOutcome> done)
    {
        var isUrgent = records.TrueForAll(
            record => record is RemoveTopicRecord or ConfigRecord { Name: "retention.ms" or "retention.bytes" });
        var before = core.Image;
        _isAppending = true;
        try
        {
            if (!isUrgent && localDisk?.HasSpace(records) == false)
                Finish(AppendOutcome.DiskFull);
            else
                metadataLog.Append(records, isUrgent, Finish);
        }
        catch (IOException failure)
        {
            throw new InvariantBrokenException($"the metadata log can be written ({failure.Message})");
        }

        void Finish(AppendOutcome outcome)
        {
            _isAppending = false;
            if (!isUrgent)
                ReportDiskFull(outcome == AppendOutcome.DiskFull);
            if (outcome == AppendOutcome.Stored && localDisk is null)
                ClusterEvents.Log(before, core.Image, records, log);
            done(outcome);
            DecideWaiting();
        }
    }

    private void ReportDiskFull(bool isDiskFull)
    {
        if (_isDiskFull == isDiskFull)
            return;
        _isDiskFull = isDiskFull;
        if (isDiskFull)
            log("The disk is full: metadata changes are rejected, except topic deletions and retention.");
        else
            log.Info("Metadata changes are accepted again.");
    }
}
