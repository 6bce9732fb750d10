using System.Collections.Concurrent;
using Microsoft.AspNetCore.Components;
using Millrace.Web.Ui;

namespace Millrace.Unit.Web;

public sealed class OrderedInputTests
{
    [Fact]
    public async Task AnAcknowledgementDoesNotOvertakeAClickThatWaitsForARender()
    {
        var (circuit, input) = (Dispatcher.CreateDefault(), new OrderedInput());
        var handled = new ConcurrentQueue<string>();

        // Blazor passes an event to the circuit's dispatcher, and handles an acknowledgement on the caller's thread.
        var click = input.CreateInboundActivityHandler(_ => circuit.InvokeAsync(() => handled.Enqueue("click")));
        var acknowledge = input.CreateInboundActivityHandler(_ =>
        {
            handled.Enqueue("acknowledgement");
            return Task.CompletedTask;
        });
        await circuit.InvokeAsync(() => input.OnCircuitOpenedAsync(null!, TestContext.Current.CancellationToken));

        var messages = new List<Task>();
        await circuit.InvokeAsync(() =>
        {
            var connection = new Thread(() => messages.AddRange(click(null!), acknowledge(null!)));
            connection.Start();
            connection.Join();
            handled.Enqueue("render");
        });
        await Task.WhenAll(messages);

        Assert.Equal(["render", "click", "acknowledgement"], handled);
    }
}
