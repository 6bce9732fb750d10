using Millrace.Base;
using Millrace.Client;
using Millrace.Streams.Queries;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sources;

/// <param name="ErrorState">The SQLSTATE.</param>
internal sealed record ViewFailure(QueryState State, string ErrorState, string Message)
{
    /// <summary>When the view is filled again; null if that needs a user, or has begun.</summary>
    public DateTimeOffset? RetryAt { get; init; }

    public bool IsRetried { get; init; }

    public int Attempts { get; init; }
}

/// <summary>
/// The errors of a source's views, by fingerprint. They outlast a run, so that a view which has ended one cannot end
/// the next. Only the source's thread uses it.
/// </summary>
internal sealed class ViewFailures(SqlHost host)
{
    private static readonly ExponentialBackoff Retries = new(FirstMs: 200, MaxMs: 10_000);

    private readonly Dictionary<string, ViewFailure> _failures = [];

    public ViewFailure? Of(PlannedView view) => _failures.GetValueOrDefault(view.Fingerprint);

    public void Add(PlannedView view, Exception error)
    {
        var isRetriable = error is ClusterException or IOException or InvalidDataException
            or SqlException { State: SqlState.SnapshotTooOld };
        var message = ViewRunner.MessageOf(error);
        var last = Of(view);
        var attempts = last?.Attempts ?? 0;

        // A broker that has just started may not know a topic yet.
        var mayPass = isRetriable || error is SqlException { State: SqlState.NotInPrerequisiteState };
        var state = isRetriable ? QueryState.Retrying : QueryState.Failed;
        _failures[view.Fingerprint] = new ViewFailure(state, ViewRunner.StateOf(error, isRetriable), message)
        {
            RetryAt = mayPass ? host.Time.GetUtcNow() + Retries.Delay(attempts) : null,
            Attempts = attempts + 1,
        };
        if (message != last?.Message)
            ViewRunner.LogError(host.Log, view.Entry.Name, error, isRetriable);
    }

    public void Remove(PlannedView view) => _failures.Remove(view.Fingerprint);

    public void KeepOnly(IEnumerable<PlannedView> views)
    {
        foreach (var fingerprint in _failures.Keys.Except(views.Select(view => view.Fingerprint)).ToList())
            _failures.Remove(fingerprint);
    }

    /// <summary>Lets the views whose pause has passed be filled again. Returns whether there are any.</summary>
    public bool BeginRetries()
    {
        var due = _failures.Where(it => it.Value.RetryAt <= host.Time.GetUtcNow()).ToList();
        foreach (var (fingerprint, failure) in due)
            _failures[fingerprint] = failure with { RetryAt = null, IsRetried = true };
        return due.Count > 0;
    }
}
