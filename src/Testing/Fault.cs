using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Testing;

/// <summary>
/// A fault injected into the requests of one API, until it has fired the given number of times or is disposed.
/// </summary>
public sealed class Fault : IDisposable
{
    private readonly TaskCompletionSource _happened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Faults _faults;
    private int _toMatch;
    private int _toHappen;

    /// <param name="times">0 for every request until the fault is disposed.</param>
    internal Fault(Faults faults, ApiKey api, int times)
    {
        _faults = faults;
        Api = api;
        _toMatch = times;
        _toHappen = Math.Max(times, 1);
    }

    /// <summary>
    /// Completes when the fault has affected its last request; for a fault on every request, its first.
    /// </summary>
    public Task Happened => _happened.Task;

    internal ApiKey Api { get; }

    internal ErrorCode? Error { get; init; }

    internal TimeSpan Delay { get; init; }

    internal bool LosesRequest { get; init; }

    internal bool LosesResponse { get; init; }

    /// <summary>Removes the fault, so that later requests are served normally.</summary>
    public void Dispose() => _faults.Remove(this);

    /// <summary>Counts one more affected request; true for the last.</summary>
    internal bool IsLast() => _toMatch > 0 && --_toMatch == 0;

    internal void HasHappened()
    {
        if (--_toHappen == 0)
            _happened.TrySetResult();
    }
}
