using Millrace.Schemas.Data;

namespace Millrace.Schemas.Changes;

/// <summary>What the name of an event's schema says. Debezium's transforms choose their records by it alone.</summary>
public static class EventNames
{
    private const string Connector = "io.debezium.connector.";

    public static bool IsEnvelope(Schema? schema) =>
        schema?.Name?.EndsWith(".Envelope", StringComparison.Ordinal) == true;

    /// <summary>Whether a key or value is a connector's own, as a heartbeat's or a message's is, and no table's.
    /// </summary>
    public static bool IsOfConnector(Schema schema) =>
        schema.Name?.StartsWith(Connector, StringComparison.Ordinal) == true;

    public static bool IsHeartbeatOrTransaction(Schema? schema) =>
        schema?.Name?.StartsWith(Connector + "common.", StringComparison.Ordinal) == true;
}
