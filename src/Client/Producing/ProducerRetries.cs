using Millrace.Base;
using Millrace.Protocol;

namespace Millrace.Client.Producing;

/// <summary>Decides whether a producer's operation is repeated after an error, and logs one that persists.</summary>
internal sealed class ProducerRetries(ClientSettings settings, Action<Notice> log)
{
    /// <summary>Shorter failures are routine: a topic is new, or a leader moves.</summary>
    private static readonly TimeSpan LogAfter = TimeSpan.FromSeconds(2);

    private readonly Backoff _backoff = new(settings, settings.DeliveryTimeout);

    /// <summary>After each commit the coordinator refuses the next transaction until its markers are written.</summary>
    private readonly Backoff _markers = new(
        TimeSpan.FromMilliseconds(2), TimeSpan.FromMilliseconds(100), settings.DeliveryTimeout);

    private TimeSpan? _unknownSince;
    private bool _isLogged;

    /// <summary>Pauses before the next attempt, or throws the error if there is to be none.</summary>
    public void Pause(ClusterException error, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();

        // A topic is unknown only until every broker has learned of it, so a longer absence is not waited for.
        _unknownSince = error.Code == ErrorCode.UnknownTopicOrPartition ? _unknownSince ?? _backoff.Elapsed : null;
        if (!error.IsRetriable || _backoff.IsExpired || _backoff.Elapsed - _unknownSince > settings.ApiTimeout)
            throw error;
        if (!_isLogged && _backoff.Elapsed > LogAfter)
        {
            log($"a request to Kafka failed and is being sent again: {error.Message.As("error_message")}");
            _isLogged = true;
        }
        (error.Code == ErrorCode.ConcurrentTransactions ? _markers : _backoff).Wait(cancellation);
    }

    /// <summary>Repeats an operation until it succeeds or <see cref="Pause"/> gives up.</summary>
    public T Run<T>(Func<T> operation, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                return operation();
            }
            catch (ClusterException e)
            {
                Pause(e, cancellation);
            }
        }
    }
}
