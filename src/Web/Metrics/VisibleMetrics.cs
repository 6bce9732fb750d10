using Millrace.Broker.Metrics;
using Millrace.Core.Authorization;
using Millrace.Web.Access;

namespace Millrace.Web.Metrics;

/// <summary>Leaves out the samples of the topics, groups and connectors that a caller may not describe.</summary>
internal static class VisibleMetrics
{
    public static IEnumerable<MetricFamily> Of(IEnumerable<MetricFamily> families, Caller caller)
    {
        if (!caller.Security.IsRequired)
            return families;
        var decided = new Dictionary<Labels, bool>();
        return families.Select(family => family with { Samples = family.Samples.Where(it => IsVisible(it.Labels)) });

        bool IsVisible(Labels labels) => decided.TryGetValue(labels, out var isVisible) ? isVisible
            : decided[labels] = labels.Pairs.All(label => label.Key switch
            {
                "topic" => caller.MayDescribe(ResourceType.Topic, $"{label.Value}"),
                "consumergroup" => caller.MayDescribe(ResourceType.Group, $"{label.Value}"),
                "connector" or "pipeline" =>
                    caller.May(Permission.OnConnector(AclOperation.Describe, $"{label.Value}")),
                _ => true,
            });
    }
}
