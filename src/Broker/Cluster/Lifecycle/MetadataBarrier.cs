using Millrace.Broker.Cluster.Quorum;
using Millrace.Core.Model;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// Waits until this node has published all metadata that was committed before a call. It asks the quorum store, because
/// a controller can be deposed without knowing it. It runs on the controller's loop.
/// 1. Callers share one read, which begins after their calls.
/// 2. Each caller is called back within two timeouts, also without a quorum.
/// </summary>
internal sealed class MetadataBarrier(ILoop loop, QuorumMetadataLog log, PublishingQueue published)
{
    private const int TimeoutMs = 1000;
    private const int PollMs = 2;

    private List<Action<bool>> _waiting = [];
    private bool _isRunning;

    /// <summary>Thread-safe.</summary>
    /// <param name="done">Gets false if the node's metadata may still be out of date.</param>
    public void CatchUp(Action<bool> done) => loop.Post(() =>
    {
        _waiting.Add(done);
        BeginRound();
    });

    private void BeginRound()
    {
        if (_isRunning || _waiting.Count == 0)
            return;
        var (callers, deadline) = (_waiting, loop.Steady + TimeoutMs);
        (_waiting, _isRunning) = ([], true);
        Offset? storeEnd = null;
        log.ReadEnd(end => storeEnd = end);
        Poll();

        void Poll()
        {
            var isCurrent = published.PublishedEnd >= storeEnd;
            if (!isCurrent && loop.Steady < deadline)
            {
                loop.Schedule(loop.Steady + PollMs, Poll);
                return;
            }

            _isRunning = false;
            callers.ForEach(done => done(isCurrent));
            BeginRound();
        }
    }
}
