using System.Collections.Concurrent;

namespace Millrace.Connect.Cdc.Standard;

/// <summary>
/// Tells a view's slow queries from a frozen network path. A query counts as running while the server responds on a
/// connection that is as old as the view's own. Thread-safe.
/// </summary>
internal sealed class ViewActivity : IAsyncDisposable
{
    private const long MaxSilenceMs = 5000;

    /// <summary>The default of database.query.timeout.ms, which not every driver has.</summary>
    private const long MaxWaitMs = 600_000;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<Task, (string Activity, long SinceMs)> _waits = new();
    private readonly CancellationTokenSource _stop = new();
    private Task _probing = Task.CompletedTask;
    private long _respondedMs;

    /// <inheritdoc cref="Copying.ICopySource.ActivityAsync"/>
    public string? Current
    {
        get
        {
            var now = Environment.TickCount64;
            var responds = now - Volatile.Read(ref _respondedMs) < MaxSilenceMs;
            return responds ? _waits.Values.FirstOrDefault(wait => now - wait.SinceMs < MaxWaitMs).Activity : null;
        }
    }

    public void Start(SourceAccess source) => _probing = ProbeAsync(source, _stop.Token);

    /// <summary>Awaits a call to the server.</summary>
    public async Task<T> DuringAsync<T>(string activity, Task<T> call)
    {
        _waits[call] = (activity, Environment.TickCount64);
        try
        {
            return await call;
        }
        catch (Model.UnreadableTableException e)
        {
            throw new IOException(e.Message, e);
        }
        finally
        {
            _waits.TryRemove(call, out _);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _probing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _stop.Dispose();
    }

    private async Task ProbeAsync(SourceAccess source, CancellationToken cancellation)
    {
        await using var database = await source.OpenAsync(cancellation);
        while (true)
        {
            await Task.Delay(Interval, cancellation);
            await database.EndAsync(cancellation);
            Volatile.Write(ref _respondedMs, Environment.TickCount64);
        }
    }
}
