using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Testing;

/// <summary>
/// Selects requests for fault injection; its methods choose the fault:
/// <c>broker.Next(ApiKey.Produce).FailsWith(ErrorCode.NotEnoughReplicas)</c>. If several faults match a request, the
/// first one applies.
/// </summary>
public readonly struct FaultyRequests
{
    private readonly Faults _faults;
    private readonly ApiKey _api;
    private readonly int _times;

    internal FaultyRequests(Faults faults, ApiKey api, int times) => (_faults, _api, _times) = (faults, api, times);

    /// <summary>The broker skips the request and responds with the error, for each partition if it names any.</summary>
    /// <param name="error">
    /// One of Kafka's error codes, as the enumeration of your client or <see cref="ErrorCode"/> names it.
    /// </param>
    /// <exception cref="ArgumentException">The value is not a Kafka error code.</exception>
    /// <exception cref="NotSupportedException">Error injection is not supported for the API.</exception>
    public Fault FailsWith(Enum error)
    {
        var code = (ErrorCode)Convert.ToInt32(error, null);
        if (code == ErrorCode.None || !Enum.IsDefined(code))
            throw new ArgumentException($"{error} is not an error code that a broker returns.", nameof(error));
        if (!ErrorAnswers.Exist(_api))
        {
            throw new NotSupportedException($"{_api} does not support FailsWith: use LosesItsConnection, "
                + $"or choose one of {string.Join(", ", ErrorAnswers.Apis)}.");
        }

        return _faults.Add(new Fault(_faults, _api, _times) { Error = code });
    }

    /// <summary>The broker handles the request immediately but delays the response, by its own clock.</summary>
    public Fault Takes(TimeSpan delay) => _faults.Add(new Fault(_faults, _api, _times) { Delay = delay });

    /// <summary>The connection ends before the broker has seen the request.</summary>
    public Fault LosesItsConnection() => _faults.Add(new Fault(_faults, _api, _times) { LosesRequest = true });

    /// <summary>
    /// The broker handles the request, but the connection closes before the response is sent. A producer then retries,
    /// which is how duplicates arise.
    /// </summary>
    public Fault LosesItsAnswer() => _faults.Add(new Fault(_faults, _api, _times) { LosesResponse = true });
}
