using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Client.Routing;

public static class TopicSettings
{
    private const sbyte TopicResource = 2;

    /// <summary>Returns null if the topic is missing, or may not be described.</summary>
    public static async Task<string?> SettingAsync(
        this RequestRouter router, string topic, string name, CancellationToken cancellation)
    {
        var request = new DescribeConfigsRequest
        {
            Resources = [new() { ResourceType = TopicResource, ResourceName = topic, ConfigurationKeys = [name] }],
        };
        var response = await router.AnyAsync(
            new Request<DescribeConfigsResponse>(ApiKey.DescribeConfigs, request, 4, _ => ErrorCode.None),
            cancellation);
        return response.Results[0].Configs.FirstOrDefault()?.Value;
    }
}
