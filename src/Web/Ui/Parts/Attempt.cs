namespace Millrace.Web.Ui.Parts;

/// <summary>A component's slow work, one piece at a time, and its error. Disposal cancels the work.</summary>
internal sealed class Attempt : IDisposable
{
    private readonly CancellationTokenSource _closed = new();

    public bool IsRunning { get; private set; }

    /// <summary>Why the last piece has failed; null if it has not.</summary>
    public string? Problem { get; private set; }

    /// <summary>Returns whether the work has succeeded and the component is still shown.</summary>
    public async Task<bool> RunAsync(Func<CancellationToken, Task> work)
    {
        if (IsRunning || _closed.IsCancellationRequested)
            return false;
        IsRunning = true;
        Problem = null;
        try
        {
            await work(_closed.Token);
        }
        catch (Exception e) // Each driver has its own exceptions, which can only be displayed.
        {
            Problem = e switch
            {
                Streams.Values.SqlException sql => sql.Describe(),
                OperationCanceledException => "It was cancelled.",
                _ => e.Message,
            };
        }

        IsRunning = false;
        return Problem is null && !_closed.IsCancellationRequested;
    }

    public void Dispose()
    {
        _closed.Cancel();
        _closed.Dispose();
    }
}
