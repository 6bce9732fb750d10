using System.Globalization;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Protocol;
using Millrace.Protocol.Messages;

namespace Millrace.Admin.Settings;

/// <summary>The kinds of resources that have settings, with Kafka's wire values.</summary>
public enum ConfigResourceType : sbyte
{
    Topic = 2,
    Broker = 4,
    BrokerLogger = 8,
    ClientMetrics = 16,
    Group = 32,
}

/// <summary>A resource that has settings. A broker's name is its id.</summary>
public readonly record struct ConfigResource(ConfigResourceType Type, string Name)
{
    /// <summary>The cluster-wide broker defaults.</summary>
    public static ConfigResource Cluster => new(ConfigResourceType.Broker, "");
}

/// <summary>The source of a setting's value, with Kafka's wire values.</summary>
public enum ConfigSource : sbyte
{
    Unknown = 0,
    Topic = 1,
    DynamicBroker = 2,
    DynamicDefaultBroker = 3,
    StaticBroker = 4,
    Default = 5,
    DynamicBrokerLogger = 6,
    ClientMetrics = 7,
    Group = 8,
}

/// <summary>A setting. Brokers do not return the value of a sensitive one.</summary>
public sealed record ConfigValue(
    string Name, string? Value, ConfigSource Source, bool IsSensitive, bool IsReadOnly, string? Documentation)
{
    /// <summary>True if the value is an override set on this resource.</summary>
    public bool IsOwn => Source is ConfigSource.Topic or ConfigSource.DynamicBroker or ConfigSource.DynamicBrokerLogger
        or ConfigSource.ClientMetrics or ConfigSource.Group;
}

/// <summary>The settings of topics, brokers, groups and client metrics.</summary>
public sealed class Configs
{
    private const sbyte Set = 0;
    private const sbyte Delete = 1;
    private readonly RequestRouter _router;

    internal Configs(RequestRouter router) => _router = router;

    /// <summary>Returns all settings of a resource, sorted by name.</summary>
    public async Task<IReadOnlyList<ConfigValue>> DescribeAsync(
        ConfigResource resource, CancellationToken cancellation = default)
    {
        var response = await ToAsync(resource, Describe([resource], isDocumented: true), cancellation);
        return Values(response.Results[0]);
    }

    /// <summary>Returns all settings of several topics, without documentation.</summary>
    public async Task<IReadOnlyDictionary<string, IReadOnlyList<ConfigValue>>> DescribeTopicsAsync(
        IReadOnlyList<string> names, CancellationToken cancellation = default)
    {
        var resources = names.Select(name => new ConfigResource(ConfigResourceType.Topic, name));
        var response = await _router.ControllerAsync(Describe(resources, isDocumented: false), cancellation);
        return response.Results.ToDictionary(topic => topic.ResourceName, Values);
    }

    /// <summary>Returns one numeric setting of several topics, omitting those that are gone or forbidden.</summary>
    internal async Task<Dictionary<string, int>> NumbersAsync(
        IReadOnlyList<string> topics, string setting, CancellationToken cancellation)
    {
        const int TopicsPerRequest = 2000;
        Dictionary<string, int> numbers = [];
        foreach (var some in topics.Chunk(TopicsPerRequest))
        {
            var resources = some.Select(name => new ConfigResource(ConfigResourceType.Topic, name));
            var response = await _router.AnyAsync(Describe(resources, isDocumented: false, [setting]), cancellation);
            foreach (var topic in response.Results)
            {
                if (topic.Configs is [{ Value: { } value }])
                    numbers[topic.ResourceName] = int.Parse(value, CultureInfo.InvariantCulture);
            }
        }

        return numbers;
    }

    /// <param name="resource">The resource to change.</param>
    /// <param name="changes">New values by name; null resets a setting to its default.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public Task AlterAsync(ConfigResource resource, IReadOnlyDictionary<string, string?> changes,
        CancellationToken cancellation = default) => AlterAsync(resource, changes, validateOnly: false, cancellation);

    public async Task AlterAsync(ConfigResource resource, IReadOnlyDictionary<string, string?> changes,
        bool validateOnly, CancellationToken cancellation)
    {
        // A broker silently accepts the deletion of an unknown setting, which would hide a misspelt name.
        if (resource != ConfigResource.Cluster && changes.Any(change => change.Value is null)
            && changes.Where(change => change.Value is null).Select(change => change.Key)
                .Except((await DescribeAsync(resource, cancellation)).Select(config => config.Name))
                .FirstOrDefault() is { } missing)
            throw ClusterException.Of(ErrorCode.InvalidConfig, missing, "there is no such setting");
        var response = await ToAsync(resource, new Request<IncrementalAlterConfigsResponse>(
            ApiKey.IncrementalAlterConfigs, new IncrementalAlterConfigsRequest
            {
                Resources =
                [
                    new()
                    {
                        ResourceType = (sbyte)resource.Type,
                        ResourceName = resource.Name,
                        Configs = [.. changes.Select(c => new IncrementalAlterConfigsRequest.AlterableConfig
                        {
                            Name = c.Key,
                            ConfigOperation = c.Value is null ? Delete : Set,
                            Value = c.Value,
                        })],
                    },
                ],
                ValidateOnly = validateOnly,
            }, 1, altered => altered.Responses[0].ErrorCode), cancellation);
        ClusterException.Check(response.Responses[0].ErrorCode, resource.Name, response.Responses[0].ErrorMessage,
            needs: Needs("AlterConfigs", resource.Type, resource.Name));
        if (validateOnly || resource.Type != ConfigResourceType.Topic)
            return;

        // Brokers normalise values, so only the presence of each override is compared.
        await _router.UntilBrokersShowAsync(Describe([resource], isDocumented: false),
            described => Values(described.Results[0]).Where(config => changes.ContainsKey(config.Name))
                .All(config => config.IsOwn == (changes[config.Name] is not null)), cancellation);
    }

    /// <summary>Returns the names of the resources of a type that have their own settings.</summary>
    public async Task<IReadOnlyList<string>> ListAsync(
        ConfigResourceType type, CancellationToken cancellation = default)
    {
        var response = await _router.AnyAsync(new Request<ListConfigResourcesResponse>(
            ApiKey.ListConfigResources, new ListConfigResourcesRequest { ResourceTypes = [(sbyte)type] }, 1,
            listed => listed.ErrorCode), cancellation);
        ClusterException.Check(response.ErrorCode, "Settings", needs: NeededPermission.OnCluster("DescribeConfigs"));
        return [.. response.ConfigResources.Select(resource => resource.ResourceName).Order(StringComparer.Ordinal)];
    }

    private static Request<DescribeConfigsResponse> Describe(
        IEnumerable<ConfigResource> resources, bool isDocumented, List<string>? settings = null) =>
        new(ApiKey.DescribeConfigs, new DescribeConfigsRequest
        {
            Resources = [.. resources.Select(resource => new DescribeConfigsRequest.DescribeConfigsResource
            {
                ResourceType = (sbyte)resource.Type,
                ResourceName = resource.Name,
                ConfigurationKeys = settings,
            })],
            IncludeDocumentation = isDocumented,
        }, 4, described => described.Results.FirstOrDefault()?.ErrorCode ?? ErrorCode.None);

    private static IReadOnlyList<ConfigValue> Values(DescribeConfigsResponse.DescribeConfigsResult result)
    {
        ClusterException.Check(result.ErrorCode, result.ResourceName, result.ErrorMessage,
            needs: Needs("DescribeConfigs", (ConfigResourceType)result.ResourceType, result.ResourceName));
        return [.. result.Configs.OrderBy(config => config.Name, StringComparer.Ordinal)
            .Select(config => new ConfigValue(config.Name, config.Value, (ConfigSource)config.ConfigSource,
                config.IsSensitive, config.ReadOnly, config.Documentation))];
    }

    private static NeededPermission Needs(string operation, ConfigResourceType type, string name) => type switch
    {
        ConfigResourceType.Topic => NeededPermission.OnTopic(operation, name),
        ConfigResourceType.Group => NeededPermission.OnGroup(operation, name),
        _ => NeededPermission.OnCluster(operation),
    };

    /// <summary>Sends a request about one broker's settings to that broker, and any other to the controller.</summary>
    private Task<TResponse> ToAsync<TResponse>(
        ConfigResource resource, Request<TResponse> request, CancellationToken cancellation)
        where TResponse : Protocol.Wire.IMessage, new() =>
        resource.Type is not (ConfigResourceType.Broker or ConfigResourceType.BrokerLogger) || resource.Name.Length == 0
            ? _router.ControllerAsync(request, cancellation)
            : int.TryParse(resource.Name, out var id) ? _router.BrokerAsync(id, request, cancellation)
            : throw ClusterException.Of(ErrorCode.InvalidRequest, resource.Name, "a broker id must be a number");
}
