using Millrace.Base;
using Millrace.Broker.Partitions;
using Millrace.Core.Coordinators;
using Millrace.Protocol;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Coordinators;

/// <content>Holding responses and messages until the records before them are committed.</content>
internal sealed partial class CoordinatorShard<TCore>
{
    /// <summary>How long a response waits for other replicas, as by default in Kafka.</summary>
    private const int CommitTimeoutMs = 5_000;

    private static readonly Outbox Nothing = new([], []);

    private Outbox _due = new([], []);

    /// <summary>Notifies the listener when all decisions so far are committed in this shard's epoch.</summary>
    public void AwaitCommit(ICommitListener listener) => partition.AwaitCommit(listener, epoch);

    /// <summary>Returns the listener for the current effects; null if they need no commit.</summary>
    private Commit? Hold()
    {
        var held = new Outbox([.. _effects.Replies.Where(reply => reply.AfterCommit)], [.. _effects.Messages]);
        return held.IsEmpty && (_effects.RecordCount == 0 || _effects.IsRepeatable) ? null : new Commit(this, held);
    }

    /// <summary>Takes the outbox. An empty one is not handed out: the next call may fill it during the send.</summary>
    private Outbox TakeDue()
    {
        if (_due.IsEmpty)
            return Nothing;
        var due = _due;
        _due = new Outbox([], []);
        return due;
    }

    private void Send(Outbox due)
    {
        Invariant.That(due.IsEmpty || !_lock.IsHeldByCurrentThread);
        foreach (var reply in due.Replies)
        {
            var request = (CoordinatorRequest)reply.Token;
            if (request.IsRefused || FatalErrors.AreIn(reply.Response))
                Refuse(request, reply.Response);
            else
                request.Answer(reply.Response);
        }

        foreach (var message in due.Messages)
            send(this, message);
    }

    private void Refuse(CoordinatorRequest request, IMessage response) => partition.ConfirmLeader(epoch, error =>
    {
        if (error != ErrorCode.None)
            TCore.Fail(response, ErrorCode.NotCoordinator);
        request.Answer(response);
    });

    /// <summary>
    /// Whether records may still be committed after their wait ended with the error. A leader may stand back for a
    /// while within its epoch; if it has lost the partition, the publisher closes the shard.
    /// </summary>
    private static bool IsRetriable(ErrorCode error) =>
        error is ErrorCode.NotEnoughReplicasAfterAppend or ErrorCode.RequestTimedOut or ErrorCode.NotLeaderOrFollower;

    private void AwaitCommitLater(ICommitListener listener) =>
        setup.Timers.Schedule(setup.Timers.Steady + RetryMs, () =>
        {
            if (!_isClosed)
                AwaitCommit(listener);
        });

    /// <summary>Responses and messages to send once the lock is released.</summary>
    private readonly record struct Outbox(List<CoordinatorReply> Replies, List<CoordinatorMessage> Messages)
    {
        public bool IsEmpty => Replies.Count == 0 && Messages.Count == 0;
    }

    /// <summary>Sends an outbox once the records before it are committed.</summary>
    private sealed class Commit(CoordinatorShard<TCore> shard, Outbox held) : ICommitListener
    {
        private readonly int _generation = shard.Generation;
        private Outbox _held = held;

        public long TimeoutMs => CommitTimeoutMs;

        /// <summary>Takes the responses, turned into the client's error for a failed append or commit.</summary>
        public List<CoordinatorReply> Fail(ErrorCode error)
        {
            var replies = _held.Replies;
            replies.ForEach(reply => TCore.Fail(reply.Response, CoordinatorErrors.For(error)));
            _held = _held with { Replies = [] };
            return replies;
        }

        public void OnCommitted(ErrorCode error)
        {
            if (shard.Generation != _generation)
                _held.Messages.Clear(); // The next core sends them again.
            var due = error == ErrorCode.None ? _held : new Outbox(Fail(error), []);
            if (IsRetriable(error) && _held.Messages.Count > 0)
                shard.AwaitCommitLater(this);
            else if (error != ErrorCode.None && !IsRetriable(error))
                shard.Close();

            // If there was nothing to wait for, this runs synchronously, under the lock.
            if (shard._lock.IsHeldByCurrentThread)
            {
                shard._due.Replies.AddRange(due.Replies);
                shard._due.Messages.AddRange(due.Messages);
            }
            else
            {
                shard.Send(due);
            }
        }
    }
}
