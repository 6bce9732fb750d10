using Millrace.Base.Config;

namespace Millrace.Connect.Config;

/// <summary>Validates single values of connector and client properties.</summary>
internal static class PropertyChecks
{
    /// <summary>The value in its normal form.</summary>
    /// <exception cref="ConfigException">The value does not have the property's type.</exception>
    public static string Checked(ConfigDefinition property, string text)
    {
        var value = property.Normalize(text);
        if (property.WhatIsWrong(value) is { } requirement)
            throw new ConfigException(property.Name, value, property.Instead ?? requirement);
        if (property.Type == ConfigType.List && ConnectorConfig.IsPatternList(property.Name))
            _ = ConnectorConfig.Regexes(property.Name, value);
        return value;
    }

    public static void CheckAddresses(string servers)
    {
        if (servers.Length > 0 && HostPort.ParseBootstrap(servers) is null)
            throw new ConfigException("bootstrap.servers", servers,
                "must be a list of host:port, such as kafka1:9092,kafka2:9092");
    }
}
