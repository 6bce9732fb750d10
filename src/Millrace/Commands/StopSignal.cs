using System.Runtime.InteropServices;
using Millrace.Commands.Answers;

namespace Millrace.Commands;

/// <summary>
/// SIGINT, SIGTERM and SIGHUP, which request a clean shutdown. The runtime leaves a signal ignored that was ignored at
/// the start, as SIGHUP is under nohup.
/// </summary>
internal sealed class StopSignal : IDisposable
{
    private readonly CancellationTokenSource _requested =
        CancellationTokenSource.CreateLinkedTokenSource(Terminal.Invocation?.Stop ?? CancellationToken.None);

    private readonly PosixSignalRegistration[] _registrations;

    public StopSignal() =>
        _registrations = Terminal.Invocation is not null ? [] :
        [
            PosixSignalRegistration.Create(PosixSignal.SIGINT, Request),
            PosixSignalRegistration.Create(PosixSignal.SIGTERM, Request),
            PosixSignalRegistration.Create(PosixSignal.SIGHUP, Request),
        ];

    public CancellationToken Token => _requested.Token;

    /// <summary>Completes when a signal is received.</summary>
    public Task Requested => Task.Delay(Timeout.Infinite, Token)
        .ContinueWith(_ => { }, CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);

    public void Dispose()
    {
        foreach (var registration in _registrations)
            registration.Dispose();
        _requested.Dispose();
    }

    private void Request(PosixSignalContext context)
    {
        context.Cancel = true;
        _requested.Cancel();
    }
}
