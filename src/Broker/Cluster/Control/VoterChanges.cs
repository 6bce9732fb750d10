using Millrace.Broker.Cluster.Quorum;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Cluster.Control;

/// <summary>
/// Serves AddRaftVoter and RemoveRaftVoter (KIP-853) on the controller's loop. The active controller stores the change
/// as begun and responds, so that no other request waits behind it. The node that received the request then waits for
/// the change's end, which any active controller brings about.
/// 1. Each write compares the stored list, so two changes never begin from the same one.
/// </summary>
internal sealed class VoterChanges(
    ILoop loop, QuorumSession store, ClusterSettings settings, IMetadataLog metadataLog, QuorumProgress progress)
{
    /// <summary>Less than the 30 s that Kafka's admin client waits for a response.</summary>
    private const int MaxWaitMs = 25_000;

    private const int PollMs = 50;
    private const int MaxNodes = 100_000;

    public required NodeMetadata Metadata { get; init; }

    /// <summary>Returns the ids of the registered brokers.</summary>
    public required Func<IEnumerable<int>> Brokers { get; init; }

    /// <summary>Refreshes <see cref="QuorumProgress.Records"/>, and reports whether the store responded.</summary>
    public void ReadNodes(Action<bool> done) =>
        store.Read(QuorumKeys.Nodes, QuorumKeys.After(QuorumKeys.Nodes), MaxNodes, range =>
        {
            if (range is not null)
                progress.Records = new StoreState(range).ByNode(QuorumKeys.Nodes, NodeRecord.Of);
            done(range is not null);
        });

    /// <summary>Begins a change on the active controller.</summary>
    /// <param name="call">The request.</param>
    /// <param name="onChanged">Gets a description of what was stored, for the audit log.</param>
    /// <param name="done">Gets null if the request must be sent again.</param>
    public void Begin(ControllerCall call, Action<string> onChanged, Action<IMessage?> done)
    {
        var request = VoterRequest.Of(call.Request, settings.ControllerListenerName)!;
        if (metadataLog.Leader is not { IsSelf: true })
        {
            done(null);
        }
        else if (request.ClusterId is { } cluster && cluster != Metadata.ClusterId)
        {
            done(Refusals.Undecided(call, ErrorCode.InconsistentClusterId, $"This is cluster {Metadata.ClusterId}."));
        }
        else if (request is { IsAddition: true, HasAddress: false })
        {
            done(Refusals.Undecided(call, ErrorCode.InvalidRequest, "Give the voter's id, and the host and port at "
                + $"which other nodes reach its listener {settings.ControllerListenerName}."));
        }
        else
        {
            ReadNodes(isRead =>
            {
                if (isRead)
                    Decide(call, request, onChanged, done);
                else
                    done(null);
            });
        }
    }

    /// <summary>Replaces the stored list, if its value is still <paramref name="former"/>.</summary>
    public void Store(byte[]? former, VoterList next, Action<WriteOutcome> done)
    {
        var write = new StoreWrite
        {
            Conditions = [(QuorumKeys.Voters, former)],
            Puts = [new(QuorumKeys.Voters, next.Bytes)],
        };
        store.Write(write, outcome =>
        {
            if (outcome == WriteOutcome.Applied)
                settings.Known.Observe(next);
            done(outcome);
        });
    }

    /// <summary>Returns a callback that passes a change's success on only when the change has ended. Thread-safe.
    /// </summary>
    public Action<IMessage> AfterTheEnd(ControllerCall call, Action<IMessage> done)
    {
        if (VoterRequest.Of(call.Request, settings.ControllerListenerName) is not { TimeoutMs: { } timeoutMs } request)
            return done;
        var deadline = loop.Steady + Math.Min(timeoutMs, MaxWaitMs);
        var wasFulfilled = request.IsFulfilledBy(settings.Known.InForce);
        return response => loop.Post(() => Await(response));

        void Await(IMessage response)
        {
            var error = response is AddRaftVoterResponse added
                ? added.ErrorCode
                : ((RemoveRaftVoterResponse)response).ErrorCode;
            var isFulfilled = request.IsFulfilledBy(settings.Known.InForce);
            if (isFulfilled && !wasFulfilled && error is ErrorCode.DuplicateVoter or ErrorCode.VoterNotFound)
            {
                // An earlier attempt, whose response was lost, has made the change.
                done(Refusals.Undecided(call, ErrorCode.None, ""));
            }
            else if (isFulfilled || error != ErrorCode.None)
            {
                done(response);
            }
            else if (loop.Steady >= deadline)
            {
                done(Refusals.Undecided(call, ErrorCode.RequestTimedOut, Unfinished(settings.Known.InForce.Change)));
            }
            else
            {
                loop.Schedule(loop.Steady + PollMs, () => Await(response));
            }
        }
    }

    private static string Unfinished(VoterChange? change) =>
        "The change has begun and has not yet ended. The cluster continues it: see 'millrace cluster status'."
        + (change is not { IsAddition: true } ? "" : " An addition waits until all voters run. If one is gone for "
            + $"good, cancel with {change.CommandToCancel}, and remove that voter first.");

    private void Decide(ControllerCall call, VoterRequest request, Action<string> onChanged, Action<IMessage?> done)
    {
        var list = settings.Known.InForce;
        var stored = settings.Known.StoredValue;
        var addresses = request.IsAddition ? list.Voters.Union([request.Voter]) : list.Voters;
        if (store.Members is { } members)
            members.Probe([.. addresses], probes => store.Post(() => OnProbes(probes)));
        else
            OnProbes(null);

        void OnProbes(IReadOnlyList<VoterProbe>? probes)
        {
            var rules = new VoterRules(list, list.NextEpoch(loop.Now))
            {
                Brokers = Brokers(),
                Records = progress.Records,
                IsHeard = id => progress.IsHeard(id, loop.Now),
                Probes = probes,
            };
            var decision = rules.Decide(request);
            var response = Refusals.Undecided(call, decision.Error, decision.Message);
            if (decision.Next is not { } next)
            {
                done(response);
                return;
            }

            Store(stored, next, outcome =>
            {
                if (outcome != WriteOutcome.Rejected)
                    onChanged(outcome == WriteOutcome.Applied ? $"{request}" : $"{request} (outcome unknown)");
                done(outcome == WriteOutcome.Applied ? response : null);
            });
        }
    }
}
