using System.Security.Cryptography;
using Millrace.Base;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>
/// When the requests to one store are repeated. Thread-safe.
/// 1. The attempts of a call span a few seconds. A longer outage is for the store's user to report and to wait out.
/// 2. After a call has used up its attempts, calls get only one until the store responds, so that they add no load.
/// </summary>
internal sealed class RetryPolicy(string store, IStoreContext context)
{
    private const int MaxAttempts = 8;
    private const int MaxStalls = 2;
    private const int ChecksPerStall = 4;
    private static readonly ExponentialBackoff Backoff = new(FirstMs: 50, MaxMs: 2000);

    private volatile bool _isDown;

    /// <param name="upload">The content that each attempt sends from its start; null if there is no stream.</param>
    public async Task<T> RunAsync<T>(
        Func<CancellationToken, Task<T>> request, Stream? upload, CancellationToken cancellation)
    {
        for (var (attempt, stalls) = (1, 0); ; attempt++)
        {
            try
            {
                upload?.Position = 0;
                var result = await AttemptAsync(request, upload, cancellation);
                _isDown = false;
                return result;
            }
            catch (TransientStoreException failure)
            {
                stalls += failure.InnerException is TimeoutException ? 1 : 0;
                if (_isDown || failure.IsOfTls || attempt == MaxAttempts || stalls == MaxStalls)
                {
                    _isDown = true;
                    throw context.Unavailable(failure.Message, failure);
                }
            }

            // Calls that were throttled together must not return together.
            var delayMs = (int)Backoff.DelayMs(attempt - 1);
            await Task.Delay(RandomNumberGenerator.GetInt32(delayMs / 2, delayMs), cancellation);
        }
    }

    private async Task<T> AttemptAsync<T>(
        Func<CancellationToken, Task<T>> request, Stream? upload, CancellationToken cancellation)
    {
        using var stall = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        stall.CancelAfter(context.StallTimeout);
        var (position, interval) = (0L, context.StallTimeout / ChecksPerStall);
        await using var watch = upload is null ? null : new Timer(_ => NoteProgress(upload), null, interval, interval);
        try
        {
            return await request(stall.Token);
        }
        catch (Exception) when (stall.IsCancellationRequested)
        {
            cancellation.ThrowIfCancellationRequested();
            throw new TransientStoreException(
                store, new TimeoutException($"no progress for {context.StallTimeout.TotalSeconds} s"));
        }

        void NoteProgress(Stream content)
        {
            if (content.Position != position)
                stall.CancelAfter(context.StallTimeout);
            position = content.Position;
        }
    }
}
