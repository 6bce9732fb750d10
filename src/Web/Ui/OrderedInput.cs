using Microsoft.AspNetCore.Components.Server.Circuits;

namespace Millrace.Web.Ui;

/// <summary>
/// Makes a circuit handle the browser's messages in the order of their arrival. Blazor queues events behind a running
/// render, but handles the acknowledgement of that render at once. If the acknowledgement arrives before the render
/// returns, Blazor forgets the event handlers that the render replaced, and an earlier click in the queue is lost.
/// </summary>
internal sealed class OrderedInput : CircuitHandler
{
    /// <summary>Runs work in the circuit's own queue; null until the circuit is open.</summary>
    private TaskScheduler? _circuit;

    public override Task OnCircuitOpenedAsync(Circuit circuit, CancellationToken cancellationToken)
    {
        _circuit = TaskScheduler.FromCurrentSynchronizationContext();
        return Task.CompletedTask;
    }

    public override Func<CircuitInboundActivityContext, Task> CreateInboundActivityHandler(
        Func<CircuitInboundActivityContext, Task> next) =>
        activity => _circuit is null
            ? next(activity)
            : Task.Factory.StartNew(
                () => next(activity), CancellationToken.None, TaskCreationOptions.HideScheduler, _circuit).Unwrap();
}
