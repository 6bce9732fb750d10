using Microsoft.AspNetCore.Http;
using Millrace.Broker;

namespace Millrace.Web;

/// <summary>
/// What those ask who start processes and send clients to them: 200 and <c>ok</c>, or 503 and why not.
/// </summary>
internal static class Health
{
    /// <summary>Longer than a slow disk takes to read records that are not in memory.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>
    /// <c>/livez</c>: whether to start it again would help. <c>/readyz</c>: whether clients should come.
    /// <c>/healthz</c>: both.
    /// </summary>
    public static Dictionary<string, RequestDelegate> Probes(Node node) => new(StringComparer.OrdinalIgnoreCase)
    {
        ["/livez"] = async context => await Answer(await StalledAsync(node)).ExecuteAsync(context),
        ["/readyz"] = context => Answer(node.Failure).ExecuteAsync(context),
        ["/healthz"] = async context => await Answer(node.Failure ?? await StalledAsync(node)).ExecuteAsync(context),
    };

    public static IResult Answer(string? problem) => problem is null
        ? Results.Text("ok")
        : Results.Text(problem, statusCode: StatusCodes.Status503ServiceUnavailable);

    private static async Task<string?> StalledAsync(Node node)
    {
        try
        {
            await node.PassLoops().WaitAsync(Patience);
            return null;
        }
        catch (TimeoutException)
        {
            return $"A thread that serves clients has been busy with one thing for {Patience.TotalSeconds} s.";
        }
    }
}
