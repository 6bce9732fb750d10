using Microsoft.AspNetCore.Http;
using Millrace.Broker.Hosting;

namespace Millrace.Web;

/// <summary>
/// Health probes for orchestrators and load balancers. Each responds with 200 and <c>ok</c>, or with 503 and the
/// reason.
/// </summary>
internal static class Health
{
    /// <summary>
    /// The event loop stall timeout. It exceeds the time that a slow disk needs for an uncached read.
    /// </summary>
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Returns the probes by path.
    /// <c>/livez</c> fails if a restart would help.
    /// <c>/readyz</c> fails if clients should not be routed here.
    /// <c>/readyz?rejoined</c> also fails until a rolling restart may stop the next node.
    /// <c>/healthz</c> fails if <c>/livez</c> or <c>/readyz</c> does.
    /// </summary>
    public static Dictionary<string, RequestDelegate> Probes(Node node) => new(StringComparer.OrdinalIgnoreCase)
    {
        ["/livez"] = async context => await Respond(await StalledAsync(node)).ExecuteAsync(context),
        ["/readyz"] = context => Respond(
            node.Failure ?? (context.Request.Query.ContainsKey("rejoined") ? node.NotRejoined : node.NotReady))
            .ExecuteAsync(context),
        ["/healthz"] = async context =>
            await Respond(node.Failure ?? node.NotReady ?? await StalledAsync(node)).ExecuteAsync(context),
    };

    public static IResult Respond(string? problem) => problem is null
        ? Results.Text("ok")
        : Results.Text(problem, statusCode: StatusCodes.Status503ServiceUnavailable);

    private static async Task<string?> StalledAsync(Node node)
    {
        try
        {
            await node.PassLoops().WaitAsync(StallTimeout);
            return null;
        }
        catch (TimeoutException)
        {
            return $"An event loop thread has been blocked for {StallTimeout.TotalSeconds} s.";
        }
    }
}
