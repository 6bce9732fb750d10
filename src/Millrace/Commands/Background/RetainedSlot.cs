using Millrace.Connect.Runtime;

namespace Millrace.Commands.Background;

/// <summary>A replication slot that makes PostgreSQL retain its WAL while the server is stopped.</summary>
/// <param name="Database">HOST:PORT/DATABASE.</param>
internal sealed record RetainedSlot(string Name, string Database, string Connector)
{
    /// <summary>It reads the properties, because a failed or starting connector reports no slot.</summary>
    public static List<RetainedSlot> Of(IConnectors connectors) =>
    [
        .. connectors.States.Where(it => it.Type == ConnectorType.Source).OrderBy(it => it.Name, StringComparer.Ordinal)
            .Select(it => Of(it, connectors)).OfType<RetainedSlot>(),
    ];

    private static RetainedSlot? Of(ConnectorReport connector, IConnectors connectors)
    {
        if (connectors.Properties(connector.Name) is not { } properties)
            return null;
        var settings = connectors.Plugins.SettingsOf(properties);
        if (!settings.Contains("slot.name") || Value("slot.drop.on.stop").ToUpperInvariant() is "TRUE")
            return null;
        return new(connector.Source is { Slot.Length: > 0 } source ? source.Slot : Value("slot.name"),
            $"{Value("database.hostname")}:{Value("database.port")}/{Value("database.dbname")}", connector.Name);

        string Value(string key) =>
            properties.GetValueOrDefault(key)?.Trim() ?? settings[key].FirstOrDefault()?.Default ?? "";
    }
}
