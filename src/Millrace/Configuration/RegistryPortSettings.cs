using System.Net;
using Millrace.Admin;
using Millrace.Connect.Config;
using Millrace.Core.Configs;
using Millrace.Web.Subjects;
using static Millrace.Core.Configs.RegistryConfigs;

namespace Millrace.Configuration;

/// <summary>Validates the settings of the schema registry, and reports those without effect.</summary>
internal sealed class RegistryPortSettings(
    BrokerSettings broker, IReadOnlyDictionary<string, GivenValue> given, SettingsReport report)
{
    public RegistrySettings Read()
    {
        var client = new Dictionary<string, string>();
        foreach (var name in StoreClient)
        {
            if (given.TryGetValue(Store + name, out var value) && broker[BootstrapServers].Length == 0)
                report.Warn(value, $"no effect, {BootstrapServers} is not set");
            else if (value is not null)
                client[name] = broker.Find(Store + name, out _)!;
        }

        return new RegistrySettings
        {
            Address = broker[Listeners].Length == 0 ? null : Address(),
            BootstrapServers = broker[BootstrapServers].Length == 0 ? null : OtherCluster(client),
            ClientProperties = client,
            Topic = broker[Topic],
            ReplicationFactor = broker[TopicReplicationFactor],
            TimeoutMs = broker[TimeoutMs],
            Level = broker[CompatibilityLevel].ToUpperInvariant(),
            ValidatesNewSchemas = broker[ValidateNewSchemas],
            IsModeMutable = broker[ModeMutability],
            ClusterName = broker[GroupId],
        };
    }

    private IPEndPoint? Address()
    {
        var scheme = HttpConfigs.UsesTls(broker) ? "https" : "http";
        var parts = broker[Listeners].TrimEnd('/').Split("://", 2);
        var address = ListenAddress.Parse(parts[^1], out var problem);
        if (parts[^1].Contains(','))
            report.Refuse(given[Listeners], "give one address");
        else if (parts.Length == 2 && !parts[0].Equals(scheme, StringComparison.OrdinalIgnoreCase))
            report.Refuse(given[Listeners], $"must start with {scheme}://, since it has the TLS of http.listeners");
        else if (address is null)
            report.Refuse(given[Listeners], problem);
        return address;
    }

    /// <summary>Confluent's addresses may start with their protocol, as in SSL://kafka:9093.</summary>
    private string OtherCluster(Dictionary<string, string> client)
    {
        var addresses = broker[BootstrapServers].Split(',', StringSplitOptions.TrimEntries)
            .Select(address => address.Split("://", 2)).ToList();
        if (addresses[0] is [var protocol, _])
            client.TryAdd("security.protocol", protocol.ToUpperInvariant());
        var servers = string.Join(',', addresses.Select(parts => parts[^1]));
        try
        {
            new KafkaCluster(servers, client).Dispose();
        }
        catch (ConfigException wrong)
        {
            report.Problems.Add($"{given[BootstrapServers].Origin}: {Store}{wrong.Message}");
        }

        return servers;
    }
}
