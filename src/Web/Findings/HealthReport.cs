using Millrace.Connect;
using Millrace.Connect.Runtime;

namespace Millrace.Web.Findings;

/// <summary>The wrong results and the views' lags that one caller may see, at one moment. Immutable.</summary>
/// <param name="lags">By topic, how far the views that write it are behind.</param>
internal sealed class HealthReport(IReadOnlyList<WrongResult> results, IReadOnlyDictionary<string, double> lags)
{
    private readonly ILookup<ObjectId, WrongResult> _byObject = results.ToLookup(result => result.Object);

    public IReadOnlyList<WrongResult> Results => results;

    /// <summary>Whether a connector is healthy.</summary>
    /// <param name="connector">A result of <see cref="Apply"/>.</param>
    public static bool IsHealthy(ConnectorReport connector) =>
        connector.State is not ("FAILED" or "RESTARTING") && !connector.Findings.Any(finding => finding.IsUnhealthy);

    public IEnumerable<WrongResult> Of(string kind, string name) => _byObject[new ObjectId(kind, name)];

    /// <summary>How far the views that write a topic are behind.</summary>
    public double LagOf(string topic) => Math.Round(lags.GetValueOrDefault(topic), 1);

    /// <summary>A pipeline's sink has the results of its pipeline.</summary>
    public IEnumerable<WrongResult> Of(ConnectorReport connector) =>
        Of(ObjectId.Connector, connector.Name).Concat(Of(ObjectId.Pipeline, connector.Name));

    /// <summary>The findings that make an object unhealthy, each with the way to accept it.</summary>
    public List<Finding> UnhealthyOf(string kind, string name) =>
        [.. Of(kind, name).Select(result => result.WithAccept).Where(finding => finding.IsUnhealthy)];

    /// <summary>A connector's other findings. One that harms none of its readers is only a warning.</summary>
    public IEnumerable<Finding> WarningsOf(ConnectorReport connector) =>
        from finding in connector.Findings
        where !finding.IsWrong || !Of(connector).Any(result => result.Finding.Id == finding.Id)
        select finding with { IsWrong = false, IsAccepted = false };

    /// <summary>Returns a connector's report with the wrong results that reach it, and with the lag of its views.
    /// </summary>
    public ConnectorReport Apply(ConnectorReport connector) => connector with
    {
        Findings = [.. Of(connector).Select(result => result.WithAccept), .. WarningsOf(connector)],
        Topics = connector.Type == ConnectorType.Sink ? [.. connector.Topics.Select(WithViewLag)] : connector.Topics,
    };

    private TopicReport WithViewLag(TopicReport topic) =>
        topic with { LagSeconds = topic.LagSeconds + lags.GetValueOrDefault(topic.Topic) };
}
